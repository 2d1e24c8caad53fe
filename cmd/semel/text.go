package main

import (
	"encoding/hex"
	"fmt"
	"io"
	"math"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/semel-go/semel/internal/display"
)

// printable escapes control and invisible characters, because message content
// is untrusted. It keeps newlines and tabs.
func printable(s string) string { return display.Escape(s) }

// oneLine is printable on one line of at most width characters.
func oneLine(s string, width int) string {
	runes := []rune(strings.NewReplacer("\n", `\n`, "\t", `\t`).Replace(printable(s)))
	if len(runes) > width {
		runes = append(runes[:width-3], []rune("...")...)
	}
	return string(runes)
}

// The limits of a payload or a result in text output, in bytes.
const (
	textBytes = 16 << 10
	dumpBytes = 512
)

// body formats the beginning of bytes as text or, if they are binary, as a hex dump.
// jsonPath says where the output of -json has them.
func body(bytes []byte, jsonPath string) string {
	if display.IsText(bytes) {
		return textBody(bytes, jsonPath)
	}
	if len(bytes) <= dumpBytes {
		return hex.Dump(bytes)
	}
	return hex.Dump(bytes[:dumpBytes]) + fmt.Sprintf("... %d more bytes; -json has them all\n", len(bytes)-dumpBytes)
}

func textBody(bytes []byte, jsonPath string) string {
	if len(bytes) <= textBytes {
		return strings.TrimSuffix(printable(string(bytes)), "\n") + "\n"
	}
	shown := strings.ToValidUTF8(string(bytes[:textBytes]), "") // the cut may split a character
	return fmt.Sprintf("%s\n... %d more bytes; for the exact bytes, add: -json | jq -j '%s'\n", printable(shown), len(bytes)-len(shown), jsonPath)
}

func formatTime(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }

// cellWidth keeps a row of a table on one line of a screen.
const cellWidth = 60

// table aligns its columns.
type table struct {
	w         *tabwriter.Writer
	cellWidth int
}

func newTable(w io.Writer, columns ...string) table {
	t := table{w: tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), cellWidth: math.MaxInt}
	if isScreen(w) {
		t.cellWidth = cellWidth
	}
	fmt.Fprintln(t.w, strings.Join(columns, "\t"))
	return t
}

func (t table) row(cells ...any) {
	texts := make([]string, len(cells))
	for i, cell := range cells {
		texts[i] = oneLine(fmt.Sprint(cell), t.cellWidth)
		if texts[i] == "" {
			texts[i] = "-"
		}
	}
	fmt.Fprintln(t.w, strings.Join(texts, "\t"))
}

// errorCell fits an error into a cell. It cuts the start, because a wrapped
// error ends with its cause.
func (t table) errorCell(text string) string {
	runes := []rune(oneLine(text, math.MaxInt))
	if len(runes) <= t.cellWidth {
		return string(runes)
	}
	return ellipsis + string(runes[len(runes)-t.cellWidth+len(ellipsis):])
}

func (t table) flush() error { return t.w.Flush() }

// firstOf returns the first text, or "" if there is none.
func firstOf(texts []string) string {
	if len(texts) == 0 {
		return ""
	}
	return texts[0]
}

// lineWidth limits the length of a field in text output. JSON output is
// complete.
const lineWidth = 500

// fields returns a function that prints a labelled value, unless the value is
// empty.
func fields(w io.Writer) func(name, value string) {
	return func(name, value string) {
		if value != "" {
			fmt.Fprintf(w, "%-15s %s\n", name, oneLine(value, lineWidth))
		}
	}
}

func uuidText(id [16]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", id[:4], id[4:6], id[6:8], id[8:10], id[10:])
}
