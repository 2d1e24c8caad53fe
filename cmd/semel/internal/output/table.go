package output

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
)

const (
	// ScreenWidth is the number of columns that is assumed if the width of a terminal is unknown.
	ScreenWidth = 120

	// CellWidth is the number of characters that a terminal shows of a cell, unless [Table.Fit] was called.
	CellWidth = 60

	// readableWidth is the width below which a fitted table shortens no column. Each of Semel's reasons for a
	// dead letter fits into it.
	readableWidth = 14

	columnGap = 2
	ellipsis  = "..."
	emptyCell = "-"
)

// Table collects rows, and prints them in aligned columns. It shortens cells only on a
// terminal, so that grep finds whole texts in a pipe.
type Table struct {
	w        io.Writer
	onScreen bool

	// rows begins with the titles.
	rows [][]string

	// shares is nil unless the table is fitted, which means that [Table.Fit] was called.
	shares Shares

	// optional holds the titles that were given to [Table.OmitIfNarrow].
	optional []string
}

// Shares maps the titles of columns to weights. If the screen is too narrow for a table, these columns divide
// the available width by their weights, and those of them that are empty are left out. A column without a
// share is never shortened.
type Shares map[string]int

// NewTable returns a table that [Table.Flush] prints to w.
func NewTable(w io.Writer, titles ...string) *Table {
	return &Table{w: w, onScreen: IsTerminal(w), rows: [][]string{titles}}
}

// Fit limits the table to the width of a terminal. If its cells would become unreadable, each row
// wraps into as few lines as possible. Call it before [Table.Row].
func (t *Table) Fit(shares Shares) { t.shares = shares }

// OmitIfNarrow names the columns that a fitted table leaves out if the terminal is too narrow for it.
func (t *Table) OmitIfNarrow(titles ...string) { t.optional = titles }

// Row adds a row, which must have one cell for each title. It formats cells as [fmt.Sprint] does.
func (t *Table) Row(cells ...any) {
	row := make([]string, len(cells))
	for i, cell := range cells {
		row[i] = cmp.Or(OneLine(fmt.Sprint(cell), t.cellWidth()), emptyCell)
	}
	t.rows = append(t.rows, row)
}

// ErrorCell fits an error into a cell. It cuts the start, because a wrapped
// error ends with its cause.
func (t *Table) ErrorCell(text string) string {
	runes := []rune(OneLine(text, math.MaxInt))
	if len(runes) <= t.cellWidth() {
		return string(runes)
	}
	return ellipsis + string(runes[len(runes)-t.cellWidth()+len(ellipsis):])
}

func (t *Table) cellWidth() int {
	if t.onScreen && t.shares == nil {
		return CellWidth
	}
	return math.MaxInt
}

// Flush prints the table.
func (t *Table) Flush() error {
	screen := screenWidth(t.w)
	widths := t.widths(screen)
	mustFit := t.onScreen && t.shares != nil
	if mustFit && lineWidth(widths) > screen {
		t.dropSpareColumns()
		for room := screen; ; room += screen { // allow a row one more line of the screen, until it fits
			widths = t.widths(screen)
			if t.narrow(widths, room) {
				break
			}
		}
	}
	var out strings.Builder
	for _, row := range t.rows {
		padding := 0
		for i, cell := range row {
			if mustFit {
				cell = shorten(cell, widths[i])
			}
			out.WriteString(strings.Repeat(" ", padding) + cell)
			padding = max(widths[i]-textWidth(cell), 0) + columnGap
		}
		out.WriteByte('\n')
	}
	_, err := io.WriteString(t.w, out.String())
	return err
}

// widths returns the width of each column, which never exceeds the screen's. That also holds in a pipe, where a
// longer cell is printed whole, but the other rows are not padded to its length.
func (t *Table) widths(screen int) []int {
	widths := make([]int, len(t.rows[0]))
	for i := range widths {
		for _, row := range t.rows {
			widths[i] = max(widths[i], textWidth(row[i]))
		}
		widths[i] = min(widths[i], screen)
	}
	return widths
}

func lineWidth(widths []int) int {
	total := -columnGap
	for _, width := range widths {
		total += width + columnGap
	}
	return total
}

// dropSpareColumns removes the optional columns, and those that have a share and no value.
func (t *Table) dropSpareColumns() {
	for i := len(t.rows[0]) - 1; i >= 0; i-- {
		hasValue := slices.ContainsFunc(t.rows[1:], func(row []string) bool { return row[i] != emptyCell })
		title := t.rows[0][i]
		if (hasValue || t.shares[title] == 0) && !slices.Contains(t.optional, title) {
			continue
		}
		for n, row := range t.rows {
			t.rows[n] = slices.Delete(row, i, i+1)
		}
	}
}

// narrow reduces widths until a row fits into room, and reports whether it does. Each step takes one character
// from the column that is widest for its share. Titles stay whole.
func (t *Table) narrow(widths []int, room int) bool {
	titles := t.rows[0]
	for total := lineWidth(widths); total > room; total-- {
		widest := -1
		for i, title := range titles {
			canShrink := t.shares[title] > 0 && widths[i] > max(len(title), readableWidth)
			if !canShrink {
				continue
			}
			// Compare the widths per share. Multiplying avoids rounding.
			if widest < 0 || widths[i]*t.shares[titles[widest]] > widths[widest]*t.shares[title] {
				widest = i
			}
		}
		if widest < 0 {
			return false
		}
		widths[widest]--
	}
	return true
}
