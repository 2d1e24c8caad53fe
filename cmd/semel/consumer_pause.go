package main

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/consumerpause"
)

const pauseNote = "Within a few seconds, no process of the consumer starts a handler. Running handlers finish, no attempt is spent, " +
	"and webhooks are still stored. Processes of an older release ignore the pause.\n\n" + asApplication

// pauseChange is one call of "semel consumer pause" or "semel consumer resume".
type pauseChange struct {
	*invocation

	// verb is "pause" or "resume", and wantPaused the state that it leads to.
	verb       string
	wantPaused bool

	confirmed    *confirmation
	consumer, by string
}

// applyPause changes the state of the consumer, and reports whether it was different before.
type applyPause func(*pgx.Conn, consumerpause.Store) (_ consumerpause.State, changed bool, _ error)

func consumerPause(ctx context.Context, c *invocation) error {
	p := &pauseChange{invocation: c, verb: "pause", wantPaused: true}
	why := c.flags.String("why", "", "the `reason`, for the next operator and for the audit")
	if err := p.parseConsumer(); err != nil {
		return err
	}
	if err := consumerpause.CheckReason(*why); err != nil {
		return c.usage("-why: %s", err)
	}
	return p.run(ctx, func(conn *pgx.Conn, store consumerpause.Store) (consumerpause.State, bool, error) {
		return store.Pause(ctx, conn, p.consumer, p.by, *why)
	})
}

func consumerResume(ctx context.Context, c *invocation) error {
	p := &pauseChange{invocation: c, verb: "resume"}
	if err := p.parseConsumer(); err != nil {
		return err
	}
	return p.run(ctx, func(conn *pgx.Conn, store consumerpause.Store) (consumerpause.State, bool, error) {
		return store.Resume(ctx, conn, p.consumer, p.by)
	})
}

func (p *pauseChange) parseConsumer() error {
	p.needsDatabase()
	by := p.byFlag()
	p.confirmed = p.confirmFlags("consumer")
	arguments, err := p.parse()
	if err != nil {
		return err
	}
	if len(arguments) != 1 {
		return p.usage("%s needs the name of one consumer: see \"semel consumer list\"", p.path)
	}
	p.consumer = arguments[0]
	p.by, err = p.operatorName(*by)
	return err
}

// run succeeds if the consumer has the wanted state already, so that a script may repeat it.
func (p *pauseChange) run(ctx context.Context, apply applyPause) error {
	return p.withSchema(ctx, func(conn *pgx.Conn) error {
		if err := p.checkConsumer(ctx, conn, dlq.NewStore(p.schema), p.consumer); err != nil {
			return err
		}
		store := consumerpause.NewStore(p.schema)
		if !p.confirmed.yes {
			return p.preview(ctx, conn, store)
		}
		state, changed, err := apply(conn, store)
		if err != nil {
			return err
		}
		if p.confirmed.asJSON {
			o := consumerObject(state)
			o["changed"] = changed
			return writeJSON(p.stdout, o)
		}
		fmt.Fprintln(p.stdout, p.result(state, changed))
		return nil
	})
}

func (p *pauseChange) preview(ctx context.Context, conn *pgx.Conn, store consumerpause.Store) error {
	state, err := store.Load(ctx, conn, p.consumer)
	if err != nil {
		return fmt.Errorf("read the pause of consumer %q: %w", p.consumer, err)
	}
	switch {
	case p.confirmed.asJSON:
		if err := writeJSON(p.stdout, consumerObject(state)); err != nil {
			return err
		}
	case state.Paused() == p.wantPaused:
		fmt.Fprintln(p.stdout, p.result(state, false))
	default:
		fmt.Fprintf(p.stdout, "would %s %s, which is %s\n", p.verb, printable(p.consumer), pauseText(state))
	}
	if state.Paused() == p.wantPaused {
		return nil
	}
	return errNotConfirmed
}

func (p *pauseChange) result(state consumerpause.State, changed bool) string {
	name := printable(p.consumer)
	switch {
	case !changed:
		return fmt.Sprintf("nothing to do: %s is %s", name, pauseText(state))
	case p.wantPaused:
		return fmt.Sprintf("paused %s: its processes stop within a few seconds, and running handlers finish", name)
	}
	return fmt.Sprintf("resumed %s: its processes continue within a few seconds", name)
}

// pauseText completes the sentence "The consumer is ...".
func pauseText(s consumerpause.State) string {
	if !s.Paused() {
		return "not paused"
	}
	text := "paused since " + formatTime(s.Since)
	if s.By != "" {
		text += " by " + s.By
	}
	if s.Reason != "" {
		text += ": " + s.Reason
	}
	return printable(text)
}

// notePauses explains why replays may wait. An empty name means all consumers.
// It ignores errors, because the replay does not depend on it.
func (c *invocation) notePauses(ctx context.Context, conn *pgx.Conn, consumer string) {
	states, _ := consumerpause.NewStore(c.schema).List(ctx, conn)
	for _, s := range states {
		if s.Paused() && (consumer == "" || consumer == s.Consumer) {
			fmt.Fprintf(c.stderr, "replays for %s wait, because it is %s\n", printable(s.Consumer), pauseText(s))
		}
	}
}

// consumerOf returns the one consumer that a filter selects, or "" if that is not known.
func (c *invocation) consumerOf(ctx context.Context, conn *pgx.Conn, f dlq.Filter) string {
	if f.Consumer != "" || f.Group == "" {
		return f.Consumer
	}
	letters, err := dlq.NewStore(c.schema).List(ctx, conn, dlq.Filter{Group: f.Group, Limit: 1})
	if err != nil || len(letters) == 0 {
		return ""
	}
	return letters[0].Consumer
}
