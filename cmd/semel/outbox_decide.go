package main

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/outbox"
)

// decideFunc applies a decision to an event and returns its id if it changed.
type decideFunc func(store outbox.Store, ctx context.Context, tx pgx.Tx, id string) ([]string, error)

func outboxRetry(c *invocation) runFunc {
	d := decision[string]{will: "retry immediately", did: "marked for retry", unchanged: "it is neither waiting nor quarantined"}
	return decideEvents(c, d, audit.RetryEvent, func(store outbox.Store, ctx context.Context, tx pgx.Tx, id string) ([]string, error) {
		return store.Retry(ctx, tx, id)
	})
}

func outboxDiscard(c *invocation) runFunc {
	d := decision[string]{will: "discard without publishing", did: "discarded", unchanged: "it cannot be discarded"}
	return decideEvents(c, d, audit.DiscardEvent, func(store outbox.Store, ctx context.Context, tx pgx.Tx, id string) ([]string, error) {
		return store.Discard(ctx, tx, id)
	})
}

func decideEvents(c *invocation, d decision[string], action audit.Action, do decideFunc) runFunc {
	c.needsDatabase()
	d.noun = "events"
	f, quarantined := declareEventFilter(c)
	by := c.byFlag()
	confirmed := c.confirmFlags(d.noun)
	c.takesArguments()
	return func(ctx context.Context) error {
		ids := c.args
		filtered := *quarantined || f.AggregateType != "" || f.AggregateID != "" || f.Older > 0
		switch {
		case len(ids) > 0 && filtered:
			return c.usage("name events by their ids or choose them by flags, not both")
		case len(ids) == 0 && !*quarantined:
			return c.usage("name events by their ids, or choose those in quarantine with -quarantined")
		case f.Limit < 1:
			return c.usage("-limit must be at least 1")
		}
		if err := checkEventIDs(c, ids); err != nil {
			return err
		}
		name, err := c.operatorName(*by)
		if err != nil {
			return err
		}
		f.State = outbox.StateQuarantined
		return withOutbox(ctx, c, func(conn *pgx.Conn, store outbox.Store) error {
			records, err := chosenEvents(ctx, conn, store, ids, *f)
			if err != nil {
				return err
			}
			for i := range records {
				d.chosen = append(d.chosen, records[i].ID)
			}
			d.objects = eventObjects(records)
			d.print = func() error { return printEvents(c.stdout, records) }
			d.do = func(ids []string) ([]string, error) {
				return recordEach(ctx, c, conn, ids, func(tx pgx.Tx, id string) (audit.Decision, bool, error) {
					changed, err := do(store, ctx, tx, id)
					return audit.Decision{Action: action, By: name, EventID: id}, len(changed) > 0, err
				})
			}
			d.state = func(id string) (string, error) {
				r, err := store.Load(ctx, conn, id)
				if errors.Is(err, outbox.ErrNotFound) {
					return gone, nil
				}
				if err != nil {
					return "", err
				}
				return string(r.State), nil
			}
			return decide(c, confirmed, d)
		})
	}
}

// chosenEvents returns the events with these ids or, without ids, those that
// match f.
func chosenEvents(ctx context.Context, conn *pgx.Conn, store outbox.Store, ids []string, f outbox.Filter) ([]outbox.Record, error) {
	if len(ids) == 0 {
		return store.List(ctx, conn, f)
	}
	var records []outbox.Record
	for _, id := range ids {
		r, err := store.Load(ctx, conn, id)
		if err != nil {
			return nil, err
		}
		records = append(records, *r)
	}
	return records, nil
}
