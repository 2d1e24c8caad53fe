package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
)

// replay is the command line of semel dlq replay.
type replay struct {
	filter    dlq.Filter
	rate      rate
	stopAfter int
	reopen    bool
	by        string
	*confirmation
}

func dlqReplay(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	r := &replay{rate: 50}
	c.flags.StringVar(&r.filter.Consumer, "consumer", "", "select the open dead letters of the consumer with this `name`")
	reason := c.reasonFlag()
	c.flags.StringVar(&r.filter.Type, "type", "", "only messages of this `type`")
	c.flags.StringVar(&r.filter.Owner, "owner", "", "filter by owner `name`")
	c.flags.IntVar(&r.filter.Limit, "limit", 0, "maximum number to replay, oldest first (default all)")
	c.flags.Var(&r.rate, "rate", "maximum `rate` of replays per second or minute: 50/s, 30/m")
	c.flags.IntVar(&r.stopAfter, "stop-after", 10, "stop after this many have failed again; -1 never stops")
	c.flags.BoolVar(&r.reopen, "reopen", false, "replay discarded dead letters as new messages, last in their key's order")
	by := c.byFlag()
	r.confirmation = c.confirmFlags("dead letters")
	arguments, err := c.parse()
	if err != nil {
		return err
	}
	r.filter.State, r.filter.Reason = dlq.Open, dlq.Reason(*reason)
	chosen := r.filter.Consumer != "" || *reason != "" || r.filter.Type != "" || r.filter.Owner != ""
	switch {
	case len(arguments) > 0 && (chosen || r.filter.Limit != 0):
		return c.usage("name dead letters by their ids or choose them by flags, not both")
	case len(arguments) == 0 && r.reopen:
		return c.usage("-reopen needs the ids of dead letters, see \"semel dlq list -state discarded\"")
	case len(arguments) == 0 && !chosen:
		return c.usage("name dead letters by their ids, or choose them with -consumer, -reason, -type or -owner")
	case r.filter.Limit < 0:
		return c.usage("-limit must not be negative")
	case r.stopAfter < -1 || r.stopAfter == 0:
		return c.usage("-stop-after must be at least 1, or -1")
	}
	if err := c.checkReason(ctx, *reason); err != nil {
		return err
	}
	if r.by, err = c.operatorName(*by); err != nil {
		return err
	}
	if len(arguments) == 0 {
		return c.replayChosen(ctx, r)
	}
	ids, err := c.letterIDs(arguments)
	if err != nil {
		return err
	}
	return c.replayNamed(ctx, r, ids)
}

func (c *invocation) replayNamed(ctx context.Context, r *replay, ids []int64) error {
	store := inbox.NewStore(c.schema)
	again := func(conn *pgx.Conn, l *dlq.Letter) error {
		if replaying, err := store.IsReplaying(ctx, conn, l); err != nil {
			return err
		} else if replaying {
			return fmt.Errorf("%w: a replay is in progress", inbox.ErrNoDeadLetter)
		}
		return store.Replay(ctx, conn, l.ID, r.by)
	}
	d := decision[int64]{will: "replay", did: "queued for replay"}
	if r.reopen {
		d.will, d.did = "replay as new messages, last in their key's order", "queued for replay as new messages"
		again = func(conn *pgx.Conn, l *dlq.Letter) error { return store.Reopen(ctx, conn, l.ID, r.by) }
	}
	applies := func(conn *pgx.Conn, l *dlq.Letter) (bool, error) {
		switch {
		case !l.RedactedAt.IsZero():
			return false, nil
		case r.reopen:
			return l.State == dlq.Discarded, nil
		}
		replaying, err := store.IsReplaying(ctx, conn, l)
		return isUndecided(l) && !replaying, err
	}
	begun := 0
	err := c.decideEach(ctx, ids, r.confirmation, d, applies, func(conn *pgx.Conn, l *dlq.Letter) error {
		err := again(conn, l)
		if err == nil {
			begun++
		}
		return err
	})
	if begun > 0 && !r.asJSON {
		c.printWaiting("")
	}
	return err
}

// printWaiting reminds the operator that a replay needs a running consumer.
func (c *invocation) printWaiting(consumer string) {
	if consumer != "" {
		consumer = " -consumer " + consumer
	}
	fmt.Fprintf(c.stdout, "\nreplayed messages wait in the inbox for a running consumer (Run or Work): semel inbox list%s\n", printable(consumer))
}

func dlqDiscard(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	by := c.byFlag()
	confirmed := c.confirmFlags("dead letters")
	ids, err := c.parseLetterIDs()
	if err != nil {
		return err
	}
	name, err := c.operatorName(*by)
	if err != nil {
		return err
	}
	store := inbox.NewStore(c.schema)
	d := decision[int64]{will: "discard without handling", did: "discarded"}
	return c.decideEach(ctx, ids, confirmed, d, ifUndecided, func(conn *pgx.Conn, l *dlq.Letter) error {
		return store.Discard(ctx, conn, l.ID, name)
	})
}

// decideEach applies a decision to one dead letter at a time. It skips letters
// whose state does not allow the change.
func (c *invocation) decideEach(ctx context.Context, ids []int64, confirmed *confirmation, d decision[int64], applies precondition, do func(conn *pgx.Conn, l *dlq.Letter) error) error {
	d.why = make(map[int64]string)
	return c.decideLetters(ctx, ids, confirmed, d, applies, func(conn *pgx.Conn, store dlq.Store, ids []int64) (changed []int64, err error) {
		for _, id := range ids {
			l, err := store.Load(ctx, conn, id)
			if errors.Is(err, dlq.ErrNotFound) { // purged meanwhile
				d.why[id] = "it was purged"
				continue
			}
			if err != nil {
				return changed, err
			}
			err = do(conn, l)
			switch {
			case err == nil:
				changed = append(changed, id)
			case errors.Is(err, inbox.ErrNoDeadLetter) || errors.Is(err, inbox.ErrRedacted):
				if l, err := store.Load(ctx, conn, id); err == nil {
					d.why[id] = whyNot(l)
				}
			default:
				return changed, err
			}
		}
		return changed, nil
	})
}

// whyNot explains from its current state why a dead letter cannot be changed.
func whyNot(l *dlq.Letter) string {
	by := ""
	if l.DecidedBy != "" {
		by = ", decided by " + l.DecidedBy
	}
	switch {
	case l.State == dlq.Resolved:
		return "it was already replayed" + by
	case l.State == dlq.Replaying:
		return "a replay is in progress" + by
	case !l.RedactedAt.IsZero():
		return "its payload was deleted"
	case l.State == dlq.Discarded:
		return fmt.Sprintf("semel dlq replay -reopen %d makes it a new message%s", l.ID, by)
	}
	return "only a discarded dead letter can be reopened"
}
