# The documentation site, which Zensical builds. docs/contributing/documentation.md describes it.
site_name: Semel
site_description: Exactly-once effects in PostgreSQL, for Go
site_url: https://semel-go.github.io/semel/
site_dir: .site/html
dev_addr: 127.0.0.1:8000

# The site has the Markdown files of the root folder, and all of docs.
docs_dir: .
exclude_docs: |
  /*
  !/*.md
  !/docs/

nav: !!python/object/apply:semel_site.navigation []
watch:
  - docs/README.md

# Zensical checks the anchors. semel_site checks that linked files exist, because Zensical
# would reject each link to a Markdown file that is only in the repository.
validation:
  invalid_links: false
  invalid_link_anchors: true

# The pages send no request to another host. Web fonts would, and so would repo_url, which shows GitHub's stars.
theme:
  font: false
  custom_dir: .site/assets # scripts/site.sh copies Mermaid and layout.css there
  features:
    - content.code.copy
    - navigation.footer
    - search.highlight
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
    - media: "(prefers-color-scheme: dark)"
      scheme: slate

extra_css:
  - layout.css

extra:
  social:
    - icon: fontawesome/brands/github
      link: &repository https://github.com/semel-go/semel

markdown_extensions:
  - tables
  - sane_lists
  - toc:
      permalink: true
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } } # the same anchors as on GitHub
  - pymdownx.highlight
  - pymdownx.superfences:
      custom_fences:
        - name: mermaid
          class: mermaid
          format: !!python/name:pymdownx.superfences.fence_code_format
  - semel_site:
      repository: *repository
      unsearched:
        - docs/contributing/*
        - docs/operating/upgrading-older.md
        - CHANGELOG.md
        - CONTRIBUTING.md
        - RELEASING.md
