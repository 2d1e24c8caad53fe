package main_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

// MaxBlocked has stopped one aggregate type. The check names that type and the setting, until its events are discarded.
func TestCheck_StoppedAggregateType(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO outbox (id, aggregatetype, aggregateid, type, next_attempt_at)
		SELECT gen_random_uuid(), 'order', n, 'OrderPaid', now() + interval '1 h' FROM generate_series(1, 3) AS n`)
	require.NoError(t, err)
	relay, err := outbox.NewRelay(db.Pool, memory.NewQueue("events"), outbox.RelayConfig{Schema: db.Schema, MaxBlocked: 2, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	scenes.Run(t, relay.Run)
	var r result
	exitsWith := func(code int) func() bool {
		return func() bool {
			time.Sleep(200 * time.Millisecond) // the relay reports only every few seconds
			r = semel(t, db.URL, "check", "-schema", db.Schema)
			return r.code == code
		}
	}

	testkit.Await(t, "a failed check", exitsWith(2))
	require.Regexp(t, `stopped publishing new events of "?order`, unwrapped(r.stdout))
	require.Contains(t, r.stdout, "-max-blocked")

	_, err = db.Pool.Exec(t.Context(), `UPDATE outbox SET discarded_at = now()`)
	require.NoError(t, err)
	testkit.Await(t, "a passed check", exitsWith(0))
}
