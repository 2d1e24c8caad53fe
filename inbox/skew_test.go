package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// timestampTracer finds statements with a timestamp argument. Retries must send
// only durations, which do not depend on the host's clock.
type timestampTracer struct {
	mu         sync.Mutex // guards the fields below
	found      []string
	statements int
}

func (n *timestampTracer) see(sql string, args []any) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.statements++
	for _, arg := range args {
		switch arg := arg.(type) {
		case time.Time:
			n.found = append(n.found, sql)
		case pgtype.Timestamptz:
			if arg.Valid {
				n.found = append(n.found, sql)
			}
		}
	}
}

func (n *timestampTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	n.see(data.SQL, data.Args)
	return ctx
}

func (n *timestampTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func (n *timestampTracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return ctx
}

func (n *timestampTracer) TraceBatchQuery(_ context.Context, _ *pgx.Conn, data pgx.TraceBatchQueryData) {
	n.see(data.SQL, data.Args)
}

func (n *timestampTracer) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}

// The workers' clocks are an hour ahead of or behind the database's. Workers
// send only durations, so retry delays and leases still end on time.
func TestWork_ClockSkew(t *testing.T) {
	t.Parallel()

	for _, skew := range []string{"1 hour", "-1 hour"} {
		t.Run(skew, func(t *testing.T) {
			t.Parallel()

			const n, dead = 20, `'00000000-0000-7000-8000-000000000001'`
			b := setup(t)
			b.exec(t, `CREATE FUNCTION clock_timestamp() RETURNS timestamptz LANGUAGE sql VOLATILE
				AS $$ SELECT pg_catalog.clock_timestamp() + interval '`+skew+`' $$`)
			b.exec(t, `CREATE FUNCTION now() RETURNS timestamptz LANGUAGE sql STABLE
				AS $$ SELECT pg_catalog.now() + interval '`+skew+`' $$`)
			sent := &timestampTracer{}
			config, err := pgxpool.ParseConfig(b.URL)
			require.NoError(t, err)
			config.ConnConfig.RuntimeParams["search_path"] = b.Schema + ", pg_catalog" // shadows the built-in clock functions
			config.ConnConfig.Tracer = sent
			config.MaxConns = 6
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			var off time.Duration
			require.NoError(t, pool.QueryRow(t.Context(), `SELECT clock_timestamp() - pg_catalog.clock_timestamp()`).Scan(&off))
			require.InDelta(t, time.Hour, off.Abs(), float64(time.Minute), "the database's clock is skewed")

			var fixed atomic.Bool
			h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				switch {
				case msg.ID == "later" && !fixed.Load():
					return handler.RetryAfter(30*time.Minute, errors.New("not now"))
				case msg.ID == "twice" && !fixed.Load():
					fixed.Store(true)
					return errors.New("not yet")
				}
				return effect(ctx, tx, msg)
			}
			cfg := inbox.Config{QuickAttempts: 1, Retry: retries, Lease: 2 * time.Second}
			in := b.inboxOn(t, pool, "shipping", h, cfg)
			for i := range n {
				_, err := in.Store(t.Context(), keyed(fmt.Sprint("evt_", i), fmt.Sprint(i%3)))
				require.NoError(t, err)
			}
			// A crashed worker holds one message. Its lease expires in a second by the
			// database's clock.
			_, err = pool.Exec(t.Context(), `UPDATE inbox_messages SET lease_owner = `+dead+`, ready_at = clock_timestamp() + interval '1 s' WHERE message_text = 'evt_7'`)
			require.NoError(t, err)
			outcome, err := in.Process(t.Context(), message("later"))
			require.NoError(t, err)
			require.Equal(t, handler.Stored, outcome)
			works(t, in)
			works(t, b.inboxOn(t, pool, "shipping", h, cfg))
			_, err = in.Process(t.Context(), message("twice"))
			require.NoError(t, err)

			require.Eventually(t, func() bool { return b.inboxRows(t) == 1 }, deadline, tick, "only the delayed message remains")
			require.Equal(t, n+1, b.count(t, `SELECT count(*) FROM effects`))
			require.Zero(t, b.effects(t, "later"))
			var until, failing time.Duration // by the database's clock
			require.NoError(t, pool.QueryRow(t.Context(), `SELECT ready_at - clock_timestamp(), clock_timestamp() - first_failed_at FROM inbox_messages`).Scan(&until, &failing))
			require.InDelta(t, 30*time.Minute, until, float64(time.Minute))
			require.InDelta(t, 0, failing, float64(time.Minute))

			sent.mu.Lock()
			defer sent.mu.Unlock()
			require.Empty(t, sent.found)
			require.Greater(t, sent.statements, 100)
		})
	}
}
