package lines_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/lines"
	"github.com/semel-go/semel/inbox/internal/result"
)

// Held messages arrive all the time, and each reports a further wait. The line still gets its turn.
func TestLines_ArrivalsPostponeNoTurn(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		ls, b := lines.New(4, 16, nil), breaker.New("a", breaker.Config{})
		for range 10 {
			ls.Join(&result.Place{Line: "a", Breaker: b, RetryIn: time.Second})
			turns, _ := ls.Begin(16)
			require.Empty(t, turns)
			time.Sleep(100 * time.Millisecond)
		}

		turns, _ := ls.Begin(16)

		require.Equal(t, []lines.Turn{{Line: "a", Limit: 5}}, turns)
	})
}

// Many lines are due at once. They take turns, and leave half of the worker's room to other messages.
func TestLines_ShareTheWorker(t *testing.T) {
	t.Parallel()

	ls, names := lines.New(4, 4, nil), []string{"a", "b", "c", "d"}
	ls.Add(names...)
	var served []string
	for range 2 {
		turns, _ := ls.Begin(4)
		for i := range turns {
			turns[i].Found = lines.Found{Exists: true, Taken: turns[i].Limit}
		}
		ls.End(turns)
		require.Equal(t, time.Hour, ls.Wait(time.Hour))
		for _, turn := range turns {
			served = append(served, turn.Line)
			ls.Done(turn.Line)
		}
	}

	require.ElementsMatch(t, names, served)
}

// A message joins while a turn finds its line empty. Only the next turn may forget that line.
func TestLines_JoinDuringATurn(t *testing.T) {
	t.Parallel()

	ls := lines.New(4, 16, nil)
	ls.Add("a")
	turns, _ := ls.Begin(16)
	ls.Join(&result.Place{Line: "a", Breaker: breaker.New("a", breaker.Config{})})
	ls.End(turns)
	require.False(t, ls.IsEmpty())

	turns, _ = ls.Begin(16)
	ls.End(turns)
	require.True(t, ls.IsEmpty())
}

// A few messages are always refused, and due again before the last of them has run. They must not take every turn.
func TestLines_RefusalLetsOthersTry(t *testing.T) {
	t.Parallel()

	ls := lines.New(1, 16, nil)
	ls.Join(&result.Place{Line: "a", Breaker: breaker.New("a", breaker.Config{})})

	turns, _ := ls.Begin(16)

	require.Equal(t, lines.OldestUntried, turns[0].First)
}

// Another process has begun a line, whose provider may hang. One message tests it before the others follow.
func TestLines_FoundLineBeginsWithATrial(t *testing.T) {
	t.Parallel()

	ls := lines.New(4, 16, nil)
	ls.Add("a")
	turns, _ := ls.Begin(16)
	require.Equal(t, []lines.Turn{{Line: "a", Limit: 1, First: lines.OldestUntried, IsTrial: true}}, turns)
	turns[0].Found = lines.Found{Exists: true, Taken: 1}
	ls.End(turns)
	ls.Done("a")
	ls.Add("a")

	turns, _ = ls.Begin(16)

	require.Equal(t, []lines.Turn{{Line: "a", Limit: 5}}, turns)
}

func TestLines_MayHangAfterATimeout(t *testing.T) {
	t.Parallel()

	for cause, want := range map[error]bool{context.DeadlineExceeded: true, errors.New("connection refused"): false} {
		ls, b := lines.New(4, 16, nil), breaker.New("a", breaker.Config{Failures: 1})
		require.Error(t, b.Do(t.Context(), func(context.Context) error { return cause }))

		ls.Join(&result.Place{Line: "a", Breaker: b})

		require.Equal(t, want, ls.MayHang("a"), cause)
	}
}
