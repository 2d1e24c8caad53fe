package main

import (
	"context"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/examples/internal/example"
)

// report prints the input counts, the outcomes and the RESULT line.
func (r *run) report(ctx context.Context) error {
	input, err := countInput(ctx, r.Pool, r.files, r.lenient)
	if err != nil {
		return err
	}
	res, err := countOrders(ctx, r.Pool, r.Schema, input)
	if err != nil {
		return err
	}
	letters, err := dlq.NewStore(r.Schema).List(ctx, r.Pool, dlq.Filter{State: dlq.Open})
	if err != nil {
		return err
	}
	r.Table("Input",
		example.Count(input.files, "files"),
		example.Count(input.distinct, "distinct interchanges"),
		example.Count(len(input.orders), "orders in valid interchanges"),
		example.Count(r.kills, "processes killed with SIGKILL"),
	)
	r.Table("Outcomes",
		example.Count(res.accepted, "interchanges accepted: orders, events and claim in one transaction"),
		example.Count(res.refused, "refused: dead letters with the original bytes and the error"),
		example.Count(res.orders, "orders"),
		example.Count(res.erp, "in the ERP"),
		example.Count(res.warehouse, "in the warehouse"),
		example.Count(res.notified, "notifications"),
		example.Count(res.consumerDead, "dead letters of these three consumers"),
		example.Count(res.lost, "lost"),
		example.Count(res.doubled, "doubled"),
	)
	r.printLetters(letters)
	if err := r.printWarnings(ctx); err != nil {
		return err
	}
	return r.Conclude(ctx, res)
}

// printLetters prints dead letters like "semel dlq list".
func (r *run) printLetters(letters []dlq.Letter) {
	if len(letters) == 0 {
		return
	}
	fmt.Fprintln(r.Out, "\nRefused")
	w := tabwriter.NewWriter(r.Out, 0, 0, 2, ' ', 0)
	for _, l := range letters {
		text := strings.Join(l.Errors[:min(1, len(l.Errors))], "")
		fmt.Fprintf(w, "  %s\t%s\t%s\t%s\n", example.Shorten(l.Message.Source, 20), example.Shorten(l.Message.CorrelationID, 24), l.Reason, example.Shorten(text, 150))
	}
	_ = w.Flush()
}

// printWarnings prints the problems that -lenient accepted.
func (r *run) printWarnings(ctx context.Context) error {
	rows, err := r.Pool.Query(ctx, `SELECT id, unnest(warnings) FROM interchanges ORDER BY id LIMIT 20`)
	if err == nil {
		var id, warning string
		_, err = pgx.ForEachRow(rows, []any{&id, &warning}, func() error {
			fmt.Fprintf(r.Out, "\nAccepted with a warning: %s: %s\n", example.Shorten(id, 40), example.Shorten(warning, 150))
			return nil
		})
	}
	if err != nil {
		return fmt.Errorf("list warnings: %w", err)
	}
	return nil
}
