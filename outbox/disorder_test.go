package outbox_test

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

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
