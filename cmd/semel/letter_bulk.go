package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/plural"
)

const (
	// bulkPage is the number of rows read per query.
	bulkPage = 1000

	// bulkShown is the maximum number of rows in a preview or report.
	bulkShown = 20
)

// replayChosen replays the dead letters that match the filter at the start.
// Later dead letters are not included.
func (c *invocation) replayChosen(ctx context.Context, r *replay) error {
	return c.withLetters(ctx, func(conn *pgx.Conn, store dlq.Store) error {
		if r.filter.Consumer != "" {
			if err := c.checkConsumer(ctx, conn, store, r.filter.Consumer); err != nil {
				return err
			}
		}
		ids, redacted, first, err := snapshot(ctx, conn, store, r.filter)
		if err != nil {
			return err
		}
		if len(ids) == 0 && !r.asJSON {
			fmt.Fprintln(c.stdout, "no dead letters")
			return nil
		}
		if err := c.previewBulk(r, ids, redacted, first); err != nil {
			return err
		}
		if !r.yes {
			return errNotConfirmed
		}
		done, err := inbox.NewStore(c.schema).ReplayAll(ctx, conn, ids, inbox.ReplayAllConfig{
			By: r.by, Rate: float64(r.rate), MaxFailures: r.stopAfter, Progress: c.bulkProgress(len(ids)),
		})
		return errors.Join(err, c.reportBulk(r, len(ids), done, err))
	})
}

func (c *invocation) previewBulk(r *replay, ids, redacted []int64, first []dlq.Letter) error {
	switch {
	case r.asJSON && r.yes:
		return nil
	case r.asJSON && len(redacted) > 0:
		return writeJSON(c.stdout, object{"ids": ids, "redacted": redacted})
	case r.asJSON:
		return writeJSON(c.stdout, object{"ids": ids})
	}
	n := len(ids) - len(redacted)
	first = slices.DeleteFunc(first, func(l dlq.Letter) bool { return !l.RedactedAt.IsZero() })
	fmt.Fprintf(c.stdout, "%s replay %s, oldest first, %s:\n", willOrWould(r.yes), plural.Count(n, "dead letter"), &r.rate)
	err := c.printLetters(first)
	if more := n - len(first); more > 0 {
		fmt.Fprintf(c.stdout, "and %d more\n", more)
	}
	if len(redacted) > 0 {
		fmt.Fprintf(c.stdout, "%s leave %d unchanged: the payload was deleted\n", willOrWould(r.yes), len(redacted))
	}
	return err
}

// snapshot returns the ids that match f, oldest first, the redacted ids among
// them, and the first bulkShown letters. Paging by descending id excludes new
// letters.
func snapshot(ctx context.Context, conn *pgx.Conn, store dlq.Store, f dlq.Filter) (ids, redacted []int64, first []dlq.Letter, err error) {
	limit := f.Limit
	f.Limit = bulkPage
	var tail []dlq.Letter
	for {
		page, err := store.List(ctx, conn, f)
		if err != nil {
			return nil, nil, nil, err
		}
		for i := range page {
			ids = append(ids, page[i].ID)
			if !page[i].RedactedAt.IsZero() {
				redacted = append(redacted, page[i].ID)
			}
		}
		if tail = append(tail, page...); len(tail) > bulkShown {
			tail = tail[len(tail)-bulkShown:]
		}
		if len(page) < bulkPage {
			break
		}
		f.Before = page[len(page)-1].ID
	}
	slices.Reverse(ids)
	slices.Reverse(tail)
	if limit > 0 && len(ids) > limit {
		ids = ids[:limit]
		redacted = slices.DeleteFunc(redacted, func(id int64) bool { return id > ids[limit-1] })
	}
	return ids, redacted, tail[:min(len(tail), len(ids))], nil
}

// bulkProgress returns a callback that prints progress once per
// progressInterval.
func (c *invocation) bulkProgress(n int) func(inbox.Replayed) {
	printedAt := time.Now()
	return func(d inbox.Replayed) {
		if time.Since(printedAt) >= progressInterval {
			printedAt = time.Now()
			fmt.Fprintf(c.stderr, "%d of %d started: %s\n", len(d.Begun), n, outcome(d))
		}
	}
}

// outcome summarizes the started replays. It omits superseded and skipped if
// they are zero.
func outcome(d inbox.Replayed) string {
	text := fmt.Sprintf("%d handled, ", d.Handled)
	if d.Superseded > 0 {
		text += fmt.Sprintf("%d superseded by newer ones, ", d.Superseded)
	}
	if d.Skipped > 0 {
		text += fmt.Sprintf("%d skipped by their handler, ", d.Skipped)
	}
	return text + fmt.Sprintf("%d failed again, %d waiting", d.DiedAgain, d.Waiting)
}

// reportBulk prints the outcome and the reasons for refused replays.
func (c *invocation) reportBulk(r *replay, n int, d inbox.Replayed, stopped error) error {
	if r.asJSON {
		refused := make([]object, 0, len(d.Refused))
		for _, x := range d.Refused {
			refused = append(refused, object{"id": x.ID, "why": x.Err.Error()})
		}
		out := object{
			"chosen": n, "begun": d.Begun, "refused": refused,
			"handled": d.Handled, "superseded": d.Superseded, "skipped": d.Skipped, "died_again": d.DiedAgain, "waiting": d.Waiting, "stopped": stopped != nil,
		}
		if err := writeJSON(c.stdout, out); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(c.stdout, "\n%d of %d queued for replay: %s\n", len(d.Begun), n, outcome(d))
		for _, x := range d.Refused[:min(len(d.Refused), bulkShown)] {
			fmt.Fprintln(c.stdout, printable(x.Err.Error()))
		}
		if d.Waiting > 0 {
			c.printWaiting(r.filter.Consumer)
		}
	}
	if len(d.Refused) > 0 {
		return fmt.Errorf("%d of %d dead letters were not changed", len(d.Refused), n)
	}
	return nil
}
