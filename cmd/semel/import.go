package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/idimport"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// semel import is for a service that has detected duplicates with a table of its own. It records the ids in
// that table as handled messages, so that a Semel consumer does not handle those messages again.

const importNote = `Each imported id must match the message id (or the value returned by Config.ID) byte for byte.
Webhook ids start with the endpoint name and a colon, so use -prefix "stripe:" when you import
Stripe ids. CloudEvent ids start with the event source and a space. To import only some rows, or
to build ids from several columns, create a view and import from it.

The command reads your table once and copies the ids to a file in $TMPDIR, so the table does not
need an index. To resume an interrupted import, or to import newer rows, run the command again.

The consumer can keep running during the import, but it will process any message whose id has not
been imported yet. Semel keeps imported ids for the consumer's retention period (14 days by
default), measured from the time of the import.

The database role must have the SELECT privilege on the id column. With -yes, it must also have
the application privileges. See "semel migrate grants".`

func importIDs(c *invocation) runFunc {
	var cfg idimport.Config
	c.needsDatabase()
	c.flags.StringVar(&cfg.Table, "from", "", "`table` or view containing the processed ids, in SQL syntax, such as shop.\"Events\"")
	c.flags.StringVar(&cfg.Column, "id", "", "`column` containing the ids; its type must be uuid, text or an integer type")
	c.flags.StringVar(&cfg.Consumer, "consumer", "", "`name` of the consumer, as passed to inbox.New")
	c.flags.StringVar(&cfg.Case, "case", "", "convert ASCII letters to this `case`: upper or lower")
	c.offer("case", "upper", "lower")
	c.flags.StringVar(&cfg.Prefix, "prefix", "", "`text` to prepend to each id, such as \"stripe:\"; not affected by -case")
	c.flags.IntVar(&cfg.Batch, "batch", 1000, "maximum number of ids per transaction")
	f := c.confirmFlags("row counts")
	return func(ctx context.Context) error {
		switch {
		case cfg.Table == "" || cfg.Column == "" || cfg.Consumer == "":
			return c.usage("%s needs -from, -id and -consumer", c.path)
		case cfg.Case != "" && cfg.Case != "upper" && cfg.Case != "lower":
			return c.usage("-case %q: must be upper or lower", cfg.Case)
		case cfg.Batch < 1:
			return c.usage("-batch must be at least 1")
		case dedup.CheckID(cfg.Prefix+"1") != nil: // the prefix must leave room for the shortest id
			return c.usage("-prefix must be UTF-8, and shorter than %d bytes", dedup.MaxIDBytes)
		}
		if err := dedup.CheckConsumer(cfg.Consumer); err != nil {
			return c.usage("-consumer: %s", err)
		}
		cfg.Schema, cfg.Write = c.schema, f.yes
		line := c.progressBar(f.asJSON)
		cfg.Reading = func(rows int64) { line.Unknown(fmt.Sprintf("%d rows read", rows)) }
		cfg.Progress = func(done, total int64) {
			line.Advance(float64(done)/float64(total), fmt.Sprintf("%d of %d ids done", done, total))
			line.Log(fmt.Sprintf("%d of %d ids done (%d %%)", done, total, 100*done/total))
		}
		return c.withSchema(ctx, func(conn *pgx.Conn) error {
			consumers, err := dlqstore.New(c.schema).Consumers(ctx, conn)
			if err != nil {
				return err
			}
			line.Begin("reading the table")
			r, err := idimport.Run(ctx, conn, cfg)
			line.Clear()
			if err != nil {
				return err
			}
			if err := printImport(c.stdout, f, r, importNotes(cfg, r, consumers)); err != nil {
				return err
			}
			if !f.yes {
				return errNotConfirmed
			}
			return nil
		})
	}
}

// importNotes returns the notes below the counts. They warn of the ways in which a handled message could run
// again despite the import, for example if its id has another form than the imported one.
func importNotes(cfg idimport.Config, r idimport.Report, consumers []string) []string {
	notes := append([]string{}, r.Examples...)
	if !slices.Contains(consumers, cfg.Consumer) {
		notes = append(notes, fmt.Sprintf("consumer %q is new: the name must equal the name given to inbox.New", cfg.Consumer))
	}
	switch {
	case r.LowestID == "":
	case !strings.ContainsAny(r.LowestID, ": "):
		notes = append(notes, fmt.Sprintf(`if %q is the id of a webhook or a CloudEvent, it needs a prefix, as in -prefix "stripe:"`, r.LowestID))
	case cfg.Prefix != "":
		notes = append(notes, fmt.Sprintf("with the prefix, the messages must have ids such as %q", r.LowestID))
	}
	if r.Padded > 0 {
		notes = append(notes, fmt.Sprintf("ids with white space or a byte order mark at either end: %d, such as %q; "+
			"if the ids of the messages lack it, import from a view that trims it", r.Padded, r.LowestPadded))
	}
	if r.ColumnType == "uuid" && cfg.Case == "" {
		notes = append(notes, "a uuid column gives lower-case ids: if producers send upper case, import with -case upper")
	}
	if r.Unsettled > 0 {
		notes = append(notes, `stored messages and dead letters can still run: check "semel inbox list" and "semel dlq list"`)
	}
	return append(notes, "imported records expire after the consumer's retention (default 14 days), counted from the import")
}

func printImport(w io.Writer, f *confirmation, r idimport.Report, notes []string) error {
	if f.asJSON {
		return output.JSON(w, output.Object{
			"dry_run": !f.yes, "rows": r.Rows, "new": r.New, "recorded": r.Recorded, "unsettled": r.Unsettled,
			"repeated": r.Repeated, "null": r.Null, "unusable": r.Unusable, "notes": notes,
		})
	}
	verb := "to import"
	if f.yes {
		verb = "imported"
	}
	fmt.Fprintf(w, "%d rows read\n%d %s\n", r.Rows, r.New, verb)
	for _, t := range []tally{
		{"already recorded", r.Recorded},
		{"stored message or dead letter", r.Unsettled},
		{"repeated id", r.Repeated},
		{"NULL", r.Null},
		{"unusable id", r.Unusable},
	} {
		if t.n > 0 {
			fmt.Fprintf(w, "%d skipped: %s\n", t.n, t.done)
		}
	}
	for _, note := range notes {
		fmt.Fprintf(w, "note: %s\n", display.Escape(note))
	}
	return nil
}
