package output

import (
	"encoding/hex"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/display"
)

// OneLine escapes control and invisible characters, and returns one line of at most width characters.
func OneLine(s string, width int) string {
	runes := []rune(strings.NewReplacer("\n", `\n`, "\t", `\t`).Replace(display.Escape(s)))
	if len(runes) > width {
		runes = append(runes[:width-3], []rune("...")...)
	}
	return string(runes)
}

// The number of bytes that [Body] shows of a text, and of binary data.
const (
	textBytes = 16 << 10
	dumpBytes = 512
)

// Body formats the beginning of a payload or a call's result as text or, if it is binary, as a hex dump.
// jsonPath is the jq path of these bytes in the output of -json. The note below a cut text names that path.
func Body(bytes []byte, jsonPath string) string {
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
		return strings.TrimSuffix(display.Escape(string(bytes)), "\n") + "\n"
	}
	shown := display.Cut(string(bytes), textBytes)
	return fmt.Sprintf("%s\n... %d more bytes; for the exact bytes, add: -json | jq -j '%s'\n", display.Escape(shown), len(bytes)-len(shown), jsonPath)
}

// Time formats a time in UTC, to the second.
func Time(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05Z") }

// LineWidth limits the length of a field in text output. JSON output is
// complete.
const LineWidth = 500

// Fields returns a function that prints a labelled value, unless the value is
// empty.
func Fields(w io.Writer) func(name, value string) {
	return func(name, value string) {
		if value != "" {
			fmt.Fprintf(w, "%-15s %s\n", name, OneLine(value, LineWidth))
		}
	}
}

// Age formats a duration, truncated for display.
func Age(d time.Duration) string {
	const day = 24 * time.Hour
	if d >= 2*day {
		return strconv.FormatInt(int64(d/day), 10) + "d"
	}
	if d < time.Second {
		return d.Truncate(time.Millisecond).String()
	}
	return d.Truncate(time.Second).String()
}

// maxWrapWidth is the length of a wrapped line in a pipe or on a wide terminal.
const maxWrapWidth = 100

// Wrap prints text in lines that fit the terminal, and breaks it only between words. The first line begins
// with first, and the others are indented by the length of first.
func Wrap(w io.Writer, first, text string) {
	width := min(screenWidth(w), maxWrapWidth)
	indent := strings.Repeat(" ", len(first))
	line := first
	for word := range strings.FieldsSeq(display.Escape(text)) {
		if line != first && line != indent && textWidth(line)+1+textWidth(word) > width {
			fmt.Fprintln(w, line)
			line = indent
		}
		if line != first && line != indent {
			line += " "
		}
		line += word
	}
	fmt.Fprintln(w, line)
}
