"""Adapts Markdown that is written for GitHub to the documentation site. mkdocs.yml loads this module."""

import posixpath
import re
import sys
from fnmatch import fnmatch
from pathlib import Path
from urllib.parse import urlsplit
from xml.etree.ElementTree import SubElement

from markdown import Extension
from markdown.treeprocessors import Treeprocessor
from zensical.extensions.context import ContextPreprocessor

ROOT = Path(__file__).resolve().parents[2]
INDEX = "docs/README.md"
DECISIONS = "docs/contributing/adr"
DIAGRAM = 'class="mermaid"'

PAGE_LINK = re.compile(r"\[([^]]+)\]\(([^)#:]+\.md)\)")
# SHORT_INDENT matches a block or a nested list that is indented by one to three spaces.
SHORT_INDENT = re.compile(r"\n\n {1,3}\S.*|\n {1,3}([-*]|\d+\.) .*")


def navigation() -> list:
    """Returns the navigation, which has the sections and the pages of the index, in the same order.

    A table row that begins with a subject and lists pages after it becomes a subsection,
    if the table's first column is called "Subject". The function reports each page that the index lacks.
    """
    sections = [{"Overview": "README.md"}, {"Contents": INDEX}]
    listed = {"README.md", INDEX}

    def entries(line: str) -> list:
        found = []
        for title, target in PAGE_LINK.findall(line):
            page = resolve(INDEX, target)
            if on_site(page) and page not in listed:
                listed.add(page)
                found.append({title: page})
        return found

    for section in (ROOT / INDEX).read_text(encoding="utf-8").split("\n## ")[1:]:
        title, *lines = section.splitlines()
        has_subjects = any(line.startswith("| Subject |") for line in lines)
        children = []
        for line in lines:
            pages = entries(line)
            if pages and has_subjects and line.startswith("|"):
                children.append({line.split("|")[1].strip(): pages})
            else:
                children.extend(pages)
        sections.append({title: children})

    # The index leaves the design decisions to the design document, so they follow its last section.
    decisions = find(f"{DECISIONS}/*.md")
    children.append({"Design decisions": decisions})

    missing = set(find("*.md") + find("docs/**/*.md")) - listed - set(decisions)
    if missing:
        report(f"the navigation lacks {', '.join(sorted(missing))}: add a link to {INDEX}")
    return sections


def report(problem: str):
    """Fails a build. The server only prints the problem, so that a typo does not end the preview."""
    if "--strict" in sys.argv:
        raise ValueError(problem)
    print(f"Warning: {problem}", file=sys.stderr, flush=True)


def find(pattern: str) -> list[str]:
    return sorted(path.relative_to(ROOT).as_posix() for path in ROOT.glob(pattern))


def resolve(page: str, target: str) -> str:
    """Returns the path in the repository to which a relative link on a page leads."""
    return posixpath.normpath(posixpath.join(posixpath.dirname(page), target))


def on_site(path: str) -> bool:
    """Reports whether the site has a file of the repository. It mirrors exclude_docs in mkdocs.yml."""
    return (ROOT / path).is_file() and (path.startswith("docs/") or "/" not in path and path.endswith(".md"))


class PageAdapter(Treeprocessor):
    """Changes each page after Python-Markdown has parsed it."""

    def __init__(self, md, repository: str, unsearched: list[str]):
        super().__init__(md)
        self.repository = repository
        self.unsearched = unsearched

    def run(self, root):
        page = ContextPreprocessor.from_markdown(self.md).page
        self.check_indentation(page.path)
        for link in root.iter("a"):
            link.set("href", self.address(page.path, link.get("href", "")))
        for image in root.iter("img"):
            image.set("src", self.address(page.path, image.get("src", "")))
        if any(fnmatch(page.path, pattern) for pattern in self.unsearched):
            page.meta["search"] = {"exclude": True}
        self.adapt_diagrams(root, page.path)

    def adapt_diagrams(self, root, page: str):
        """Keeps the source of the page's diagrams out of the search, and loads Mermaid if the page has a diagram."""
        blocks = self.md.htmlStash.rawHtmlBlocks
        diagrams = [i for i, block in enumerate(blocks) if DIAGRAM in str(block)]
        for i in diagrams:
            blocks[i] = blocks[i].replace(DIAGRAM, f"{DIAGRAM} data-search-exclude")

        # The theme fetches Mermaid from another host unless the page has already loaded it.
        # The file is large, so other pages do not load it.
        if diagrams:
            SubElement(root, "script", src=posixpath.relpath("mermaid.min.js", posixpath.dirname(page) or "."))

    def check_indentation(self, page: str):
        """Reports lines that GitHub shows inside a list item, but that would end the item on the site."""
        text = "\n".join(self.md.lines)  # Each fenced block is a single placeholder here.
        if found := SHORT_INDENT.search(text):
            before = text[: found.start()][-60:]
            report(f"{page}: indent the content of the list item by four spaces, after {before!r}")

    def address(self, page: str, target: str) -> str:
        """Returns the target of a link, or its address on GitHub if the site does not have that file or folder."""
        url = urlsplit(target)
        if url.scheme or url.netloc or not url.path:
            return target
        path = resolve(page, url.path)
        if on_site(path):
            return target
        if not (ROOT / path).exists():
            report(f"{page} links to {path}, which does not exist")
        kind = "tree" if (ROOT / path).is_dir() else "blob"
        return f"{self.repository}/{kind}/main/{path}" + (f"#{url.fragment}" if url.fragment else "")


class SiteExtension(Extension):
    def __init__(self, repository: str, unsearched: list[str]):
        super().__init__()
        self.repository = repository
        self.unsearched = unsearched

    def extendMarkdown(self, md):
        # Python-Markdown creates the links at priority 20, and higher priorities run first.
        md.treeprocessors.register(PageAdapter(md, self.repository, self.unsearched), "semel_site", 15)


# Python-Markdown looks for this name.
makeExtension = SiteExtension
