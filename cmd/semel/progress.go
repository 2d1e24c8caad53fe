package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"
)

const (
	// progressInterval is how often a long command prints its progress outside a terminal.
	progressInterval = 10 * time.Second

	// redrawInterval keeps a slow terminal from slowing down a command with small batches.
	redrawInterval = 100 * time.Millisecond

	barWidth, minBarWidth = 20, 5
	usualColumns          = 80
)

// progressLine redraws one line on a terminal. Elsewhere it prints a line once per progressInterval.
type progressLine struct {
	w io.Writer

	// terminal is nil unless w is a terminal that can redraw a line.
	terminal *os.File

	// printedAt is the time of the last line outside a terminal, and drawnAt that of the last bar or count.
	printedAt, drawnAt time.Time
}

func newProgressLine(w io.Writer) *progressLine {
	p := &progressLine{w: w, printedAt: time.Now()}
	if f, ok := w.(*os.File); ok && os.Getenv("TERM") != "dumb" {
		if _, isTerminal := terminalColumns(f); isTerminal {
			p.terminal = f
		}
	}
	return p
}

// progressBar returns the line for the bar of a command. With -json, it draws nothing.
func (c *invocation) progressBar(asJSON bool) *progressLine {
	p := newProgressLine(c.stderr)
	if asJSON {
		p.terminal = nil
	}
	return p
}

// print shows text on a terminal and elsewhere.
func (p *progressLine) print(text string) {
	p.draw(text)
	p.log(text)
}

// log shows text only outside a terminal.
func (p *progressLine) log(text string) {
	if p.terminal == nil && time.Since(p.printedAt) >= progressInterval {
		p.printedAt = time.Now()
		fmt.Fprintln(p.w, text)
	}
}

// begin shows a step that has not reported yet. Like unknown and advance, it needs a terminal.
func (p *progressLine) begin(text string) {
	p.draw(text + ", total unknown")
	p.drawnAt = time.Time{}
}

// unknown shows the progress of a step whose total is unknown.
func (p *progressLine) unknown(text string) {
	if p.isDue() {
		p.draw(text + ", total unknown")
	}
}

// advance shows a bar for part, from 0 to 1. On a narrow terminal the bar gives way to the text.
func (p *progressLine) advance(part float64, text string) {
	if p.terminal == nil || part < 1 && !p.isDue() {
		return
	}
	percent := fmt.Sprintf("%3d%% ", int(100*part))
	if width := min(p.columns()-len(percent+"[] "+text), barWidth); width >= minBarWidth {
		text = bar(part, width) + " " + text
	}
	p.draw(percent + text)
}

func (p *progressLine) isDue() bool {
	return p.terminal != nil && time.Since(p.drawnAt) >= redrawInterval
}

func bar(part float64, width int) string {
	full := min(max(int(part*float64(width)), 0), width)
	return "[" + strings.Repeat("#", full) + strings.Repeat(".", width-full) + "]"
}

// columns returns the room for the line. The last column stays free, because some terminals wrap there.
func (p *progressLine) columns() int {
	columns, _ := terminalColumns(p.terminal)
	return cmp.Or(columns, usualColumns) - 1
}

// draw replaces the line. Wrapping is off meanwhile, because the terminal may be narrower than it reports.
func (p *progressLine) draw(text string) {
	if p.terminal != nil {
		p.drawnAt = time.Now()
		fmt.Fprintf(p.w, "\r\x1b[K\x1b[?7l%.*s\x1b[?7h", p.columns(), text)
	}
}

func (p *progressLine) clear() {
	if p.terminal != nil {
		p.drawnAt = time.Time{}
		fmt.Fprint(p.w, "\r\x1b[K")
	}
}
