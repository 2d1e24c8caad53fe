package inbox_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// An error whose methods panic crashed the process at every start. For example,
// `var err *declined; return err` returns a non-nil error whose methods
// dereference nil.
func TestFailure_ErrorThatCannotBeRead(t *testing.T) {
	t.Parallel()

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
			in := b.inbox(t, tt.h, inbox.Config{QuickAttempts: 2})

			outcome, err := in.Process(t.Context(), message("evt_1"))

			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			letters := b.letters(t)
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

func (panickyIs) Error() string        { return "picky" }
func (panickyIs) Is(target error) bool { return target.(panickyIs) == panickyIs{} } //nolint:forcetypeassert // the panic is intended

type selfWrapping struct{}

func (selfWrapping) Error() string   { return "circle" }
func (c selfWrapping) Unwrap() error { return c }
