package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/errchain"
	"github.com/semel-go/semel/internal/testkit"
)

// A handler returns a huge error, or panics with a huge value. A log line has no more of it than a dead letter.
func TestFailure_HugeErrorInTheLog(t *testing.T) {
	t.Parallel()

	huge := "declined " + strings.Repeat("x", 1<<20)
	for name, h := range map[string]handler.Func{
		"Error": func(context.Context, pgx.Tx, *handler.Message) error { return errors.New(huge) },
		"Panic": func(context.Context, pgx.Tx, *handler.Message) error { panic(huge) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			var log testkit.Log
			in := setup(t).Inbox(t, h, inbox.Config{Logger: log.Logger(slog.LevelDebug)})

			requireProcessedAs(t, in, message("evt_1"), handler.Dead)

			require.GreaterOrEqual(t, len(log.Lines("declined x")), 3)
			for _, line := range log.Lines() {
				require.Less(t, len(line), errchain.MaxErrorBytes+1000)
			}
		})
	}
}

// A handler rejects a file for good, with one error for each of its lines. The message is not retried, and its
// dead letter has the reason, however many errors there are and however they are joined.
func TestFailure_PermanentAroundManyErrors(t *testing.T) {
	t.Parallel()

	errLine := errors.New("bad amount")
	var oneByOne error
	for range 10_001 {
		oneByOne = errors.Join(oneByOne, errLine)
	}
	for name, cause := range map[string]error{
		"Joined":   errors.Join(slices.Repeat([]error{errLine}, 10_000)...),
		"TooMany":  errors.Join(slices.Repeat([]error{errLine}, 1_000_001)...),
		"OneByOne": oneByOne,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return handler.Permanent(cause) }, inbox.Config{})

			requireProcessedAs(t, in, message("evt_1"), handler.Dead)

			letter := b.Letters(t)[0]
			require.Equal(t, dlq.Permanent, letter.Reason)
			require.Equal(t, 1, letter.Attempts)
			require.Contains(t, letter.Errors[0], "bad amount")
		})
	}
}
