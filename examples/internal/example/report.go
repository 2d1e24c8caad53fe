package example

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"unicode"
)

// errCheckFailed is returned when the result of a run is not OK.
var errCheckFailed = errors.New("result check failed: see RESULT")

// Result summarizes a run.
type Result interface {
	String() string // RESULT key=value ...
	OK() bool       // nothing was lost or doubled
}

// Row is a table row: a count and its label.
type Row struct {
	N    int64
	Text string
}

// Count returns a row with a formatted label.
func Count[N int | int64](n N, format string, args ...any) Row {
	return Row{int64(n), fmt.Sprintf(format, args...)}
}

// Table prints rows below a title.
func (r *Run) Table(title string, rows ...Row) {
	fmt.Fprintf(r.Out, "\n%s\n", title)
	w := tabwriter.NewWriter(r.Out, 0, 0, 2, ' ', tabwriter.AlignRight)
	for _, row := range rows {
		fmt.Fprintf(w, "%d\t  %s\n", row.N, row.Text)
	}
	_ = w.Flush() // a broken pipe does not fail the run
}

// Conclude prints how to inspect the tables, then the RESULT line. It returns
// an error if the result is not OK. With -keep and an embedded server, it
// blocks until ctx ends so that the tables stay available.
func (r *Run) Conclude(ctx context.Context, result Result) error {
	r.printInspectHelp()
	fmt.Fprintf(r.Out, "\n%s\n", result)
	if r.setup.Keep && r.Server.Own {
		<-ctx.Done()
	}
	if !result.OK() {
		return errCheckFailed
	}
	return nil
}

func (r *Run) printInspectHelp() {
	switch {
	case !r.setup.Keep:
		fmt.Fprintf(r.Out, "\nTo look at the tables: go run ./examples/%s -keep\n", r.setup.Name)
		return
	case r.Server.Own:
		fmt.Fprintf(r.Out, "\nThe tables are in schema %s until Ctrl-C. In another terminal:\n\n  export DATABASE_URL='%s'\n", r.Schema, r.Server.URL)
	default:
		fmt.Fprintf(r.Out, "\nThe tables stay in schema %s of the database that DATABASE_URL names:\n\n", r.Schema)
	}
	for _, command := range r.setup.Inspect {
		fmt.Fprintf(r.Out, "  %s\n", strings.ReplaceAll(command, "SCHEMA", r.Schema))
	}
	if !r.Server.Own {
		fmt.Fprintf(r.Out, "  psql \"$DATABASE_URL\" -c 'DROP SCHEMA %s CASCADE'   # when you are done\n", r.Schema)
	}
}

// Shorten truncates untrusted text for a table. It replaces control characters,
// which a terminal would interpret.
func Shorten(text string, limit int) string {
	runes := []rune(strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return '?'
	}, strings.Join(strings.Fields(text), " ")))
	if len(runes) > limit {
		return string(runes[:limit-3]) + "..."
	}
	return string(runes)
}
