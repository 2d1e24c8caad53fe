package outbox_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/outbox"
)

// A DBA gave the sequence a cache while the relay ran. Events lost their order without a word.
func TestRelay_LogsACachedSequence(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &testkit.Log{}
	setCache := func(n string) {
		_, err := b.Pool.Exec(t.Context(), `ALTER SEQUENCE outbox_seq_seq CACHE `+n)
		require.NoError(t, err)
	}
	b.relay(t, &recorder{}, outbox.RelayConfig{Logger: log.Logger(slog.LevelError)})
	b.write(t, order("1", 1))
	b.awaitPublished(t, 1)
	require.False(t, log.Has("lose their order"))

	setCache("20")
	defer setCache("1")
	b.write(t, order("1", 2))

	testkit.Await(t, "the repair", func() bool { return log.Has("lose their order", "CACHE 1") })
	b.awaitPublished(t, 2)
}

// careless claims to keep the order, but refuses only the first version of each aggregate.
type careless struct{}

func (careless) KeepsOrder() bool { return true }

func (careless) Publish(_ context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	for i, msg := range msgs {
		if msg.Version == 1 {
			errs[i] = handler.Permanent(errors.New("too large"))
		}
	}
	return errs
}

func TestRelay_LogsAConfirmationBehindAFailure(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &testkit.Log{}
	b.write(t, order("1", 1), order("2", 3), order("1", 2))

	b.relay(t, careless{}, outbox.RelayConfig{Logger: log.Logger(slog.LevelError)})

	b.awaitPublished(t, 2)
	require.True(t, log.Has("although an earlier event of its aggregate failed", " event_id="+query[string](t, b, `SELECT id::text FROM semel.outbox WHERE version = 2`)))
}
