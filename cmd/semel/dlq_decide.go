package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
)

// parseLetterIDs parses the command line and returns its distinct dead letter
// ids.
func (c *invocation) parseLetterIDs() (ids []int64, err error) {
	arguments, err := c.parse()
	if err != nil {
		return nil, err
	}
	if len(arguments) == 0 {
		return nil, c.usage("%s needs the ids of dead letters, see \"semel dlq list\"", c.path)
	}
	return c.letterIDs(arguments)
}

func (c *invocation) letterIDs(arguments []string) (ids []int64, err error) {
	for _, argument := range arguments {
		id, err := c.letterID(argument)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func (c *invocation) letterID(argument string) (int64, error) {
	id, err := strconv.ParseInt(argument, 10, 64)
	if err != nil || id < 1 {
		return 0, c.usage("invalid dead letter id %q: must be a positive number, see \"semel dlq list\"", masked(argument))
	}
	return id, nil
}

// precondition reports whether a decision would change the letter. It serves the
// preview only: the store decides under its locks.
type precondition func(conn *pgx.Conn, l *dlq.Letter) (bool, error)

func ifUndecided(_ *pgx.Conn, l *dlq.Letter) (bool, error) { return isUndecided(l), nil }

func isUndecided(l *dlq.Letter) bool { return l.State == dlq.Open || l.State == dlq.Replaying }

func isOpenWithPayload(l *dlq.Letter) bool { return l.State == dlq.Open && l.RedactedAt.IsZero() }

// decideLetters previews a decision on dead letters and, with -yes, applies it.
// An unknown id fails before any change.
func (c *invocation) decideLetters(ctx context.Context, ids []int64, confirmed *confirmation, d decision[int64], applies precondition, do func(conn *pgx.Conn, store dlq.Store, ids []int64) ([]int64, error)) error {
	return c.withLetters(ctx, func(conn *pgx.Conn, store dlq.Store) error {
		var letters []dlq.Letter
		for _, id := range ids {
			l, err := store.Load(ctx, conn, id)
			if err != nil {
				return err
			}
			changes, err := applies(conn, l)
			if err != nil {
				return err
			}
			l.Message.Payload, l.Message.Headers = nil, nil // bounds memory use
			o := letterObject(l)
			o["would_change"] = changes
			d.objects = append(d.objects, o)
			if changes {
				letters = append(letters, *l)
				continue
			}
			why := cmp.Or(d.unchanged, whyNot(l))
			o.putText("why", why)
			d.skipped = append(d.skipped, fmt.Sprintf("%d is %s: %s", id, l.State, why))
		}
		d.noun, d.chosen = "dead letters", ids
		d.print = func() error { return c.printLetters(letters) }
		d.do = func(ids []int64) ([]int64, error) { return do(conn, store, ids) }
		d.state = func(id int64) (string, error) {
			l, err := store.Load(ctx, conn, id)
			if errors.Is(err, dlq.ErrNotFound) {
				return gone, nil
			}
			if err != nil {
				return "", err
			}
			return string(l.State), nil
		}
		return decide(c, confirmed, d)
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
