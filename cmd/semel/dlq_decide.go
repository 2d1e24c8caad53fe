package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// This file has semel dlq replay, discard and assign. decideLetters changes the dead letters that are named
// by their ids, one by one. For letters that flags select, [decideChosen] starts a job.

func dlqReplay(c *invocation) runFunc {
	c.takesArguments()
	r := declareBulk(c, dlqjobs.Replay, 50) // by default 50 replays a second
	c.flags.IntVar(&r.MaxFailures, "stop-after", 10, "stop once this many replayed messages have failed again; use -1 to never stop; messages that are already queued still run (up to two seconds' worth at the -rate setting)")
	c.flags.IntVar(&r.Try, "try", 0, "replay this many dead letters first, and continue only if all of them are handled successfully")
	c.flags.DurationVar(&r.TryWait, "try-wait", time.Minute, "how long to wait for the results of the -try replays")
	reopen := c.flags.Bool("reopen", false, "replay discarded dead letters as new messages, which run after any waiting messages with the same key")
	return func(ctx context.Context) error {
		switch {
		case len(c.args) == 0 && *reopen:
			return c.usage("-reopen needs the ids of dead letters, see \"semel dlq list -state discarded\"")
		case r.MaxFailures < -1 || r.MaxFailures == 0:
			return c.usage("-stop-after must be at least 1, or -1")
		case r.Try < 0 || r.TryWait <= 0:
			return c.usage("-try must not be negative, and -try-wait must be positive")
		case r.Try > 0 && len(c.args) > 0:
			return c.usage("-try is only for dead letters selected by flags, such as -group")
		}
		if err := checkBulk(ctx, c, r); err != nil {
			return err
		}
		if len(c.args) == 0 {
			return decideChosen(ctx, c, r)
		}
		ids, err := letterIDs(c)
		if err != nil {
			return err
		}
		return replayNamed(ctx, c, r, ids, *reopen)
	}
}

// replayNamed replays the dead letters with these ids. With reopen, it reverses their discard instead.
func replayNamed(ctx context.Context, c *invocation, r *bulk, ids []int64, reopen bool) error {
	store := inboxstore.New(c.schema)
	// The state "replaying" does not prove that the message is queued, because its inbox row may have been
	// deleted manually. So IsReplaying looks for that row, and Replay restores a missing one.
	again := func(db inboxstore.DB, l *dlq.Letter) error {
		replaying, err := store.IsReplaying(ctx, db, l)
		if err != nil {
			return err
		}
		if replaying {
			return fmt.Errorf("%w: a replay is in progress", inbox.ErrNoDeadLetter)
		}
		return store.Replay(ctx, db, l.ID, r.By)
	}
	p := proposal[int64]{will: "replay", did: "queued for replay"}
	if reopen {
		p.will, p.did = "replay as new messages, last in their key's order", "queued for replay as new messages"
		again = func(db inboxstore.DB, l *dlq.Letter) error { return store.Reopen(ctx, db, l.ID, r.By) }
	}
	applies := func(conn *pgx.Conn, l *dlq.Letter) (bool, error) {
		replaying, err := store.IsReplaying(ctx, conn, l)
		changes := isUndecided(l) && !replaying
		if reopen {
			changes = l.State == dlq.Discarded
		}
		return changes && l.RedactedAt.IsZero(), err
	}
	begun := 0
	err := decideLetters(ctx, c, ids, r.confirmation, p, applies, actions.Review.Replay, func(db inboxstore.DB, l *dlq.Letter) error {
		err := again(db, l)
		if err == nil {
			begun++
		}
		return err
	})
	if begun > 0 && !r.asJSON {
		printWaiting(c.stdout, "") // the letters may belong to several consumers, so the hint names none
	}
	return err
}

// printWaiting reminds the operator that a replay needs a running consumer.
func printWaiting(w io.Writer, consumer string) {
	if consumer != "" {
		consumer = " -consumer " + consumer
	}
	fmt.Fprintf(w, "\nreplayed messages wait in the inbox for a running consumer (Run or Work): semel inbox list%s\n", display.Escape(consumer))
}

func dlqDiscard(c *invocation) runFunc {
	c.takesArguments()
	r := declareBulk(c, dlqjobs.Discard, 0)
	c.flags.StringVar(&r.Note, "why", "", "`reason` for the discard, recorded as a note in the audit log")
	drainFlag(c, &r.Drain)
	return func(ctx context.Context) error {
		if r.Drain && (r.filter.Group == "" || r.filter.Limit != 0 || r.filter.Owner != "") {
			return c.usage("-drain is for a whole cause: it needs -group, and excludes -limit and -owner")
		}
		r.Note = strings.TrimSpace(r.Note)
		if err := audit.CheckNote(r.Note); err != nil {
			return c.usage("-why: %s", err)
		}
		if err := checkBulk(ctx, c, r); err != nil {
			return err
		}
		if len(c.args) == 0 {
			return decideChosen(ctx, c, r)
		}
		ids, err := letterIDs(c)
		if err != nil {
			return err
		}
		p := proposal[int64]{will: "discard without handling", did: "discarded"}
		return decideLetters(ctx, c, ids, r.confirmation, p, ifUndecided, actions.Review.Drop, func(db inboxstore.DB, l *dlq.Letter) error {
			return actions.NewStore(c.schema).Discard(ctx, db, l, r.By, r.Note)
		})
	}
}

func dlqAssign(c *invocation) runFunc {
	c.needsDatabase()
	c.takesArguments()
	owner := c.flags.String("to", "", "`name` of the owner; pass \"\" to remove the owner")
	by := c.byFlag()
	confirmed := c.confirmFlags("dead letters")
	return func(ctx context.Context) error {
		ids, err := letterIDs(c)
		if err != nil {
			return err
		}
		if !c.givenFlags()["to"] {
			return c.usage("name the owner with -to")
		}
		if err := dlqstore.CheckOwner(*owner); err != nil {
			return c.usage("-to: %s", err)
		}
		name, err := c.operatorName(*by)
		if err != nil {
			return err
		}
		p := proposal[int64]{will: fmt.Sprintf("assign to %q", *owner), did: fmt.Sprintf("assigned to %q", *owner), unchanged: "a closed dead letter needs no owner"}
		if *owner == "" {
			p.will, p.did = "remove the owner of", "unassigned"
		}
		return decideLetters(ctx, c, ids, confirmed, p, ifUndecided, nil, func(db inboxstore.DB, l *dlq.Letter) error {
			return actions.NewStore(c.schema).Assign(ctx, db, l.ID, *owner, name)
		})
	}
}

// letterIDs returns the distinct ids in the arguments, of which there must be at least one.
func letterIDs(c *invocation) (ids []int64, err error) {
	if len(c.args) == 0 {
		return nil, c.usage("%s needs the ids of dead letters, see \"semel dlq list\"", c.path)
	}
	for _, argument := range c.args {
		id, err := letterID(c, argument)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids, nil
}

func letterID(c *invocation, argument string) (int64, error) {
	id, err := strconv.ParseInt(argument, 10, 64)
	if err != nil || id < 1 {
		return 0, c.usage("invalid dead letter id %q: must be a positive number, see \"semel dlq list\"", input.Masked(argument))
	}
	return id, nil
}

// precondition reports whether an action would change the letter. It serves the
// preview only: the store decides under its locks.
type precondition func(conn *pgx.Conn, l *dlq.Letter) (bool, error)

func ifUndecided(_ *pgx.Conn, l *dlq.Letter) (bool, error) { return isUndecided(l), nil }

func isUndecided(l *dlq.Letter) bool { return l.State == dlq.Open || l.State == dlq.Replaying }

func isOpenWithPayload(l *dlq.Letter) bool { return l.State == dlq.Open && l.RedactedAt.IsZero() }

// letterAction calls the function of an action for one dead letter.
type letterAction func(db inboxstore.DB, l *dlq.Letter) error

// decideLetters previews an action on dead letters and, with -yes, applies it.
// An unknown id fails before any change. The caller gives p its texts, and decideLetters fills in the rest.
// caution is nil for an action without warnings.
func decideLetters(ctx context.Context, c *invocation, ids []int64, confirmed *confirmation, p proposal[int64], applies precondition, caution func(actions.Review) actions.Caution, action letterAction) error {
	return withLetters(ctx, c, func(conn *pgx.Conn, store dlqstore.Store) error {
		var letters []dlq.Letter
		var changing []int64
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
			p.objects = append(p.objects, o)
			if changes {
				letters, changing = append(letters, *l), append(changing, id)
				continue
			}
			why := cmp.Or(p.unchanged, whyNot(l)) // p.unchanged, if set, is the action's one reason for all letters
			o.PutText("why", why)
			p.skipped = append(p.skipped, fmt.Sprintf("%d is %s: %s", id, l.State, why))
		}
		var review actions.Review
		if caution != nil && len(changing) > 0 {
			var err error
			review, err = actions.NewStore(c.schema).ReviewLetters(ctx, conn, changing...)
			if err != nil {
				return err
			}
			p.caution = caution(review)
		}
		p.noun, p.chosen, p.why = "dead letters", ids, map[int64]string{}
		p.print = func() error { return printLetters(c.stdout, letters) }
		// AsReviewed makes the action fail if the letter has changed since applyToLetter loaded it, or if a
		// decision on one of its calls has changed since the warnings were chosen.
		asSeen := func(db inboxstore.DB, l *dlq.Letter) error {
			return action(actions.NewStore(c.schema).AsReviewed(db, l, review), l)
		}
		p.apply = func(id int64) (err error) {
			p.why[id], err = applyToLetter(ctx, conn, store, id, asSeen)
			return err
		}
		p.state = func(id int64) (string, error) {
			l, err := store.Load(ctx, conn, id)
			if errors.Is(err, dlq.ErrNotFound) {
				return gone, nil
			}
			if err != nil {
				return "", err
			}
			return string(l.State), nil
		}
		return previewAndApply(c, confirmed, p)
	})
}

// applyToLetter calls an action for a dead letter. If the letter's state does not allow the
// action, it returns [actions.ErrUnchanged], and the reason if it knows one.
func applyToLetter(ctx context.Context, conn *pgx.Conn, store dlqstore.Store, id int64, action letterAction) (why string, err error) {
	l, err := store.Load(ctx, conn, id)
	if errors.Is(err, dlq.ErrNotFound) {
		return "it was purged", actions.ErrUnchanged
	}
	if err != nil {
		return "", err
	}
	err = action(conn, l)
	if !errors.Is(err, inbox.ErrNoDeadLetter) && !errors.Is(err, inbox.ErrRedacted) {
		return "", err
	}
	if now, err := store.Load(ctx, conn, id); err == nil {
		why = whyNot(now)
		if now.State == dlq.Open && now.Attempts != l.Attempts {
			why = "a replay failed in the meantime"
		}
	}
	return why, actions.ErrUnchanged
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

	// The letter is open and has its payload. Such a letter can be replayed, but not with -reopen.
	return "only a discarded dead letter can be reopened"
}
