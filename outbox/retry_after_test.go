package outbox_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A Retry-After of zero does not shorten the backoff. A value beyond MaxAge is
// capped, which leaves time for more attempts.
func TestRelay_RetryAfter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, asked := range map[string]time.Duration{"AtOnce": 0, "InAYear": 365 * 24 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			p := &recorder{answer: func(context.Context, *handler.Message) error { return handler.RetryAfter(asked, errNo) }}
			b.write(t, order("1", 1))
			cfg := quick()
			cfg.RetryDelay, cfg.RetryMaxDelay, cfg.MaxAge = time.Hour, time.Hour, 24*time.Hour
			b.relay(t, p, cfg)
			testkit.Await(t, "a recorded failure", func() bool { return query[int](t, b, `SELECT attempts::int FROM semel.outbox`) == 1 })
			require.True(t, query[bool](t, b, `SELECT quarantined_at IS NULL AND next_attempt_at < clock_timestamp() + interval '6 hours 1 minute' FROM semel.outbox`))
			least := 100 * time.Millisecond // the backoff is random between zero and an hour
			if asked > 0 {
				least = 5 * time.Hour
			}
			require.True(t, query[bool](t, b, `SELECT next_attempt_at > clock_timestamp() + $1::interval FROM semel.outbox`, least))
		})
	}
}
