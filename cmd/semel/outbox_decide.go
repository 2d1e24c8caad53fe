package main

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// eventAction is a method of [actions.Store] that changes one event.
type eventAction func(s actions.Store, ctx context.Context, db inboxstore.DB, id, by string, seen *actions.Seen) error

func outboxRetry(c *invocation) runFunc {
	p := proposal[string]{will: "retry immediately", did: "marked for retry", unchanged: "it is neither waiting nor quarantined"}
	return decideEvents(c, p, actions.BeforeRetryEvents, actions.Store.RetryEvent)
}

func outboxDiscard(c *invocation) runFunc {
	p := proposal[string]{will: "discard without publishing", did: "discarded", unchanged: "it cannot be discarded"}
	return decideEvents(c, p, actions.BeforeDiscardEvents, actions.Store.DiscardEvent)
}

// decideEvents declares the flags that semel outbox retry and discard share, and returns the function that
// runs them. p has the command's texts; see [proposal]. The operator names events by their ids, or chooses
// among the quarantined events, which the relay has stopped retrying.
func decideEvents(c *invocation, p proposal[string], caution func(...outboxstore.Record) actions.Caution, action eventAction) runFunc {
	c.needsDatabase()
	p.noun = "events"
	f, quarantined := declareEventFilter(c)
	by := c.byFlag()
	confirmed := c.confirmFlags(p.noun)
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
		f.State = outboxstore.StateQuarantined // f is used only without ids, and then -quarantined is set
		if *quarantined {
			p.unchanged = "it was changed concurrently"
		}
		return withOutbox(ctx, c, func(conn *pgx.Conn, store outboxstore.Store) error {
			records, err := chosenEvents(ctx, conn, store, ids, *f)
			if err != nil {
				return err
			}
			// With -quarantined, the action applies only if the event is still as the preview showed it. An event that
			// is named by its id gets no entry, and so no such condition.
			seen := make(map[string]*actions.Seen)
			for i := range records {
				p.chosen = append(p.chosen, records[i].ID)
				if *quarantined {
					seen[records[i].ID] = &actions.Seen{Attempts: int64(records[i].Attempts)}
				}
			}
			p.objects, p.caution = eventObjects(records), caution(records...)
			p.print = func() error { return printEvents(c.stdout, records) }
			p.apply = func(id string) error { return action(actions.NewStore(c.schema), ctx, conn, id, name, seen[id]) }
			p.state = func(id string) (string, error) {
				r, err := store.Load(ctx, conn, id)
				if errors.Is(err, outboxstore.ErrNotFound) {
					return gone, nil
				}
				if err != nil {
					return "", err
				}
				return string(r.State), nil
			}
			return previewAndApply(c, confirmed, p)
		})
	}
}

// chosenEvents returns the events with these ids or, without ids, those that
// match f.
func chosenEvents(ctx context.Context, conn *pgx.Conn, store outboxstore.Store, ids []string, f outboxstore.Filter) ([]outboxstore.Record, error) {
	if len(ids) == 0 {
		return store.List(ctx, conn, f)
	}
	var records []outboxstore.Record
	for _, id := range ids {
		r, err := store.Load(ctx, conn, id)
		if err != nil {
			return nil, err
		}
		records = append(records, *r)
	}
	return records, nil
}
