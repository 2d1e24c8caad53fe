package inboxmodel_test

import (
	"context"
	"errors"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Deliver delivers a new message.
func (sc *scenario) Deliver(t *rapid.T) { sc.deliver(t, sc.drawNew(t), false, 0) }

// Redeliver delivers a message once more, as the broker or the producer does.
func (sc *scenario) Redeliver(t *rapid.T) {
	sc.deliver(t, sc.drawKnown(t, (*modelled).isFirst), rapid.Bool().Draw(t, "redelivered"), 0)
}

// DeliverMany delivers new messages and a duplicate in one call, then handles the stored
// ones. The new messages have at most one key, because keys are stored in any order.
func (sc *scenario) DeliverMany(t *rapid.T) {
	first := sc.drawNew(t)
	messages := []*modelled{first, sc.drawWithKey(t, ""), sc.drawWithKey(t, ""), sc.drawWithKey(t, first.key)}
	if rapid.Bool().Draw(t, "healthy") { // otherwise few batches would commit
		for _, m := range messages {
			sc.fix(m, behaviour{})
		}
	}
	if known := sc.drawKnown(t, (*modelled).isFirst); known.outcome != 0 {
		messages = append(messages, known)
	}
	msgs, want := make([]*handler.Message, len(messages)), make([]inbox.Result, len(messages))
	for i, m := range messages {
		msgs[i] = m.message(false)
		want[i].Outcome, _ = sc.model.deliver(m, false, 0)
	}
	got, err := sc.process.ProcessBatch(sc.process.ctx, msgs)
	require.NoError(t, err)
	require.Equal(t, want, got)
	sc.Work(t)
}

// Die delivers a message and crashes the process at a random point.
func (sc *scenario) Die(t *rapid.T) {
	m := sc.drawAny(t, func(m *modelled) bool { return m.isFirst() && m.outcome == 0 })
	sc.deliver(t, m, rapid.Bool().Draw(t, "redelivered"), rapid.SampledFrom([]inbox.EventKind{
		inbox.Claimed, inbox.Handled, inbox.Storing, inbox.Parking, inbox.Committing, inbox.Committed,
	}).Draw(t, "dies at"))
}

// Kill delivers a message that crashes its process, up to modelDeaths times.
func (sc *scenario) Kill(t *rapid.T) {
	m := sc.drawAny(t, func(m *modelled) bool { return m.isFirst() && m.outcome == 0 })
	for n := rapid.IntRange(1, modelDeaths).Draw(t, "times"); n > 0 && m.outcome == 0; n-- {
		sc.deliver(t, m, true, inbox.Claimed)
	}
}

func (sc *scenario) deliver(t *rapid.T, m *modelled, again bool, crash inbox.EventKind) {
	sc.process.dies(crash, m.name)
	got, err := sc.process.Process(sc.process.ctx, m.message(again))
	want, dies := sc.model.deliver(m, again, sc.process.diedAt())
	sc.checkOutcome(t, want, got, err, dies)
}

// checkOutcome compares an outcome with the model, and restarts a crashed
// process.
func (sc *scenario) checkOutcome(t *rapid.T, want, got handler.Outcome, err error, dies bool) {
	require.Equal(t, dies, sc.process.died())
	if dies {
		sc.Restart(t)
		return
	}
	sc.process.dies(0, "")
	require.NoError(t, err)
	require.Equal(t, want, got)
}

// Store stores a new or known message.
func (sc *scenario) Store(t *rapid.T) {
	m := sc.drawAny(t, (*modelled).isFirst)
	take, inModel := sc.process.Store, sc.model.accept
	if rapid.Bool().Draw(t, "in the caller's transaction") {
		take, inModel = sc.process.storeTx, sc.model.acceptTx
	}
	got, err := take(sc.process.ctx, m.message(false))
	sc.checkOutcome(t, inModel(m), got, err, false)
}

// StoreMany stores a batch that contains a duplicate.
func (sc *scenario) StoreMany(t *rapid.T) {
	messages := []*modelled{sc.drawNew(t), sc.drawKnown(t, (*modelled).isFirst), sc.drawNew(t)}
	messages = append(messages, messages[rapid.IntRange(0, 2).Draw(t, "copy")])
	var msgs []*handler.Message
	var want []handler.Outcome
	for _, m := range messages {
		msgs = append(msgs, m.message(false))
		want = append(want, sc.model.accept(m))
	}
	got, err := sc.process.StoreAll(sc.process.ctx, msgs)
	require.NoError(t, err)
	require.Equal(t, want, got)
}

// Differ delivers a different payload under a known id.
func (sc *scenario) Differ(t *rapid.T) {
	first := sc.drawKnown(t, func(m *modelled) bool { return m.isFirst() && m.outcome != 0 })
	name := first.name + "'"
	if !slices.ContainsFunc(sc.model.messages, func(m *modelled) bool { return m.name == name }) {
		sc.named(t, name, first.key).original = first
	}
	m := sc.model.message(name)
	want := sc.model.differ(m)
	take := sc.way(t, sc.process.Process, sc.process.Store, sc.process.storeTx, sc.process.storeAll)
	got, err := take(sc.process.ctx, m.message(rapid.Bool().Draw(t, "redelivered")))
	sc.checkOutcome(t, want, got, err, false)
}

type takeFunc func(context.Context, *handler.Message) (handler.Outcome, error)

func (sc *scenario) way(t *rapid.T, ways ...takeFunc) takeFunc {
	return ways[rapid.IntRange(0, len(ways)-1).Draw(t, "way")]
}

func (p *process) storeAll(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	outcomes, err := p.StoreAll(ctx, []*handler.Message{msg})
	if err != nil {
		return 0, err
	}
	return outcomes[0], nil
}

// storeTx stores a message twice. The first transaction rolls back and the
// second commits.
func (p *process) storeTx(ctx context.Context, msg *handler.Message) (o handler.Outcome, err error) {
	for _, end := range []func(pgx.Tx) error{
		func(tx pgx.Tx) error { return tx.Rollback(ctx) },
		func(tx pgx.Tx) error { return tx.Commit(ctx) },
	} {
		tx, err := p.w.Pool.Begin(ctx)
		if err != nil {
			return 0, err
		}
		o, err = p.StoreTx(ctx, tx, msg)
		if err := errors.Join(err, end(tx)); err != nil {
			return 0, err
		}
	}
	return o, nil
}
