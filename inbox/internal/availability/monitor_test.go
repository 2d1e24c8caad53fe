package availability_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/lanes"
)

// A dependency is unavailable for ten minutes. The source pauses and
// only single trials start. All messages continue after recovery (watermill
// CircuitBreaker; gobreaker#30).
func TestMonitor_TenMinutes(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		const n = 10_000
		b := breaker.New("invoices", breaker.Config{})
		w := setup([]*breaker.Breaker{b}, 8)
		w.down[b] = true
		w.Add(t.Context(), w.source)
		w.enter(named(0, n)...)
		synctest.Wait()
		require.True(t, w.isPaused())
		require.Equal(t, []string{"invoices"}, w.unavailable())
		calls, _ := w.counts()
		require.LessOrEqual(t, calls, 8+3, "calls in progress when the breaker opened")

		time.Sleep(10 * time.Minute)
		calls, handled := w.counts()
		require.Zero(t, handled)
		require.Less(t, calls, 60, "trials are 2 to 30 s apart")
		require.Greater(t, calls, 20, "trials continue throughout")
		require.True(t, w.isPaused())
		require.Equal(t, 1, w.pausesSoFar(), "waiting messages were available for trials")
		tried := map[string]bool{}
		for _, id := range w.tried(8) {
			tried[id] = true
		}
		require.Greater(t, len(tried), 15, "trials use different messages")

		w.set(func() { w.down[b] = false })
		time.Sleep(time.Minute)
		synctest.Wait()
		w.requireOnce(t, n)
		w.Remove(w.source)
	})
}

// If the only waiting message makes the dependency fail, the source resumes to deliver others.
func TestMonitor_PoisonTrial(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := breaker.New("invoices", breaker.Config{})
		w := setup([]*breaker.Breaker{b}, 2)
		w.poison = "poison"
		w.Add(t.Context(), w.source)
		w.enter("poison")
		for b.State() == breaker.Closed {
			time.Sleep(time.Millisecond)
		}
		synctest.Wait()
		require.True(t, w.isPaused())
		w.set(func() { w.backlog = named(0, 50) })

		time.Sleep(10 * time.Second)
		synctest.Wait()
		_, handled := w.counts()
		require.Equal(t, 50, handled, "tried by %v", w.tried(0))
		w.set(func() { w.poison = "" })
		time.Sleep(time.Minute)
		synctest.Wait()
		w.requireOnce(t, 51)
		w.Remove(w.source)
	})
}

// Messages that make no call pass an unavailable gate one by one, without delays.
func TestMonitor_MessagesWithoutCalls(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := breaker.New("invoices", breaker.Config{})
		w := setup([]*breaker.Breaker{b}, 8)
		w.needs = func(string) []*breaker.Breaker { return nil }
		open(b)
		w.Add(t.Context(), w.source)
		w.enter(named(0, 500)...)
		w.set(func() { w.backlog = named(500, 500) })
		time.Sleep(time.Second)
		_, handled := w.counts()
		require.Zero(t, handled, "no trial is due yet")

		time.Sleep(4 * time.Second)
		synctest.Wait()
		_, handled = w.counts()
		require.Equal(t, 1000, handled)
		require.Equal(t, breaker.Open, b.State())
		require.False(t, w.isPaused(), "the source resumes to deliver a trial message")
		w.Remove(w.source)
		w.requireOnce(t, 1000)
	})
}

// If no message waits when a gate fails, the source resumes until one arrives for the trial.
func TestMonitor_NoWaitingMessage(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := breaker.New("invoices", breaker.Config{})
		w := setup([]*breaker.Breaker{b}, 8)
		w.Add(t.Context(), w.source)
		synctest.Wait()
		open(b)
		synctest.Wait()
		require.True(t, w.isPaused())

		time.Sleep(time.Minute)
		require.False(t, w.isPaused())
		w.set(func() { w.down[b] = true })
		w.enter(named(0, 1)...)
		synctest.Wait()
		calls, _ := w.counts()
		require.Equal(t, 1, calls)
		require.True(t, w.isPaused(), "the trial failed")

		w.set(func() { w.down[b] = false })
		time.Sleep(time.Minute)
		w.requireOnce(t, 1)
		w.Remove(w.source)
	})
}

// If a trial hangs, the breaker times it out and another message makes a trial.
func TestMonitor_TrialHangs(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := breaker.New("invoices", breaker.Config{TrialTimeout: 20 * time.Second})
		w := setup([]*breaker.Breaker{b}, 8)
		open(b)
		w.hang = make(chan struct{})
		w.Add(t.Context(), w.source)
		w.enter(named(0, 100)...)
		time.Sleep(10 * time.Second)
		calls, _ := w.counts()
		require.Equal(t, 1, calls)

		time.Sleep(50 * time.Second)
		calls, _ = w.counts()
		require.Greater(t, calls, 1, "another trial started")
		require.Less(t, calls, 5)
		w.set(func() {
			close(w.hang)
			w.hang = nil
		})
		time.Sleep(time.Minute)
		synctest.Wait()
		w.requireOnce(t, 100)
		w.Remove(w.source)
	})
}

// The trial of one gate meets the other. Messages continue when both are available.
func TestMonitor_TwoGates(t *testing.T) {
	t.Parallel()

	for _, reversed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			first, second := breaker.New("invoices", breaker.Config{}), breaker.New("labels", breaker.Config{})
			gates := []*breaker.Breaker{first, second}
			w := setup(gates, 8)
			if reversed {
				w.needs = func(string) []*breaker.Breaker { return []*breaker.Breaker{second, first} }
			}
			open(first)
			open(second)
			w.down[first], w.down[second] = true, true
			w.Add(t.Context(), w.source)
			w.enter(named(0, 100)...)
			time.Sleep(3 * time.Minute)
			require.True(t, w.isPaused())
			w.set(func() { w.down[first] = false })
			time.Sleep(3 * time.Minute)
			_, handled := w.counts()
			require.Zero(t, handled)
			require.Contains(t, w.unavailable(), "labels")
			calls, _ := w.counts()
			require.Less(t, calls, 100)

			w.set(func() { w.down[second] = false })
			time.Sleep(2 * time.Minute)
			synctest.Wait()
			w.requireOnce(t, 100)
			require.Empty(t, w.unavailable())
			w.Remove(w.source)
		})
	}
}

// A dependency that is not a gate blocks only the messages that called it. They
// make one trial at a time.
func TestMonitor_NoGate(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := breaker.New("labels", breaker.Config{})
		w := setup(nil, 8)
		w.needs = func(id string) []*breaker.Breaker {
			if id[len(id)-1] == '0' {
				return []*breaker.Breaker{b}
			}
			return nil
		}
		w.down[b] = true
		w.Add(t.Context(), w.source)
		w.enter(named(0, 1000)...)
		time.Sleep(10 * time.Minute)
		calls, handled := w.counts()
		require.Equal(t, 900, handled)
		require.Less(t, calls, 60)
		require.Zero(t, w.pausesSoFar())
		running, waiting := w.dispatcher.Counts()
		require.Zero(t, running)
		require.Equal(t, 100, waiting)

		w.set(func() { w.down[b] = false })
		time.Sleep(time.Minute)
		synctest.Wait()
		w.requireOnce(t, 1000)
		require.Empty(t, w.unavailable())
		w.Remove(w.source)
	})
}

// While a gate is unavailable, no message tests another dependency.
func TestMonitor_GateAndAnother(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		gate, other := breaker.New("invoices", breaker.Config{}), breaker.New("labels", breaker.Config{})
		w := setup([]*breaker.Breaker{gate}, 8)
		w.needs = func(string) []*breaker.Breaker { return []*breaker.Breaker{other} }
		w.down[other] = true
		w.Add(t.Context(), w.source)
		w.enter(named(0, 20)...)
		time.Sleep(time.Second)
		open(gate)
		gate.HoldUntil(time.Now().Add(5 * time.Minute))
		synctest.Wait()
		before, _ := w.counts()
		w.set(func() { w.down[other] = false })
		time.Sleep(4 * time.Minute)
		after, handled := w.counts()
		require.Equal(t, before, after)
		require.Zero(t, handled)

		time.Sleep(10 * time.Minute) // the messages start as trials of the gate, but do not call it
		synctest.Wait()
		w.Remove(w.source)
		w.requireOnce(t, 20)
	})
}

// Sources share the trials. When one source drains, the other continues.
func TestMonitor_TwoRuns(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		b := breaker.New("invoices", breaker.Config{})
		w := setup([]*breaker.Breaker{b}, 8)
		w.down[b] = true
		open(b)
		drain := make(chan struct{})
		other, intake := w.newSource(drain)
		w.Add(t.Context(), w.source)
		w.Add(t.Context(), other)
		for _, id := range named(0, 100) {
			w.enter(id)
			w.dispatcher.Enter(&lanes.Entry{Value: "other " + id, Intake: intake})
		}
		time.Sleep(2*time.Second + 10*time.Millisecond)
		calls, _ := w.counts()
		require.Equal(t, 1, calls, "one trial for both")
		time.Sleep(5 * time.Minute)
		of := map[bool]int{}
		for _, id := range w.tried(0) {
			of[id[0] == 'o']++
		}
		require.NotZero(t, of[true])
		require.NotZero(t, of[false])

		close(drain)
		w.dispatcher.Halt(intake)
		w.dispatcher.Freeze(intake)
		synctest.Wait()
		w.Remove(other)
		w.set(func() { w.down[b] = false })
		time.Sleep(2 * time.Minute)
		synctest.Wait()
		w.requireOnce(t, 100)
		w.Remove(w.source)
	})
}
