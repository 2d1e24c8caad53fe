package output

import (
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"
)

const (
	// progressInterval is how often a long command prints its progress outside a terminal.
	progressInterval = 10 * time.Second

	// redrawInterval keeps a slow terminal from slowing down a command with small batches.
	redrawInterval = 100 * time.Millisecond

	barWidth, minBarWidth = 20, 5
	usualColumns          = 80 // the width of a standard terminal
)

// Progress shows how far a long command has come. On a terminal it redraws one line. Elsewhere, as in a
// log file, it prints a new line at most once per progressInterval.
type Progress struct {
	w io.Writer

	// terminal is nil unless w is a terminal that can redraw a line.
	terminal *os.File

	// printedAt is the time of the last line outside a terminal, and drawnAt that of the last bar or count.
	printedAt, drawnAt time.Time
}

// NewProgress returns a Progress that writes to w.
func NewProgress(w io.Writer) *Progress {
	p := &Progress{w: w, printedAt: time.Now()}
	if os.Getenv("TERM") != "dumb" {
		p.terminal = terminalOf(w)
	}
	return p
}

// HideBar makes p behave as it does outside a terminal.
func (p *Progress) HideBar() { p.terminal = nil }

// Print shows text on a terminal and elsewhere.
func (p *Progress) Print(text string) {
	p.draw(text)
	p.Log(text)
}

// Log shows text only outside a terminal.
func (p *Progress) Log(text string) {
	if p.terminal == nil && time.Since(p.printedAt) >= progressInterval {
		p.printedAt = time.Now()
		fmt.Fprintln(p.w, text)
	}
}

// Begin shows a step that has not reported its progress yet. Like Unknown and Advance, it does nothing
// outside a terminal.
func (p *Progress) Begin(text string) {
	p.draw(text + ", total unknown")
	p.drawnAt = time.Time{} // the step's first report is drawn at once
}

// Unknown shows the progress of a step whose total is unknown.
func (p *Progress) Unknown(text string) {
	if p.isDue() {
		p.draw(text + ", total unknown")
	}
}

// Advance shows a bar for the finished part of a step, from 0 to 1. On a narrow terminal it shortens or omits
// the bar, so that the text fits.
func (p *Progress) Advance(part float64, text string) {
	if p.terminal == nil || part < 1 && !p.isDue() {
		return
	}
	percent := fmt.Sprintf("%3d%% ", int(100*part))
	if width := min(p.columns()-len(percent+"[] "+text), barWidth); width >= minBarWidth {
		text = bar(part, width) + " " + text
	}
	p.draw(percent + text)
}

func (p *Progress) isDue() bool {
	return p.terminal != nil && time.Since(p.drawnAt) >= redrawInterval
}

// Bar returns a bar for part, from 0 to 1.
func Bar(part float64) string { return bar(part, barWidth) }

func bar(part float64, width int) string {
	full := min(max(int(part*float64(width)), 0), width)
	return "[" + strings.Repeat("#", full) + strings.Repeat(".", width-full) + "]"
}

// columns returns the room for the line. The last column stays free, because some terminals wrap there.
func (p *Progress) columns() int {
	columns, _, _ := term.GetSize(int(p.terminal.Fd()))
	if columns <= 0 {
		columns = usualColumns
	}
	return columns - 1
}

// draw replaces the line. The escape codes erase the line, turn wrapping off for the text, and turn it on
// again. Wrapping is off because the terminal may be narrower than it reports.
func (p *Progress) draw(text string) {
	if p.terminal != nil {
		p.drawnAt = time.Now()
		fmt.Fprintf(p.w, "\r\x1b[K\x1b[?7l%.*s\x1b[?7h", p.columns(), text)
	}
}

// Clear removes the line from a terminal.
func (p *Progress) Clear() {
	if p.terminal != nil {
		p.drawnAt = time.Time{}
		fmt.Fprint(p.w, "\r\x1b[K")
	}
}
