package lines

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
)

// Held messages arrive all the time, and each reports a further wait. The line still gets its turn.
func TestSchedule_ArrivalsPostponeNoTurn(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s, b := newSchedule(4, 16, nil), breaker.New("a", breaker.Config{})
		for range 10 {
			s.Join(&result.Place{Line: "a", Breaker: b, RetryIn: time.Second})
			turns, _ := s.Begin(16)
			require.Empty(t, turns)
			time.Sleep(100 * time.Millisecond)
		}

		turns, _ := s.Begin(16)

		require.Equal(t, []stored.Turn{{Line: "a", Limit: 5}}, turns)
	})
}

// Many lines are due at once. They take turns, and leave half of the worker's room to other messages.
func TestSchedule_ShareTheWorker(t *testing.T) {
	t.Parallel()

	s, names := newSchedule(4, 4, nil), []string{"a", "b", "c", "d"}
	s.Add(names...)
	var served []string
	for range 2 {
		turns, _ := s.Begin(4)
		for i := range turns {
			turns[i].Found = stored.Found{Exists: true, Taken: turns[i].Limit}
		}
		s.End(turns)
		require.Equal(t, time.Hour, s.Wait(time.Hour))
		for _, turn := range turns {
			served = append(served, turn.Line)
			s.Done(turn.Line)
		}
	}

	require.ElementsMatch(t, names, served)
}

// A message joins while a turn finds its line empty. Only the next turn may forget that line.
func TestSchedule_JoinDuringATurn(t *testing.T) {
	t.Parallel()

	s := newSchedule(4, 16, nil)
	s.Add("a")
	turns, _ := s.Begin(16)
	s.Join(&result.Place{Line: "a", Breaker: breaker.New("a", breaker.Config{})})
	s.End(turns)
	require.False(t, s.IsEmpty())

	turns, _ = s.Begin(16)
	s.End(turns)
	require.True(t, s.IsEmpty())
}

// A few messages are always refused, and due again before the last of them has run. They must not take every turn.
func TestSchedule_RefusalLetsOthersTry(t *testing.T) {
	t.Parallel()

	s := newSchedule(1, 16, nil)
	s.Join(&result.Place{Line: "a", Breaker: breaker.New("a", breaker.Config{})})

	turns, _ := s.Begin(16)

	require.Equal(t, stored.OldestUntried, turns[0].First)
}

// Another process has begun a line, whose provider may hang. One message tests it before the others follow.
func TestSchedule_FoundLineBeginsWithATrial(t *testing.T) {
	t.Parallel()

	s := newSchedule(4, 16, nil)
	s.Add("a")
	turns, _ := s.Begin(16)
	require.Equal(t, []stored.Turn{{Line: "a", Limit: 1, First: stored.OldestUntried, IsTrial: true}}, turns)
	turns[0].Found = stored.Found{Exists: true, Taken: 1}
	s.End(turns)
	s.Done("a")
	s.Add("a")

	turns, _ = s.Begin(16)

	require.Equal(t, []stored.Turn{{Line: "a", Limit: 5}}, turns)
}

func TestSchedule_MayHangAfterATimeout(t *testing.T) {
	t.Parallel()

	for cause, want := range map[error]bool{context.DeadlineExceeded: true, errors.New("connection refused"): false} {
		s, b := newSchedule(4, 16, nil), breaker.New("a", breaker.Config{Failures: 1})
		require.Error(t, b.Do(t.Context(), func(context.Context) error { return cause }))

		s.Join(&result.Place{Line: "a", Breaker: b})

		require.Equal(t, want, s.MayHang("a"), cause)
	}
}
