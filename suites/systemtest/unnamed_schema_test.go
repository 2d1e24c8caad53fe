package systemtest_test

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/pgxtx"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// schemaPart writes one row into a table of the schema that it is given.
type schemaPart struct {
	table, remedy string
	handler       func(schemaName string) handler.Func
}

func schemaParts(t *testing.T, pool *pgxpool.Pool) map[string]schemaPart {
	t.Helper()
	event := outbox.Event{AggregateType: "order", AggregateID: "1", Type: "Paid"}
	const writer = "outbox.NewWriter(schema.Default)"
	return map[string]schemaPart{
		"Event": {"outbox", writer, func(s string) handler.Func {
			return func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
				return outbox.NewWriter(s).Write(ctx, tx, event)
			}
		}},
		"EventWithAnIgnoredError": {"outbox", writer, func(s string) handler.Func {
			return func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
				_ = outbox.NewWriter(s).Write(ctx, tx, event)
				return nil
			}
		}},
		"QueuedEvent": {"outbox", writer, func(s string) handler.Func {
			return handler.Queued(func(ctx context.Context, b *pgx.Batch, _ *handler.Message) error {
				return outbox.NewWriter(s).Queue(ctx, b, event)
			})
		}},
		"EventOfABatchFunc": {"outbox", writer, func(s string) handler.Func {
			return handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
				for range msgs {
					if err := outbox.NewWriter(s).Write(ctx, tx, event); err != nil {
						return err
					}
				}
				return nil
			})
		}},
		"EventInATransactionOfItsOwn": {"outbox", writer, func(s string) handler.Func {
			return func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
				return pgxtx.Run(pgxtx.Without(ctx, pool), pool, pgx.TxOptions{}, func(ctx context.Context, tx pgx.Tx) error {
					return outbox.NewWriter(s).Write(ctx, tx, event)
				})
			}
		}},
		"Timer": {"timers", "inbox.NewTimers(schema.Default", func(s string) handler.Func {
			return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				return inbox.NewTimers(s, "expiry").Set(ctx, tx, inbox.Timer{ID: msg.ID, After: time.Hour})
			}
		}},
		"Call": {"calls", "calls.Config{Schema: schema.Default}", func(s string) handler.Func {
			ledger, err := calls.New(pool, calls.Config{Schema: s, Logger: slog.New(slog.DiscardHandler)})
			require.NoError(t, err)
			charge := func(context.Context, string, anyCharge) ([]byte, error) { return nil, nil }
			return handler.Prepared(calls.Step(ledger, "charge", charge, calls.Options{KeyTTL: calls.NoKeys}),
				func(context.Context, pgx.Tx, anyCharge, []byte, *handler.Message) error { return nil })
		}},
		"VersionGuard": {"key_versions", "dedup.NewStore(schema.Default)", func(s string) handler.Func {
			guard := dedup.NewStore(s).VersionGuard(dedup.GuardConfig{Kind: "order"})
			return guard(func(context.Context, pgx.Tx, *handler.Message) error { return nil })
		}},
		"Claim": {"processed_messages WHERE message_text LIKE 'line%'", "dedup.NewStore(schema.Default)", func(s string) handler.Func {
			return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				_, err := dedup.NewStore(s).Claim(ctx, tx, "lines", "line of "+msg.ID)
				return err
			}
		}},
	}
}

type anyCharge struct{}

func (anyCharge) Validate() error { return nil }

// A consumer has the schema "billing", and the default schema is another service's. A part that names
// no schema writes nothing there, alone or in a batch, and its message fails. Naming either schema works.
func TestUnnamedSchema_RefusedInAnotherSchema(t *testing.T) {
	t.Parallel()

	pool := billingBesideTheDefault(t)
	for name, part := range schemaParts(t, pool) {
		// process handles two messages, and returns the rows that they add to the default schema and to billing.
		process := func(ofConsumer, ofPart string, maxBatch int) (added [2]int) {
			in, err := inbox.New(pool, name, part.handler(ofPart), inbox.Config{
				Schema: ofConsumer, MaxBatch: maxBatch, QuickAttempts: 1, Retry: inbox.Retry{Attempts: 1}, Logger: slog.New(slog.DiscardHandler),
			})
			require.NoError(t, err)
			before := rowsOfBoth(t, pool, part.table)
			_, err = in.ProcessBatch(t.Context(), []*handler.Message{versionedCharge(), versionedCharge()})
			require.NoError(t, err, name)
			after := rowsOfBoth(t, pool, part.table)
			return [2]int{after[0] - before[0], after[1] - before[1]}
		}

		for _, maxBatch := range []int{1, 10} {
			require.Equal(t, [2]int{0, 0}, process("billing", "", maxBatch), name)
			require.Equal(t, [2]int{2, 0}, process("billing", schema.Default, maxBatch), name)
			require.Equal(t, [2]int{0, 2}, process("billing", "billing", maxBatch), name)
			require.Equal(t, [2]int{2, 0}, process("", "", maxBatch), name)
		}
		letters, err := dlq.NewStore("billing").List(t.Context(), pool, dlq.Filter{Consumer: name})
		require.NoError(t, err)
		require.Len(t, letters, 4, name)
		for _, letter := range letters {
			require.Contains(t, letter.Errors[0], part.remedy)
		}
	}
}

// An API has the schema "billing", and its handler writes and cancels without naming a schema.
// It ignores both errors, but the request fails.
func TestUnnamedSchema_RefusedInAnAPI(t *testing.T) {
	t.Parallel()

	pool := billingBesideTheDefault(t)
	keys, err := idempotency.New(pool, "shop", idempotency.Config{Schema: "billing", Scope: func(*http.Request) string { return "all" }})
	require.NoError(t, err)
	var ofWrite, ofCancel error
	request := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
	request.Header.Set("Idempotency-Key", rand.Text())
	response := httptest.NewRecorder()

	keys.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		ofWrite = outbox.Write(r.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "Paid"})
		_, ofCancel = inbox.NewTimers("", "expiry").Cancel(r.Context(), tx, "expire:1")
		w.WriteHeader(http.StatusCreated)
		return nil
	}).ServeHTTP(response, request)

	require.Equal(t, http.StatusInternalServerError, response.Code)
	require.ErrorContains(t, ofWrite, `outbox.NewWriter("billing")`)
	require.ErrorContains(t, ofCancel, `inbox.NewTimers("billing"`)
	require.Equal(t, [2]int{0, 0}, rowsOfBoth(t, pool, "outbox"))
}

func billingBesideTheDefault(t *testing.T) *pgxpool.Pool {
	t.Helper()
	pool := inboxtest.DatabaseOn(t, services.Postgres(t)).Pool
	_, err := schema.Up(t.Context(), pool, "billing", 0)
	require.NoError(t, err)
	return pool
}

// rowsOfBoth counts the rows of a table in the default schema and in billing.
func rowsOfBoth(t *testing.T, pool *pgxpool.Pool, table string) (n [2]int) {
	t.Helper()
	query := "SELECT (SELECT count(*) FROM semel." + table + "), (SELECT count(*) FROM billing." + table + ")"
	require.NoError(t, pool.QueryRow(t.Context(), query).Scan(&n[0], &n[1]))
	return n
}

func versionedCharge() *handler.Message {
	return &handler.Message{ID: rand.Text(), Key: []byte(rand.Text()), Version: 1, Payload: []byte("{}")}
}
