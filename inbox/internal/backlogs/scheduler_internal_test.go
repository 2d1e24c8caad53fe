package backlogs

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/tables/stored"
)

// Held messages arrive all the time, and each reports a further wait. The backlog still gets its fetch.
func TestScheduler_ArrivalsPostponeNoFetch(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s, b := newScheduler(4, 16, nil), breaker.New("a", breaker.Config{})
		for range 10 {
			s.Join(&stored.Place{Backlog: "a", Breaker: b, RetryIn: time.Second})
			fetches, _ := s.BeginFetches(16)
			require.Empty(t, fetches)
			time.Sleep(100 * time.Millisecond)
		}

		fetches, _ := s.BeginFetches(16)

		require.Equal(t, []stored.Fetch{{Backlog: "a", Limit: 5}}, fetches)
	})
}

// Many backlogs are due at once. They take turns, and leave half of the worker's room to other messages.
func TestScheduler_ShareTheWorker(t *testing.T) {
	t.Parallel()

	s, names := newScheduler(4, 4, nil), []string{"a", "b", "c", "d"}
	s.Add(names...)
	var served []string
	for range 2 {
		fetches, _ := s.BeginFetches(4)
		for i := range fetches {
			fetches[i].Result = stored.BacklogState{Exists: true, Taken: fetches[i].Limit}
		}
		s.EndFetches(fetches)
		require.Equal(t, time.Hour, s.NextFetchIn(time.Hour))
		for _, fetch := range fetches {
			served = append(served, fetch.Backlog)
			s.Release(fetch.Backlog)
		}
	}

	require.ElementsMatch(t, names, served)
}

// A message joins while a fetch finds its backlog empty. Only the next fetch may forget that backlog.
func TestScheduler_JoinDuringAFetch(t *testing.T) {
	t.Parallel()

	s := newScheduler(4, 16, nil)
	s.Add("a")
	fetches, _ := s.BeginFetches(16)
	s.Join(&stored.Place{Backlog: "a", Breaker: breaker.New("a", breaker.Config{})})
	s.EndFetches(fetches)
	require.False(t, s.IsEmpty())

	fetches, _ = s.BeginFetches(16)
	s.EndFetches(fetches)
	require.True(t, s.IsEmpty())
}

// A few messages are always refused, and due again before the last of them has run. They must not take every fetch.
func TestScheduler_RefusalLetsOthersTry(t *testing.T) {
	t.Parallel()

	s := newScheduler(1, 16, nil)
	s.Join(&stored.Place{Backlog: "a", Breaker: breaker.New("a", breaker.Config{})})

	fetches, _ := s.BeginFetches(16)

	require.Equal(t, stored.PreferOldestUntried, fetches[0].Prefer)
}

// Another process has begun a backlog, whose provider may hang. One message tests it before the others follow.
func TestScheduler_FoundBacklogBeginsWithATrial(t *testing.T) {
	t.Parallel()

	s := newScheduler(4, 16, nil)
	s.Add("a")
	fetches, _ := s.BeginFetches(16)
	require.Equal(t, []stored.Fetch{{Backlog: "a", Limit: 1, Prefer: stored.PreferOldestUntried, IsTrial: true}}, fetches)
	fetches[0].Result = stored.BacklogState{Exists: true, Taken: 1}
	s.EndFetches(fetches)
	s.Release("a")
	s.Add("a")

	fetches, _ = s.BeginFetches(16)

	require.Equal(t, []stored.Fetch{{Backlog: "a", Limit: 5}}, fetches)
}

func TestScheduler_MayHangAfterATimeout(t *testing.T) {
	t.Parallel()

	for cause, want := range map[error]bool{context.DeadlineExceeded: true, errors.New("connection refused"): false} {
		s, b := newScheduler(4, 16, nil), breaker.New("a", breaker.Config{Failures: 1})
		require.Error(t, b.Do(t.Context(), func(context.Context) error { return cause }))

		s.Join(&stored.Place{Backlog: "a", Breaker: b})

		require.Equal(t, want, s.MayHang("a"), cause)
	}
}
