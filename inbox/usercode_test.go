package inbox_test

import (
	"context"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A panic killed the worker, or its stack was lost. A call of
// runtime.Goexit, such as FailNow in a handler, ended the message's goroutine.
func TestFailure_PanicAndGoexit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	type custom struct{ code int }
	var nilError error
	tests := []struct {
		name string
		do   func()
		want string
	}{
		{name: "NilError", do: func() { panic(nilError) }, want: "panic called with nil argument"},
		{name: "Text", do: func() { panic("no stock") }, want: "handler panicked: no stock"},
		{name: "CustomType", do: func() { panic(custom{code: 7}) }, want: "{7}"},
		{name: "RuntimeError", do: func() { var m map[string]int; m["a"] = 1 }, want: "nil map"}, //nolint:staticcheck // the panic is intended
		{name: "Goexit", do: runtime.Goexit, want: "runtime.Goexit"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			attempts := 0
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				attempts++
				if err := effect(ctx, tx, msg); err != nil {
					return err
				}
				if msg.ID == "evt_1" {
					tt.do()
				}
				return nil
			}, inbox.Config{Workers: 1})

			outcome, err := in.Process(t.Context(), message("evt_1"))

			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			require.Equal(t, 3, attempts)
			require.Zero(t, b.Effects(t, "evt_1"))
			letters := b.Letters(t)
			require.Len(t, letters, 1)
			errorText := strings.Join(letters[0].Errors, "\n")
			require.Contains(t, errorText, tt.want)
			require.Contains(t, errorText, "usercode_test.go", "the stack is kept")

			outcome, err = in.Process(t.Context(), message("evt_2"))
			require.NoError(t, err)
			require.Equal(t, handler.Processed, outcome, "the worker is alive")
		})
	}
}

// A handler that ignores its deadline loses its connection. The attempt fails,
// its slot and claim are released, and Stats counts the goroutine.
func TestFailure_StuckHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	release := make(chan struct{})
	var calls atomic.Int32
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if calls.Add(1) == 1 {
			if err := effect(ctx, tx, msg); err != nil {
				return err
			}
			<-release // ignores ctx
			return effect(context.WithoutCancel(ctx), tx, msg)
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Workers: 1, HandlerTimeout: testkit.ShortTimeout, WatchdogGrace: 20 * time.Millisecond})

	outcome, err := in.Process(t.Context(), message("evt_1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome, "the second attempt")
	require.Equal(t, 1, in.Stats().Stuck)
	require.Len(t, b.Events.Kinds(inbox.Stuck), 1)

	close(release)
	require.Eventually(t, func() bool { return in.Stats().Stuck == 0 }, deadline, tick)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// An error whose methods panic crashed the process at every start. For example,
// `var err *declined; return err` returns a non-nil error whose methods
// dereference nil.
func TestFailure_ErrorThatCannotBeRead(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var typedNil *declined
	tests := []struct {
		name string
		h    handler.Func
		want string
	}{
		{name: "TypedNil", want: "*inbox_test.declined", h: func(context.Context, pgx.Tx, *handler.Message) error { return typedNil }},
		{name: "PanickedWithTypedNil", want: "*inbox.PanicError", h: func(context.Context, pgx.Tx, *handler.Message) error { panic(typedNil) }},
		{name: "IsPanicsOnOtherTypes", want: "methods panic", h: func(context.Context, pgx.Tx, *handler.Message) error { return handler.Permanent(panickyIs{}) }},
		{name: "WrapsItself", want: "wraps itself", h: func(context.Context, pgx.Tx, *handler.Message) error { return selfWrapping{} }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, tt.h, inbox.Config{QuickAttempts: 2})

			outcome, err := in.Process(t.Context(), message("evt_1"))

			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			letters := b.Letters(t)
			require.Len(t, letters, 1)
			require.Equal(t, 2, letters[0].Attempts)
			require.Contains(t, strings.Join(letters[0].Errors, "\n"), tt.want)
		})
	}
}

type declined struct{ cause error }

func (e *declined) Error() string { return e.cause.Error() }

func (e *declined) Unwrap() error { return e.cause }

type panickyIs struct{}

func (panickyIs) Error() string { return "picky" }

func (panickyIs) Is(target error) bool { return target.(panickyIs) == panickyIs{} }

type selfWrapping struct{}

func (selfWrapping) Error() string { return "circle" }

func (c selfWrapping) Unwrap() error { return c }
