package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/display"
)

// semel erase removes one person's data. It searches Semel's tables for the person's keys and texts, and blanks
// the content of the matching rows. [repair.Erased] explains the lists of its report.

const eraseNote = `An erasure cannot be undone, so review the preview first. The command clears the content of
matching rows that Semel has finished processing. It does not delete the rows, so Semel can still
detect and skip duplicates.

If the key is distinctive, such as cus_1, the command also searches for it in row contents. If the
key is an ordinary word or a number, rows that merely contain it are reported but not erased.

Searches match whole words only, so cus_1 does not match cus_10 or cus_1-2. They are
case-sensitive, except for email addresses, full names and UUIDs.

Your consumers can keep running during an erasure. Running consumers hold their recent activity in
memory, so with -yes, the command waits 13 to 35 seconds for them to write it to the database. If
the command is interrupted, run it again.

The database role must own Semel's tables. The audit log records the number of erased rows, but
not the values of -key or -text.`

var (
	// errRowsLeft and errKept end an erasure whose report is printed. They only choose the exit code.
	errRowsLeft = errors.New("rows are unfinished, doubtful or unsearched")
	errKept     = errors.New("matches remain in columns that are never erased")
)

func eraseCodes() exitCodes {
	return exitCodes{
		zero:         "no matches remain, apart from any rows reported as \"left unchanged\"",
		one:          "-yes is missing, the command line is invalid, or the command failed or was interrupted",
		two:          "some matches are doubtful or in unfinished rows (such as open dead letters), or some rows could not be searched; follow the printed advice and run the command again",
		three:        "the only remaining matches are in columns that are never erased",
		twoIsFinding: true, // code 2 is reserved for these rows, so an invalid command line gives 1
	}
}

func erase(c *invocation) runFunc {
	var e repair.Erasure
	c.needsDatabase()
	repeated := func(values *[]string, name, usage string) {
		c.flags.Func(name, usage+"; can be repeated", func(value string) error {
			*values = append(*values, value)
			return nil
		})
	}
	repeated(&e.Keys, "key", "`key` that identifies the person: a message or timer key, an aggregate id, or an API request scope")
	repeated(&e.Texts, "text", "`text` that uniquely identifies the person, such as an email address; must contain at least 4 letters or digits")
	repeated(&e.Only, "only", "erase data only for the consumer, aggregate type or API with this `name`; required for numeric keys")
	c.flags.Func("doubtful", "your `decision` for doubtful matches, which might be part of another person's id or name: keep or erase", func(value string) error {
		policy, ok := map[string]repair.DoubtPolicy{"keep": repair.KeepDoubtful, "erase": repair.EraseDoubtful}[value]
		if !ok {
			return errors.New("use keep or erase")
		}
		e.Doubtful = policy
		return nil
	})
	by := c.byFlag()
	f := c.confirmFlags("row counts")
	return func(ctx context.Context) (err error) {
		if len(e.Keys)+len(e.Texts) == 0 {
			return c.usage("%s needs -key or -text", c.path)
		}
		e.By, err = c.operatorName(*by)
		if err != nil {
			return err
		}
		line := c.progressBar(f.asJSON)
		e.Apply = f.yes
		e.Progress = func(table string, rows int64) {
			text := fmt.Sprintf("%s: %s searched", table, display.Count(rows, "row"))
			if table == "" {
				text = "waiting for running processes to write their activity"
			}
			line.Unknown(text) // on a terminal: progress whose total is unknown
			line.Log(text)     // in a pipe or a file
		}
		var erased repair.Erased
		err = c.withDatabase(ctx, func(conn *pgx.Conn) (err error) {
			defer line.Clear()
			erased, err = repair.NewStore(c.schema).Erase(ctx, conn, e)
			return err
		})
		switch {
		case errors.Is(err, repair.ErrInvalid):
			return c.usage("%s", err)
		case err != nil && f.yes && len(erased.Blanked) > 0:
			return fmt.Errorf("%w; some rows are already blank: run the command again", err)
		case err != nil:
			return err
		}
		if err := printErased(c.stdout, f, &erased); err != nil {
			return err
		}
		return endOfErasure(f, &erased)
	}
}

// endOfErasure returns the error that chooses the exit code; see eraseCodes.
func endOfErasure(f *confirmation, erased *repair.Erased) error {
	switch {
	case !f.yes:
		return errNotConfirmed
	case !erased.Complete:
		return errRowsLeft
	case len(erased.Kept) > 0:
		return errKept
	}
	return nil
}

// erasedSection is one list of an erasure's report. field is its key in JSON. In text, heading stands before
// the rows and advice after them.
type erasedSection struct {
	field, heading, advice string
	rows                   []repair.ErasedRows
}

func erasedSections(f *confirmation, e *repair.Erased) []erasedSection {
	blanked := "would blank"
	if f.yes {
		blanked = "blanked"
	}
	// Unsearched rows bring their own advice, except those that were not searched because they are encoded.
	unsearched := "Then erase again."
	if slices.ContainsFunc(e.Unsearched, func(r repair.ErasedRows) bool { return r.Advice == "" }) {
		unsearched = "This command has no codec for encoded rows. Call repair.Store.Erase from Go, with WithCodec."
	}
	return []erasedSection{
		{"matches", "matches, with the words around them", "", e.Matches},
		{"blanked", blanked, "", e.Blanked},
		{
			"doubtful", "not erased, because the match may be part of another id or name",
			"Add those of this person with -text, and pass -doubtful keep for the rest. If all mean this person, pass -doubtful erase.", e.Doubtful,
		},
		{"unfinished", "not erased, because they are unfinished", "Then erase again.", e.Unfinished},
		{"unsearched", "not searched", unsearched, e.Unsearched},
		{"kept", "kept, because Semel needs these columns", "They are deleted when their rows are purged: see docs/operating/personal-data.md.", e.Kept},
		{"similar", "left unchanged, because the word may mean another person", "If such a word means the same person, add it with -text.", e.Similar},
		{"excluded", "left unchanged, because -only excludes them", "If they are about the same person, add their names with -only.", e.Excluded},
	}
}

func printErased(w io.Writer, f *confirmation, e *repair.Erased) error {
	notes := []string{
		"compressed or Base64 content cannot match, nor can a row that does not name the person",
		"a key misses the calls that were recorded with another key or none: pass the person's data in their results with -text",
		"other schemas and databases, archives, backups, logs and brokers keep their copies",
	}
	if slices.ContainsFunc(slices.Concat(e.Matches, e.Doubtful), func(r repair.ErasedRows) bool { return len(r.Examples) == 0 }) {
		notes = append(notes, "there are too many different matches to quote them all: see the others with -only")
	}
	if f.asJSON {
		o := output.Object{"dry_run": !f.yes, "complete": e.Complete, "notes": notes}
		for _, s := range erasedSections(f, e) {
			o[s.field] = output.Objects(s.rows, erasedObject)
		}
		return output.JSON(w, o)
	}
	if len(e.Blanked) == 0 {
		fmt.Fprint(w, "no rows to blank\n\n")
	}
	for _, s := range erasedSections(f, e) {
		if err := s.print(w); err != nil {
			return err
		}
	}
	for _, note := range notes {
		fmt.Fprintf(w, "note: %s\n", note)
	}
	return nil
}

func (s *erasedSection) print(w io.Writer) error {
	if len(s.rows) == 0 {
		return nil
	}
	fmt.Fprintf(w, "%s:\n", s.heading)
	t := output.NewTable(w, "PLACE", "OF", "ROWS", "EXAMPLES")
	t.Fit(output.Shares{"OF": 1}) // the examples stay whole, for copying
	var advice []string
	for _, r := range s.rows {
		t.Row(strings.TrimSuffix(r.Table+"."+r.Column, "."), r.Of, r.Count, strings.Join(r.Examples, " "))
		if r.Advice != "" {
			advice = append(advice, r.Table+": "+r.Advice)
		}
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if s.advice != "" {
		fmt.Fprintln(w, strings.Join(append(slices.Compact(advice), s.advice), "\n"))
	}
	fmt.Fprintln(w)
	return nil
}

func erasedObject(r repair.ErasedRows) output.Object {
	o := output.Object{"table": r.Table, "rows": r.Count, "examples": append([]string{}, r.Examples...)}
	o.PutText("column", r.Column)
	o.PutText("of", r.Of)
	o.PutText("advice", r.Advice)
	return o
}
