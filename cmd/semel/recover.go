package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/audit"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

const recoverNote = `Consumers notice a loss when they run on the new or restored database. Start them first.
Without -yes or -accept, the command only shows the losses.
With them, the database role needs the application privileges ("semel migrate grants").`

func recoverCodes() exitCodes {
	return exitCodes{zero: "no loss needs a decision, or the decision was recorded", one: "a loss needs a decision, or the command failed"}
}

// recoverCommand is semel recover with its command line.
type recoverCommand struct {
	*invocation
	consumer, by        string
	yes, accept, asJSON bool
}

// recoverLosses runs semel recover.
func recoverLosses(ctx context.Context, c *invocation) (err error) {
	r := &recoverCommand{invocation: c}
	c.needsDatabase()
	c.flags.StringVar(&r.consumer, "consumer", "", "only the losses of the consumer of this `name` (default all)")
	c.flags.BoolVar(&r.yes, "yes", false, "make the Kafka consumers go back and read the lost records again")
	c.flags.BoolVar(&r.accept, "accept", false, "close the losses without going back: messages that are not sent again stay lost")
	c.flags.BoolVar(&r.asJSON, "json", false, "print JSON")
	by := c.byFlag()
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	if r.yes && r.accept {
		return c.usage("-yes and -accept are mutually exclusive: -yes goes back, and -accept continues without going back")
	}
	if c.givenFlags()["consumer"] && r.consumer == "" { // probably an unset shell variable
		return c.usage("-consumer is empty: omit it to choose all consumers")
	}
	r.by, err = c.operatorName(*by)
	if err != nil {
		return err
	}
	c.needsNoYes = r.accept
	return c.withSchema(ctx, func(conn *pgx.Conn) error { return r.run(ctx, conn) })
}

func (r *recoverCommand) run(ctx context.Context, conn *pgx.Conn) error {
	open, err := lostcommits.NewStore(r.schema).List(ctx, conn, lostcommits.Filter{Consumer: r.consumer})
	if err != nil {
		return err
	}
	if len(open) == 0 && r.consumer != "" {
		if err := r.checkConsumer(ctx, conn, dlq.NewStore(r.schema), r.consumer); err != nil {
			return err
		}
	}
	chosen := r.choose(open)
	decided, err := r.decide(ctx, conn, chosen)
	if err := errors.Join(err, r.print(open, decided)); err != nil {
		return err
	}
	if len(decided) < len(chosen) {
		return fmt.Errorf("%d of %d losses were not changed, because another decision came first: run semel recover again", len(chosen)-len(decided), len(chosen))
	}
	if len(decided) > 0 {
		return nil
	}
	return r.explainUnchanged(open)
}

// choose returns the losses to which the flags apply.
func (r *recoverCommand) choose(open []lostcommits.Loss) []lostcommits.Loss {
	switch {
	case r.yes:
		return inState(open, lostcommits.Paused)
	case !r.accept:
		return nil
	}
	// An operator who closes the span of resent webhooks must not skip a gap by accident.
	undecided := inState(open, lostcommits.Paused, lostcommits.Resend)
	if len(undecided) == 0 && r.consumer != "" {
		return open
	}
	spans := inState(open, lostcommits.Resend)
	return slices.DeleteFunc(undecided, func(l lostcommits.Loss) bool {
		return l.State() == lostcommits.Paused && slices.ContainsFunc(spans, func(span lostcommits.Loss) bool { return span.Consumer == l.Consumer })
	})
}

func inState(losses []lostcommits.Loss, states ...lostcommits.State) []lostcommits.Loss {
	return slices.DeleteFunc(slices.Clone(losses), func(l lostcommits.Loss) bool { return !slices.Contains(states, l.State()) })
}

// decision returns the answer that the flags give, and its name in the audit.
func (r *recoverCommand) decision() (lostcommits.Decision, audit.Action) {
	if r.accept {
		return lostcommits.Accept, audit.AcceptLoss
	}
	return lostcommits.GoBack, audit.GoBack
}

// decide returns the losses that it has changed, also after an error.
func (r *recoverCommand) decide(ctx context.Context, conn *pgx.Conn, chosen []lostcommits.Loss) ([]lostcommits.Loss, error) {
	store := lostcommits.NewStore(r.schema)
	answer, action := r.decision()
	return recordEach(ctx, r.invocation, conn, chosen, func(tx pgx.Tx, l lostcommits.Loss) (audit.Decision, bool, error) {
		applied, err := store.Decide(ctx, tx, l.ID, answer, r.by)
		return audit.Decision{Action: action, By: r.by, ConsumerID: dedup.ConsumerID(l.Consumer), Detail: lossDetail(l)}, applied, err
	})
}

// explainUnchanged returns an error if a run without a change leaves the operator something to do.
func (r *recoverCommand) explainUnchanged(open []lostcommits.Loss) error {
	switch {
	case len(inState(open, lostcommits.Paused)) > 0:
		return errors.New("nothing was done: add -yes to go back, or -accept to continue without the lost messages")
	case len(inState(open, lostcommits.Resend)) > 0:
		return errors.New("nothing was done: these sources cannot go back; use -accept when their messages have been sent again")
	case r.accept && len(open) > 0:
		return errors.New("nothing was done: the consumers already go back; to close a loss that cannot be read to its end, name its consumer with -consumer")
	}
	return nil
}
