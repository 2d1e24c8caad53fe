package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// The database refused connections or did not respond. A callback that
// is not stored gets status 503 with Retry-After. The provider retries, and
// each callback takes effect once.
func TestWebhook_DatabaseUnavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setupDatabase(t)
	pool, proxy := b.through(t)
	in := b.inbox(t, pool, effect, inbox.Config{})
	e := b.endpoint(t, in, webhook.Stripe(stripeSecret), webhook.Config{Timeout: 3 * time.Second})
	testkit.Await(t, "an answer", func() bool { return e.status(t, stripeEvent("evt_0", 1), nil) == http.StatusOK })
	before := e.hook.Stats()

	refused := func(from, to int) {
		t.Helper()
		for i := from; i < to; i++ {
			response, err := e.send(t, stripeEvent(fmt.Sprint("evt_", i), 1), nil)
			require.NoError(t, err)
			require.Equal(t, http.StatusServiceUnavailable, response.StatusCode)
			require.Equal(t, "30", response.Header.Get("Retry-After"))
		}
	}
	proxy.Pause() // connections hang
	refused(1, 3)
	require.Equal(t, before.Late+2, e.hook.Stats().Late)
	proxy.Refuse(true)
	proxy.Cut()
	proxy.Resume()
	refused(3, 8)
	stats := e.hook.Stats()
	require.Equal(t, before.Stored, stats.Stored)
	require.Equal(t, before.Late+before.Failed+7, stats.Late+stats.Failed)
	proxy.Refuse(false)

	var names []string
	for i := range 8 { // the provider retries
		testkit.Await(t, "an answer", func() bool { return e.status(t, stripeEvent(fmt.Sprint("evt_", i), 1), nil) == http.StatusOK })
		names = append(names, fmt.Sprint("stripe:evt_", i))
	}
	startWorker(t, b.inbox(t, b.Pool, effect, inbox.Config{}))
	b.awaitEffects(t, len(names))
	b.requireOneEffectEach(t, names)
	require.Empty(t, b.allLetters(t))
}

// The connection broke during the store, so the outcome was unknown.
// Every acknowledged callback is stored, and retries are recognised as
// duplicates.
func TestWebhook_DatabaseCutWhileStoring(t *testing.T) {
	t.Parallel()
	services.Long(t)
	b := setupDatabase(t)
	pool, proxy := b.through(t)
	in := b.inbox(t, pool, effect, inbox.Config{})
	e := b.endpoint(t, in, webhook.Stripe(stripeSecret), webhook.Config{})
	require.Equal(t, http.StatusOK, e.status(t, stripeEvent("evt_first", 1), nil))

	stop := make(chan struct{})
	var cutter sync.WaitGroup
	cutter.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				proxy.Cut()
				runtime.Gosched()
			}
		}
	})
	var acked, all []string
	for i := range 100 {
		id := fmt.Sprint("evt_", i)
		all = append(all, "stripe:"+id)
		if e.status(t, stripeEvent(id, 1), nil) == http.StatusOK {
			acked = append(acked, "stripe:"+id)
		}
	}
	close(stop)
	cutter.Wait()
	stored := b.storedIDs(t)
	for _, id := range acked {
		require.Contains(t, stored, id, "acknowledged and not stored")
	}
	t.Logf("%d of %d were acknowledged during the cuts, %d stored", len(acked), len(all), len(stored)-1)

	for _, id := range all {
		testkit.Await(t, "an answer", func() bool {
			return e.status(t, stripeEvent(strings.TrimPrefix(id, "stripe:"), 1), nil) == http.StatusOK
		})
	}
	startWorker(t, b.inbox(t, b.Pool, effect, inbox.Config{}))
	b.awaitEffects(t, len(all)+1)
	b.requireOneEffectEach(t, append(all, "stripe:evt_first"))
}

// storedIDs are the ids of the messages in the inbox.
func (b *testBundle) storedIDs(t *testing.T) []string {
	t.Helper()
	rows, err := b.Pool.Query(t.Context(), `SELECT message_text FROM inbox_messages`)
	require.NoError(t, err)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return ids
}

// While a gate is closed, callbacks are still stored and acknowledged. They are
// handled after the outage without spending attempts. A synchronous endpoint
// asks the provider to retry.
func TestWebhook_StoresWhileAGateIsClosed(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setupDatabase(t)
	var up atomic.Bool
	gate := breaker.New("invoices", breaker.Config{Failures: 1, OpenFor: 50 * time.Millisecond, OpenMax: 50 * time.Millisecond})
	in := b.inbox(t, b.Pool, effect, inbox.Config{
		Gates: []*breaker.Breaker{gate},
		Prepare: func(ctx context.Context, _ *handler.Message) error {
			return gate.Do(ctx, func(context.Context) error {
				if !up.Load() {
					return errors.New("connection refused")
				}
				return nil
			})
		},
	})
	startWorker(t, in)
	e := b.endpoint(t, in, webhook.Stripe(stripeSecret), webhook.Config{})
	waits := b.endpoint(t, nil, webhook.Stripe(stripeSecret), webhook.Config{Accept: in.Process})
	require.Equal(t, http.StatusOK, e.status(t, stripeEvent("evt_0", 1), nil))
	testkit.Await(t, "the gate to close", func() bool { return len(in.Stats().GatesClosed) == 1 })

	names := []string{"stripe:evt_0"}
	for i := range 20 {
		id := fmt.Sprint("evt_a", i)
		require.Equal(t, http.StatusOK, e.status(t, stripeEvent(id, 1), nil))
		names = append(names, "stripe:"+id)
	}
	require.Equal(t, http.StatusServiceUnavailable, waits.status(t, stripeEvent("evt_b", 1), nil))
	require.Zero(t, b.count(t))
	up.Store(true)
	b.awaitEffects(t, len(names))
	testkit.Await(t, "the provider's retry to be accepted", func() bool { return waits.status(t, stripeEvent("evt_b", 1), nil) == http.StatusOK })
	b.requireOneEffectEach(t, append(names, "stripe:evt_b"))
	require.Empty(t, b.allLetters(t))
}
