package systemtest_test

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/tracelog"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// Behind PgBouncer, each kind of writer wakes a relay that would sleep on. The handlers
// let the relay fall asleep after their write, so only their commit can wake it.
func TestRelayWakes(t *testing.T) {
	t.Parallel()
	services.Long(t)

	writers := map[string]func(*testing.T, *sleepingRelay){
		"Handler": func(t *testing.T, r *sleepingRelay) {
			r.process(t, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error { return r.writeAndRest(ctx, tx) })
		},
		"Batch": func(t *testing.T, r *sleepingRelay) {
			r.process(t, handler.Batch(func(ctx context.Context, tx pgx.Tx, _ []*handler.Message) error { return r.writeAndRest(ctx, tx) }))
		},
		"SQL": func(t *testing.T, r *sleepingRelay) {
			r.process(t, sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
				return errors.Join(outbox.NewWriter(r.schema).WriteSQL(ctx, tx, r.event), r.awaitRest(ctx))
			}))
		},
		"DeadLetter": func(t *testing.T, r *sleepingRelay) {
			require.NoError(t, r.awaitRest(t.Context()))
			r.process(t, func(context.Context, pgx.Tx, *handler.Message) error { return handler.Permanent(errRefused) })
		},
		"Request": func(t *testing.T, r *sleepingRelay) {
			keys, err := idempotency.New(r.pool, "api", idempotency.Config{Schema: r.schema, Scope: func(*http.Request) string { return "a" }})
			require.NoError(t, err)
			request, response := httptest.NewRequest(http.MethodPost, "/", nil), httptest.NewRecorder()
			request.Header.Set("Idempotency-Key", rand.Text())
			keys.Handler(func(w http.ResponseWriter, req *http.Request, tx pgx.Tx) error {
				w.WriteHeader(http.StatusOK)
				return r.writeAndRest(req.Context(), tx)
			}).ServeHTTP(response, request)
			require.Equal(t, http.StatusOK, response.Code)
		},
		"AfterTheHandler": func(t *testing.T, r *sleepingRelay) {
			var write func(pgx.Tx) error
			r.process(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
				write = func(tx pgx.Tx) error {
					return outbox.NewWriter(r.schema).Write(context.WithoutCancel(ctx), tx, r.event)
				}
				return nil
			})
			require.NoError(t, r.awaitRest(t.Context()))
			require.NoError(t, pgx.BeginFunc(t.Context(), r.pool, write))
		},
		"OwnTransaction": func(t *testing.T, r *sleepingRelay) {
			require.NoError(t, r.awaitRest(t.Context()))
			require.NoError(t, pgx.BeginFunc(t.Context(), r.pool, func(tx pgx.Tx) error {
				defer time.Sleep(200 * time.Millisecond) // The first polls find nothing.
				return outbox.NewWriter(r.schema).Write(t.Context(), tx, r.event)
			}))
		},
	}
	for name, write := range writers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			r := startSleepingRelay(t)
			write(t, r)

			select {
			case <-r.published:
			case <-time.After(4 * time.Second):
				require.Fail(t, "the relay sleeps on")
			}
		})
	}
}

// sleepingRelay is the publisher and the tracer of a relay whose delay doubles without a limit.
type sleepingRelay struct {
	pool      *pgxpool.Pool
	schema    string
	event     outbox.Event
	polled    atomic.Pointer[time.Time]
	published chan struct{}
}

func startSleepingRelay(t *testing.T) *sleepingRelay {
	t.Helper()
	db := pgtest.New(t)
	r := &sleepingRelay{schema: db.Schema, event: outbox.Event{AggregateType: "order", AggregateID: "1", Type: "Paid"}, published: make(chan struct{}, 2)}
	config, err := pgxpool.ParseConfig(db.PgBouncer(t) + "&default_query_exec_mode=exec&pool_max_conns=6")
	require.NoError(t, err)
	config.ConnConfig.Tracer = &tracelog.TraceLog{Logger: r, LogLevel: tracelog.LogLevelInfo}
	r.pool, err = pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(r.pool.Close)
	relay, err := outbox.NewRelay(r.pool, r, outbox.RelayConfig{Schema: r.schema, Poll: time.Hour, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- relay.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	return r
}

func (r *sleepingRelay) Publish(_ context.Context, msgs []*handler.Message) []error {
	r.published <- struct{}{} // A test has at most two events.
	return make([]error, len(msgs))
}

func (r *sleepingRelay) Log(_ context.Context, _ tracelog.LogLevel, _ string, data map[string]any) {
	if statement, _ := data["sql"].(string); strings.Contains(statement, "outbox_seq_seq") {
		r.polled.Store(new(time.Now()))
	}
}

// awaitRest returns 7 s into the relay's delay of 12.8 s.
func (r *sleepingRelay) awaitRest(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, testkit.Timeout)
	defer cancel()
	return testkit.Poll(ctx, "the relay's rest", func() bool {
		polled := r.polled.Load()
		return polled != nil && time.Since(*polled) > 7*time.Second
	})
}

func (r *sleepingRelay) writeAndRest(ctx context.Context, tx pgx.Tx) error {
	return errors.Join(outbox.NewWriter(r.schema).Write(ctx, tx, r.event), r.awaitRest(ctx))
}

func (r *sleepingRelay) process(t *testing.T, h handler.Func) {
	t.Helper()
	in, err := inbox.New(r.pool, consumer, h, inbox.Config{Schema: r.schema, MaxBatch: 2, Workers: 1, DeadLetterRoute: "dead", Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	_, err = in.ProcessBatch(t.Context(), []*handler.Message{{ID: "1"}, {ID: "2"}})
	require.NoError(t, err)
}
