package inboxtest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

type cents int

func (cents) Validate() error { return nil }

func (b *testBundle) text(t *testing.T, query string) (text string) {
	t.Helper()
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT array_to_string(ARRAY(`+query+`), ' ')`).Scan(&text))
	return text
}

// setsJob returns a consumer whose handler passes each payload on to a job of the consumer next.
func setsJob(name, next string, after time.Duration) semel.Consumer {
	return semel.Consumer{Name: name, Handler: func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return inbox.NewTimers("", next).Set(ctx, tx, inbox.Timer{ID: msg.ID + "+", Type: "next", Payload: msg.Payload, After: after})
	}}
}

// An order sets a job, whose call meets a limit and one failure. Its handler writes a row and an event. The consumers
// are given in the wrong order, and a timer for tomorrow stays.
func TestDrain_WholeFlow(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	ledger, err := calls.New(b.db.Pool, calls.Config{})
	require.NoError(t, err)
	client := httpbreaker.New(httpbreaker.Config{MaxRate: ledger.Rate(1, 50*time.Millisecond)}).Client()
	t.Cleanup(client.CloseIdleConnections)
	charge := calls.Step(ledger, "charge", func(ctx context.Context, key string, _ cents) ([]byte, error) {
		req, _ := http.NewRequestWithContext(ctx, http.MethodPost, server.URL, http.NoBody)
		req.Header.Set("Idempotency-Key", key)
		resp, err := client.Do(req)
		if err != nil {
			return nil, err
		}
		defer func() { _ = resp.Body.Close() }()
		return nil, httpbreaker.Check(resp)
	}, calls.Options{KeyTTL: time.Hour})
	charges := semel.Consumer{Name: "charges", Handler: handler.Prepared(charge, func(ctx context.Context, tx pgx.Tx, c cents, _ []byte, _ *handler.Message) error {
		_, err := tx.Exec(ctx, insert, int(c))
		return errors.Join(err, outbox.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "order.paid", Payload: []byte(`{}`)}))
	})}
	orders, checks, reminders := setsJob("orders", "checks", 0), setsJob("checks", "charges", 0), setsJob("reminders", "charges", 24*time.Hour)
	for amount := range 3 {
		require.Equal(t, handler.Processed, inboxtest.Deliver(t, b.db, orders, amount))
	}
	inboxtest.Deliver(t, b.db, reminders, 9)

	inboxtest.Drain(t, b.db, charges, checks, orders)

	require.Equal(t, "0 1 2", b.text(t, `SELECT amount FROM entries ORDER BY 1`))
	require.Equal(t, "order.paid order.paid order.paid", b.text(t, `SELECT type FROM semel.events`))
	require.Equal(t, handler.Processed, inboxtest.Deliver(t, b.db, charges, 3), "a Prepared step runs in Deliver too")
}

func TestDeliver_Outcomes(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := handler.JSON(func(_ context.Context, _ pgx.Tx, amount int, _ *handler.Message) error {
		if amount < 0 {
			return errors.New("not yet")
		}
		return nil
	})
	plain := semel.Consumer{Name: "plain", Handler: h}
	ordered := semel.Consumer{Name: "ordered", Handler: h, Source: memory.NewSource(memory.NewQueue("q"))}
	viaInbox := semel.Consumer{Name: "via-inbox", Handler: h, Config: inbox.Config{Ordering: inbox.ViaInbox}}
	for _, tt := range []struct {
		consumer         semel.Consumer
		id, key, payload string
		want             handler.Outcome
	}{
		{plain, "a", "", "1", handler.Processed},
		{plain, "a", "", "1", handler.Duplicate},
		{plain, "b", "", "-1", handler.Stored},
		{plain, "c", "k", "{", handler.Dead},
		{plain, "d", "k", "1", handler.Processed},
		{ordered, "c", "k", "{", handler.Dead},
		{ordered, "d", "k", "1", handler.Stored}, // its source makes it Strict
		{viaInbox, "a", "k", "1", handler.Processed},
	} {
		msg := handler.Message{ID: tt.id, Key: []byte(tt.key), Payload: []byte(tt.payload)}
		require.Equal(t, tt.want, inboxtest.Deliver(t, b.db, tt.consumer, msg), "%s of %s", tt.id, tt.consumer.Name)
	}

	inboxtest.Drain(t, b.db, ordered) // a dead letter and the message behind it stay
	require.Contains(t, failureOf(t, func(t testing.TB) { inboxtest.Deliver(t, b.db, semel.Consumer{Name: "empty"}, 1) }), `consumer "empty"`)
}

// A payment arrives before its order, and asks for a wait of an hour. More messages of its key wait behind it than
// Drain has rounds.
func TestDrain_RetriesAtOnce(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var hasOrder atomic.Bool
	payments := semel.Consumer{Name: "payments", Config: inbox.Config{Ordering: inbox.Strict}, Handler: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		if !hasOrder.Load() {
			return handler.RetryAfter(time.Hour, errors.New("no order yet"))
		}
		_, err := tx.Exec(ctx, add, 1)
		return err
	}}
	require.Equal(t, handler.Stored, inboxtest.Deliver(t, b.db, payments, handler.Message{Key: []byte("k")}))
	in, err := inbox.New(b.db.Pool, payments.Name, payments.Handler, payments.Config)
	require.NoError(t, err)
	var behind []*handler.Message
	for i := range 250 {
		behind = append(behind, &handler.Message{ID: fmt.Sprint(i), Key: []byte("k")})
	}
	_, err = in.StoreAll(t.Context(), behind)
	require.NoError(t, err)
	require.Contains(t, failureOf(t, func(t testing.TB) { inboxtest.Drain(t, b.db, payments) }), `still fails after 5 retries: ["no order yet"`)
	hasOrder.Store(true)

	inboxtest.Drain(t, b.db, payments)

	require.Equal(t, "251", b.text(t, `SELECT total FROM totals`))
}

func TestDrain_JobSetsItselfForEver(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var runs atomic.Int64
	polling := semel.Consumer{Name: "polling", Handler: func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		return inbox.NewTimers("", "polling").Set(ctx, tx, inbox.Timer{ID: fmt.Sprint(runs.Add(1)), Type: "poll"})
	}}
	inboxtest.Deliver(t, b.db, polling, 1)

	failure := failureOf(t, func(t testing.TB) { inboxtest.Drain(t, b.db, polling) })

	require.Regexp(t, `still setting jobs after 100 rounds.*consumer "polling", with the type "poll"`, failure)
}
