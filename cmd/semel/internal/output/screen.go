package output

import (
	"fmt"
	"io"
	"math"
	"os"
	"strings"

	"golang.org/x/term"
)

// IsTerminal reports whether w is a terminal.
func IsTerminal(w io.Writer) bool { return terminalOf(w) != nil }

// terminalOf returns the file of w if it is a terminal, and nil otherwise.
func terminalOf(w io.Writer) *os.File {
	if f, ok := w.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		return f
	}
	return nil
}

// screenWidth returns the width of the terminal w, or the default [ScreenWidth] if it is unknown. It returns at
// least usualColumns (80), because the cells of a narrower table would be unreadable. A narrower terminal then
// wraps the lines.
func screenWidth(w io.Writer) int {
	f := terminalOf(w)
	if f == nil {
		return ScreenWidth
	}
	columns, _, err := term.GetSize(int(f.Fd()))
	if err != nil || columns <= 0 {
		return ScreenWidth
	}
	return max(columns, usualColumns)
}

// Line prints one line. On a terminal, it cuts the line to [ScreenWidth], or to the width of a wider terminal.
func Line(w io.Writer, format string, args ...any) {
	line := OneLine(strings.TrimRight(fmt.Sprintf(format, args...), " "), math.MaxInt)
	if IsTerminal(w) {
		line = shorten(line, max(screenWidth(w), ScreenWidth))
	}
	fmt.Fprintln(w, line)
}

// shorten fits s into width columns. It cuts the middle, because a wrapped error ends with its root cause.
// Two thirds of the kept characters come from the start, and one third from the end. It tries fewer and
// fewer of them, because a character may take two columns.
func shorten(s string, width int) string {
	if textWidth(s) <= width {
		return s
	}
	runes := []rune(s)
	for keep := min(width-len(ellipsis), len(runes)); ; keep-- {
		s = string(runes[:keep-keep/3]) + ellipsis + string(runes[len(runes)-keep/3:])
		if textWidth(s) <= width {
			return s
		}
	}
}

// textWidth estimates terminal columns: East Asian scripts and emoji take two.
func textWidth(s string) (width int) {
	for _, r := range s {
		width++
		if r >= 0x2600 || r >= 0x1100 && r <= 0x115f { // the second range has Korean letters
			width++
		}
	}
	return width
}
