package console

import (
	"fmt"
	"html/template"
	"strings"

	"github.com/semel-go/semel/internal/display"
)

// maxName is the number of characters that a name may take in a sentence.
const maxName = 120

// visible escapes invisible characters, except both kinds of line end.
func visible(s string) string {
	lines := strings.Split(s, "\r\n")
	for i := range lines {
		lines[i] = display.Escape(lines[i])
	}
	return strings.Join(lines, "\r\n")
}

// visiblePage applies [visible] to all text of a rendered page, so that no
// template can forget it. Attributes stay unchanged, because forms send them
// back. Templates escape < and > in data, so each such character in the page belongs to a tag.
func visiblePage(page string) string {
	var b strings.Builder
	b.Grow(len(page))
	for {
		text, rest, found := strings.Cut(page, "<")
		b.WriteString(visible(text))
		if !found {
			return b.String()
		}
		var tag string
		tag, page, _ = strings.Cut(rest, ">")
		b.WriteString("<" + tag + ">")
	}
}

// isolated formats a name for use in a sentence. A name in a right-to-left
// script would otherwise change places with the numbers beside it.
func isolated(name any) template.HTML {
	text := clip(maxName, fmt.Sprintf("%s", name))
	return template.HTML("<bdi>" + template.HTMLEscapeString(visible(text)) + "</bdi>")
}

// quoted is [isolated] in quotation marks. Every sentence names a consumer this way, because
// a name such as "usage" would read as one of its words.
func quoted(name any) template.HTML { return "“" + isolated(name) + "”" }

// clip shortens s to n characters and an ellipsis.
func clip(n int, s string) string {
	for i := range s {
		n--
		if n < 0 {
			return s[:i] + "…"
		}
	}
	return s
}
