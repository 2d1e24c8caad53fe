package inboxmodel_test

import (
	"sync"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// Work handles the ready messages.
func (sc *scenario) Work(t *rapid.T) {
	sc.model.work()
	sc.process.work(t, func() {})
}

// WorkAndDie runs a worker that crashes on one message, up to modelDeaths
// times.
func (sc *scenario) WorkAndDie(t *rapid.T) {
	m := sc.drawKnown(t, func(m *modelled) bool { return m.place != "" && m.place != parked })
	point := rapid.SampledFrom([]inbox.EventKind{
		inbox.Taken, inbox.Claimed, inbox.Handled, inbox.Leaving, inbox.Parking, inbox.Committing, inbox.Committed,
	}).Draw(t, "dies at")
	died := true
	for n := rapid.IntRange(1, modelDeaths).Draw(t, "times"); n > 0 && died; n-- {
		died = sc.workAndDie(t, m, point)
	}
}

func (sc *scenario) workAndDie(t *rapid.T, m *modelled, point inbox.EventKind) (died bool) {
	with := m.name
	if point == inbox.Taken {
		with = ""
	}
	sc.process.dies(point, with)
	sc.process.work(t, func() {})
	if !sc.process.died() {
		sc.process.dies(0, "")
		sc.model.work()
		return false
	}
	rows, deaths := len(sc.model.rows), m.deaths
	if m.suspect && point == inbox.Claimed {
		deaths++
	}
	sc.Restart(t)
	left := sc.system.snapshot(t, sc.model)
	sc.model.catchUp(left, sc.system.behaviours)
	require.Equal(t, sc.model.snapshot().String(), left.String())
	require.Equal(t, point == inbox.Committed, m.place == "" || m.place == parked, "the message is settled only if the crash followed the commit")
	switch point {
	case inbox.Claimed:
		require.Equal(t, deaths, m.deaths, "crashes in the journal")
	case inbox.Taken:
		require.Len(t, sc.model.rows, rows, "nothing was handled")
	}
	return true
}

// DeliverTwice delivers two copies of a message concurrently.
func (sc *scenario) DeliverTwice(t *rapid.T) {
	m := sc.drawNew(t)
	for _, err := range sc.atOnce(func(p *process) error {
		_, err := p.Process(p.ctx, m.message(false))
		return err
	}) {
		require.NoError(t, err)
	}
	sc.model.deliver(m, false, 0)
	sc.Work(t)
}

func (sc *scenario) atOnce(f func(*process) error) (errs [2]error) {
	var both sync.WaitGroup
	for i, p := range []*process{sc.process, sc.other} {
		both.Go(func() { errs[i] = f(p) })
	}
	both.Wait()
	return errs
}

// DeliverDuringWork delivers messages of one key while a worker runs in either
// process. They may or may not be stored, but the order of their effects is
// deterministic.
func (sc *scenario) DeliverDuringWork(t *rapid.T) {
	first := sc.drawNew(t)
	messages := []*modelled{first}
	for range 3 {
		messages = append(messages, sc.drawWithKey(t, first.key))
	}
	worker := sc.process
	if rapid.IntRange(0, 3).Draw(t, "elsewhere") == 3 { // slow, because the other process must poll
		worker = sc.other
	}
	worker.work(t, func() {
		for _, m := range messages {
			_, err := sc.process.Process(sc.process.ctx, m.message(false))
			require.NoError(t, err)
		}
	})
	for _, m := range messages {
		sc.model.deliver(m, false, 0)
	}
	sc.model.work()
}

// Restart replaces the process.
func (sc *scenario) Restart(t *rapid.T) {
	sc.process.stop(t)
	sc.process = sc.system.start(t)
}

// Forget purges the records of handled messages.
func (sc *scenario) Forget(t *rapid.T) {
	for _, m := range sc.model.forget() {
		sc.forgotten[m] = true
	}
	sc.system.do(t, `UPDATE processed_messages SET processed_at = clock_timestamp() - interval '30 days'`)
	_, err := dedup.NewStore(sc.system.Schema).Purge(t.Context(), sc.system.Pool, dedup.MinRetention, dedup.PurgeConfig{Consumer: modelConsumer})
	require.NoError(t, err)
}

// ForgetLetters purges resolved and discarded dead letters.
func (sc *scenario) ForgetLetters(t *rapid.T) {
	sc.model.forgetLetters()
	sc.system.do(t, `UPDATE dead_letters SET resolved_at = clock_timestamp() - interval '30 days' WHERE resolved_at IS NOT NULL`)
	store := dlqstore.New(sc.system.Schema)
	_, err := store.Purge(t.Context(), sc.system.Pool, dlqstore.PurgeConfig{Consumer: modelConsumer, MaxAge: dedup.MinRetention})
	require.NoError(t, err)
}
