package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Case B2: long retries can block an ordered key for hours. After 5 minutes a warning
// and Stats name the key, also in a consumer that started later.
func TestBlockedKeys(t *testing.T) {
	t.Parallel()
	for _, ordering := range []inbox.Ordering{inbox.PerKey, inbox.Strict, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &lines{}
			h := func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
				switch msg.ID {
				case "healthy":
					return nil
				case "dead":
					return handler.Permanent(errors.New("invalid"))
				}
				return handler.RetryAfter(time.Hour, errors.New("unavailable"))
			}
			earlier := b.inbox(t, h, inbox.Config{Ordering: inbox.Strict})
			process := func(id, key string) {
				_, err := earlier.Process(t.Context(), keyed(id, key))
				require.NoError(t, err)
			}
			process("first", "retrying")
			process("second", "retrying")
			process("dead", "parked")
			process("keyless", "")
			_, err := earlier.Store(t.Context(), keyed("healthy", "backlog"))
			require.NoError(t, err)
			b.age(t, time.Minute)
			process("recent", "recent")
			b.age(t, 4*time.Minute)

			in := b.inbox(t, h, inbox.Config{Ordering: ordering, Logger: slog.New(slog.NewTextHandler(log, nil))})
			works(t, in)
			require.Eventually(t, func() bool { return in.Stats().Processed == 1 }, deadline, tick)

			if ordering == inbox.PerKey {
				require.Zero(t, in.Stats().Blocked)
				return
			}
			require.Eventually(t, func() bool { return in.Stats().Blocked == 2 }, deadline, tick)
			keys := in.Stats().BlockedKeys
			require.Equal(t, []string{"retrying", "parked"}, []string{keys[0].Key, keys[1].Key})
			require.Equal(t, b.letters(t)[0].ID, keys[1].DeadLetterID)
			require.True(t, log.has(`level=WARN msg="key is blocked" consumer=shipping key=retrying blocked_for=5m`))
			require.Equal(t, 2, log.count("key is blocked"))
		})
	}
}
