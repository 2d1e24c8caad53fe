package systemtest_test

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// The handler outlasted the provider's timeout (Shopify 5 s, GitHub 10
// s). The provider retried, and every retry was handled. Here the callback is
// stored and acknowledged immediately, as are copies while the handler runs. It
// takes effect once.
func TestWebhook_HandlerSlowerThanTheProvider(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setupDatabase(t)
	var runs atomic.Int32
	release := make(chan struct{})
	slow := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		runs.Add(1)
		<-release
		return effect(ctx, tx, msg)
	}
	in := b.inbox(t, b.Pool, slow, inbox.Config{})
	startWorker(t, in)
	e := b.endpoint(t, in, webhook.Stripe(stripeSecret), webhook.Config{})
	body := stripeEvent("evt_1", 1)

	require.Equal(t, http.StatusOK, e.status(t, body, nil))
	testkit.Await(t, "the handler to run", func() bool { return runs.Load() == 1 })
	for range 3 {
		require.Equal(t, http.StatusOK, e.status(t, body, nil))
	}
	require.Zero(t, b.count(t))
	close(release)
	b.awaitEffects(t, 1)

	require.Equal(t, http.StatusOK, e.status(t, body, nil))
	b.requireOneEffectEach(t, []string{"stripe:evt_1"})
	require.EqualValues(t, 1, runs.Load())
	require.Equal(t, webhook.Stats{Stored: 1, Duplicate: 4}, e.hook.Stats())
}

// With synchronous handling, the provider disconnects and retries. The
// first attempt continues. The retry waits for it and is acknowledged.
func TestWebhook_HandledWhileTheProviderWaits(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setupDatabase(t)
	var runs atomic.Int32
	release := make(chan struct{})
	slow := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		runs.Add(1)
		<-release
		return effect(ctx, tx, msg)
	}
	in := b.inbox(t, b.Pool, slow, inbox.Config{})
	e := b.endpoint(t, nil, webhook.Stripe(stripeSecret), webhook.Config{Accept: in.Process, Timeout: 2 * waitTimeout})
	e.client.Timeout = 200 * time.Millisecond
	body := stripeEvent("evt_1", 1)

	for hungUp := 0; hungUp < 2 || runs.Load() == 0; hungUp++ {
		_, err := e.send(t, body, nil)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	}
	e.client.Timeout = waitTimeout
	answered := make(chan int, 1)
	go func() { // it waits for the first
		response, err := e.send(t, body, nil)
		if err != nil {
			answered <- 0
			return
		}
		answered <- response.StatusCode
	}()
	close(release)

	require.Equal(t, http.StatusOK, <-answered)
	b.requireOneEffectEach(t, []string{"stripe:evt_1"})
	require.EqualValues(t, 1, runs.Load())
	testkit.Await(t, "the abandoned requests to finish", func() bool { s := e.hook.Stats(); return s.Processed == 1 && s.Duplicate >= 2 })
}

// A handler that fails while the provider waits: after its quick attempts the message is
// stored, and acknowledged.
func TestWebhook_FailsWhileTheProviderWaits(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setupDatabase(t)
	var fixed atomic.Bool
	in := b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !fixed.Load() {
			return errors.New("not yet")
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Retry: inbox.Retry{Delay: time.Millisecond}})
	e := b.endpoint(t, nil, webhook.Stripe(stripeSecret), webhook.Config{Accept: in.Process, Timeout: waitTimeout})

	require.Equal(t, http.StatusOK, e.status(t, stripeEvent("evt_1", 1), nil))
	require.Equal(t, webhook.Stats{Stored: 1}, e.hook.Stats())
	fixed.Store(true)
	startWorker(t, in)
	b.awaitEffects(t, 1)
	b.requireOneEffectEach(t, []string{"stripe:evt_1"})
}

// Both secrets are valid during a rotation. A callback sent once with
// each takes effect once.
func TestWebhook_Rotation(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setupDatabase(t)
	in := b.inbox(t, b.Pool, effect, inbox.Config{})
	startWorker(t, in)
	const newer = "whsec_the_secret_that_comes_next"
	e := b.endpoint(t, in, webhook.Stripe(newer, stripeSecret), webhook.Config{})

	for _, secret := range []string{stripeSecret, newer} {
		e.preset = webhook.Stripe(secret)
		require.Equal(t, http.StatusOK, e.status(t, stripeEvent("evt_1", 1), nil))
	}
	e.preset = webhook.Stripe("whsec_unrelated_secret")
	require.Equal(t, http.StatusUnauthorized, e.status(t, stripeEvent("evt_2", 1), nil))
	b.awaitEffects(t, 1)
	b.requireOneEffectEach(t, []string{"stripe:evt_1"})
	require.Equal(t, webhook.Stats{Stored: 1, Duplicate: 1, WrongSignature: 1}, e.hook.Stats())
}

// Duplicates, mismatches and unusable ids get status 200. After an error, a
// provider would retry for days and then disable the endpoint.
func TestWebhook_AcknowledgesDuplicatesAndDeadLetters(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setupDatabase(t)
	preset := webhook.Stripe(stripeSecret)
	in := b.inbox(t, b.Pool, effect, inbox.Config{})
	startWorker(t, in)
	e := b.endpoint(t, in, preset, webhook.Config{})

	require.Equal(t, http.StatusOK, e.status(t, stripeEvent("evt_1", 2), nil))
	require.Equal(t, http.StatusOK, e.status(t, stripeEvent("evt_1", 1), nil), "a different pending_webhooks is still a duplicate")
	require.Equal(t, webhook.Stats{Stored: 1, Duplicate: 1}, e.hook.Stats())

	other := bytes.Replace(stripeEvent("evt_1", 1), []byte("ch_evt_1"), []byte("ch_evt_9"), 1)
	require.Equal(t, http.StatusOK, e.status(t, other, nil))
	require.Equal(t, int64(1), e.hook.Stats().Mismatch)

	for _, unusable := range []string{`{"type":"charge.succeeded"}`, `{"id":"` + strings.Repeat("i", 300) + `"}`, `{"id":"a\u0000b"}`, `not JSON`, ``} {
		for range 2 {
			require.Equal(t, http.StatusOK, e.status(t, []byte(unusable), nil), unusable)
		}
	}
	stats := e.hook.Stats()
	require.Equal(t, int64(10), stats.Dead, "without an id, a repeated body may be a new event")
	require.Equal(t, int64(1), stats.Duplicate)
	b.awaitEffects(t, 1)
	b.requireOneEffectEach(t, []string{"stripe:evt_1"})
	reasons := map[dlq.Reason]int{}
	for _, letter := range b.allLetters(t) {
		reasons[letter.Reason]++
	}
	require.Equal(t, map[dlq.Reason]int{dlq.BadID: 10, dlq.Mismatch: 1}, reasons)
}
