package inboxmodel_test

import (
	"context"
	"errors"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
)

// Replay requests a replay as an operator, sometimes after fixing the failure.
func (sc *scenario) Replay(t *rapid.T) {
	m := sc.drawKnown(t, (*modelled).hasLetter)
	if rapid.Bool().Draw(t, "fixed") {
		sc.fix(m, behaviour{failures: rapid.IntRange(0, modelQuick).Draw(t, "fails")})
	}
	sc.decide(t, m, sc.model.replay, inboxstore.Store.Replay)
}

// Discard discards a dead letter.
func (sc *scenario) Discard(t *rapid.T) {
	sc.decide(t, sc.drawKnown(t, (*modelled).hasLetter), sc.model.discard, inboxstore.Store.Discard)
}

// Reopen reopens a discarded letter. It leaves out a mismatch whose original is purged:
// that mismatch would take over the original's id, which the model cannot express.
func (sc *scenario) Reopen(t *rapid.T) {
	m := sc.drawKnown(t, func(m *modelled) bool { return m.hasLetter() && (m.original == nil || m.original.outcome != 0) })
	sc.decide(t, m, sc.model.reopen, inboxstore.Store.Reopen)
}

func (sc *scenario) decide(t *rapid.T, m *modelled, inModel func(*modelled) bool, real func(inboxstore.Store, context.Context, inboxstore.DB, int64, string) error) {
	err := real(inboxstore.New(sc.system.Schema), t.Context(), sc.system.Pool, sc.system.letter(t, m), "ann")
	if inModel(m) {
		require.NoError(t, err)
	} else {
		require.ErrorIs(t, err, inbox.ErrNoDeadLetter)
	}
}

// letter returns the id of a message's dead letter.
func (w *system) letter(t *rapid.T, m *modelled) (id int64) {
	require.NoError(t, w.Pool.QueryRow(t.Context(), `SELECT id FROM dead_letters WHERE convert_from(payload, 'UTF8') = $1`, m.name).Scan(&id))
	return id
}

// ReplayHere calls Inbox.Replay in the process, which may crash.
func (sc *scenario) ReplayHere(t *rapid.T) {
	m := sc.drawKnown(t, (*modelled).hasLetter)
	crash := rapid.SampledFrom([]inbox.EventKind{
		0, inbox.Claimed, inbox.Handled, inbox.Leaving, inbox.Parking, inbox.Committing, inbox.Committed,
	}).Draw(t, "dies at")
	sc.process.dies(crash, m.name)
	got, err := sc.process.Replay(sc.process.ctx, sc.system.letter(t, m))
	want, dies := sc.model.replayHere(m, sc.process.diedAt())
	if want == 0 && !dies {
		require.ErrorIs(t, err, inbox.ErrNoDeadLetter)
		sc.process.dies(0, "")
		return
	}
	sc.checkOutcome(t, want, got, err, dies)
}

// ReplayTwice replays a message in two processes concurrently. Either may win,
// but the state after Work is deterministic.
func (sc *scenario) ReplayTwice(t *rapid.T) {
	m := sc.drawKnown(t, func(m *modelled) bool { return m.letter == dlq.Open || m.letter == dlq.Replaying })
	id := sc.system.letter(t, m)
	for _, err := range sc.atOnce(func(p *process) error {
		_, err := p.Replay(p.ctx, id)
		return err
	}) {
		require.True(t, err == nil || errors.Is(err, inbox.ErrNoDeadLetter), err)
	}
	sc.model.replayHere(m, 0)
	sc.Work(t)
}

// DecideDuringWork races a replay with a discard or a second replay. Either may
// win, but only one decision takes effect.
func (sc *scenario) DecideDuringWork(t *rapid.T) {
	m := sc.drawKnown(t, func(m *modelled) bool { return m.letter == dlq.Open || m.letter == dlq.Replaying })
	id, store := sc.system.letter(t, m), inboxstore.New(sc.system.Schema)
	require.NoError(t, store.Replay(t.Context(), sc.system.Pool, id, "ann"))
	sc.model.replay(m)

	discards := rapid.Bool().Draw(t, "discards")
	var err error
	sc.process.work(t, func() {
		if discards {
			err = store.Discard(t.Context(), sc.system.Pool, id, "bob")
		} else {
			_, err = sc.other.Replay(sc.other.ctx, id)
		}
	})
	if err != nil {
		require.ErrorIs(t, err, inbox.ErrNoDeadLetter)
	}
	if discards && err == nil {
		require.True(t, sc.model.discard(m))
		m.behaviour = sc.system.behaviours[m.name].behaviour // attempts may have run before the discard
	}
	sc.model.work()
	if discards && err != nil {
		require.False(t, sc.model.discard(m), "Discard failed although the letter was open")
	}
}
