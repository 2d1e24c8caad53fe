package systemtest_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/services"
	"github.com/semel-go/semel/transports/webhook"
)

const stripeSecret = "whsec_example_not_a_real_secret"

// endpoint is a webhook handler behind a real server, and a provider that calls it.
type endpoint struct {
	hook   *webhook.Handler
	preset webhook.Preset
	url    string
	client *http.Client
}

func (b *testBundle) endpoint(t *testing.T, in webhook.Storer, preset webhook.Preset, cfg webhook.Config) *endpoint {
	t.Helper()
	cfg.Logger = b.log.logger()
	hook, err := webhook.NewHandler(in, preset, cfg)
	require.NoError(t, err)
	server := httptest.NewServer(hook)
	t.Cleanup(server.Close)
	client := &http.Client{Timeout: waitTimeout, Transport: &http.Transport{}}
	t.Cleanup(client.CloseIdleConnections)
	return &endpoint{hook: hook, preset: preset, url: server.URL, client: client}
}

// send delivers a callback once.
func (e *endpoint) send(t *testing.T, body []byte, headers map[string]string) (*http.Response, error) {
	t.Helper()
	r, err := http.NewRequest(http.MethodPost, e.url, bytes.NewReader(body))
	require.NoError(t, err)
	r.Header.Set("Content-Type", "application/json")
	for name, value := range headers {
		r.Header.Set(name, value)
	}
	require.NoError(t, e.preset.Sign(r, time.Now()))
	response, err := e.client.Do(r)
	if err == nil {
		require.NoError(t, response.Body.Close())
	}
	return response, err
}

// status delivers a callback and returns the response status.
func (e *endpoint) status(t *testing.T, body []byte, headers map[string]string) int {
	t.Helper()
	response, err := e.send(t, body, headers)
	require.NoError(t, err)
	return response.StatusCode
}

// startWorker runs in.Work until the test ends.
func startWorker(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- in.Work(ctx) }()
	t.Cleanup(func() {
		stop()
		require.NoError(t, <-done)
	})
}

func stripeEvent(id string, pending int) []byte {
	return fmt.Appendf(nil, `{"id":%q,"object":"event","type":"charge.succeeded","created":1700000000,"pending_webhooks":%d,"data":{"object":{"id":"ch_%s"}}}`, id, pending, id)
}

// Case H5: the handler outlasted the provider's timeout (Shopify 5 s, GitHub 10
// s). The provider retried, and every retry was handled. Here the callback is
// stored and acknowledged immediately, as are copies while the handler runs. It
// takes effect once.
func TestWebhook_HandlerSlowerThanTheProvider(t *testing.T) {
	t.Parallel()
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
	await(t, "the handler to run", func() bool { return runs.Load() == 1 })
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

// Case H5: with synchronous handling, the provider disconnects and retries. The
// first attempt continues. The retry waits for it and is acknowledged.
func TestWebhook_HandledWhileTheProviderWaits(t *testing.T) {
	t.Parallel()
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
	await(t, "the abandoned requests to finish", func() bool { s := e.hook.Stats(); return s.Processed == 1 && s.Duplicate >= 2 })
}

// A handler that fails while the provider waits: after its quick attempts the message is
// stored, and acknowledged.
func TestWebhook_FailsWhileTheProviderWaits(t *testing.T) {
	t.Parallel()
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

// Case H7: the database refused connections or did not respond. A callback that
// is not stored gets status 503 with Retry-After. The provider retries, and
// each callback takes effect once.
func TestWebhook_DatabaseUnavailable(t *testing.T) {
	t.Parallel()
	b := setupDatabase(t)
	pool, proxy := b.through(t)
	in := b.inbox(t, pool, effect, inbox.Config{})
	e := b.endpoint(t, in, webhook.Stripe(stripeSecret), webhook.Config{Timeout: 3 * time.Second})
	await(t, "an answer", func() bool { return e.status(t, stripeEvent("evt_0", 1), nil) == http.StatusOK })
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
		await(t, "an answer", func() bool { return e.status(t, stripeEvent(fmt.Sprint("evt_", i), 1), nil) == http.StatusOK })
		names = append(names, fmt.Sprint("stripe:evt_", i))
	}
	startWorker(t, b.inbox(t, b.Pool, effect, inbox.Config{}))
	b.awaitEffects(t, len(names))
	b.requireOneEffectEach(t, names)
	require.Empty(t, b.allLetters(t))
}

// Case H7: the connection broke during the store, so the outcome was unknown.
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
		await(t, "an answer", func() bool {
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

// Case H12: both secrets are valid during a rotation. A callback sent once with
// each takes effect once.
func TestWebhook_Rotation(t *testing.T) {
	t.Parallel()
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

// While a gate is closed, callbacks are still stored and acknowledged. They are
// handled after the outage without spending attempts. A synchronous endpoint
// asks the provider to retry.
func TestWebhook_StoresWhileAGateIsClosed(t *testing.T) {
	t.Parallel()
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
	await(t, "the gate to close", func() bool { return len(in.Stats().GatesClosed) == 1 })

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
	await(t, "the provider's retry to be accepted", func() bool { return waits.status(t, stripeEvent("evt_b", 1), nil) == http.StatusOK })
	b.requireOneEffectEach(t, append(names, "stripe:evt_b"))
	require.Empty(t, b.allLetters(t))
}

// Duplicates, mismatches and unusable ids get status 200. After an error, a
// provider would retry for days and then disable the endpoint.
func TestWebhook_AcknowledgesDuplicatesAndDeadLetters(t *testing.T) {
	t.Parallel()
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
	require.Equal(t, int64(5), stats.Dead, "each becomes one dead letter")
	require.Equal(t, int64(6), stats.Duplicate)
	b.awaitEffects(t, 1)
	b.requireOneEffectEach(t, []string{"stripe:evt_1"})
	reasons := map[dlq.Reason]int{}
	for _, letter := range b.allLetters(t) {
		reasons[letter.Reason]++
	}
	require.Equal(t, map[dlq.Reason]int{dlq.BadID: 5, dlq.Mismatch: 1}, reasons)
}

// Real payloads of GitHub and Stripe, signed and sent over HTTP, half of them twice:
// each arrives once, byte for byte.
func TestWebhook_RealPayloads(t *testing.T) {
	t.Parallel()
	services.Long(t)

	t.Run("GitHub", func(t *testing.T) {
		t.Parallel()
		var sent []callback
		for _, msg := range githubMessages(t) {
			sent = append(sent, callback{
				id: "github:" + msg.ID, body: msg.Payload, kind: msg.Type,
				headers: map[string]string{"X-GitHub-Event": msg.Type, "X-GitHub-Delivery": msg.ID},
			})
		}
		requireByteForByte(t, webhook.GitHub("example-github-secret"), sent, webhook.Config{Types: kindsOf(sent)})
	})
	t.Run("Stripe", func(t *testing.T) {
		t.Parallel()
		sent := stripeFixtures(t)
		requireByteForByte(t, webhook.Stripe(stripeSecret), sent, webhook.Config{})
	})
}

// callback is a provider's request, with the expected id and type.
type callback struct {
	id, kind string
	body     []byte
	headers  map[string]string
}

// kindsOf names every type, so that ping events are stored too.
func kindsOf(sent []callback) []string {
	var kinds []string
	for _, c := range sent {
		if !slices.Contains(kinds, c.kind) {
			kinds = append(kinds, c.kind)
		}
	}
	return kinds
}

func requireByteForByte(t *testing.T, preset webhook.Preset, sent []callback, cfg webhook.Config) {
	t.Helper()
	b := setupDatabase(t)
	b.exec(t, `CREATE TABLE bodies (id text NOT NULL, kind text NOT NULL, body bytea NOT NULL)`)
	in := b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO bodies VALUES ($1, $2, $3)`, msg.ID, msg.Type, msg.Payload)
		return err
	}, inbox.Config{})
	startWorker(t, in)
	e := b.endpoint(t, in, preset, cfg)

	for i, c := range sent {
		for range 1 + i%2 {
			require.Equal(t, http.StatusOK, e.status(t, c.body, c.headers), c.id)
		}
	}
	require.Equal(t, webhook.Stats{Stored: int64(len(sent)), Duplicate: int64(len(sent) / 2)}, e.hook.Stats())
	await(t, "all to be handled", func() bool {
		var n int
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM bodies`).Scan(&n))
		return n >= len(sent)
	})

	rows, err := b.Pool.Query(t.Context(), `SELECT id, kind, body FROM bodies`)
	require.NoError(t, err)
	got := map[string]callback{}
	for rows.Next() {
		var c callback
		require.NoError(t, rows.Scan(&c.id, &c.kind, &c.body))
		require.NotContains(t, got, c.id, "handled twice")
		got[c.id] = c
	}
	require.NoError(t, rows.Err())
	require.Len(t, got, len(sent))
	for _, c := range sent {
		require.Equal(t, c.kind, got[c.id].kind, c.id)
		require.True(t, bytes.Equal(c.body, got[c.id].body), "%s: the bytes of its body", c.id)
	}
	require.Empty(t, b.allLetters(t))
}

// stripeFixtures returns one event per Stripe resource, formatted as Stripe
// sends it. Each is the event fixture with the resource as its object.
func stripeFixtures(t *testing.T) []callback {
	t.Helper()
	_, here, _, _ := runtime.Caller(0)
	raw, err := os.ReadFile(filepath.Join(filepath.Dir(here), "..", "..", "..", "shared", "data", "stripe-fixtures3.json"))
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip("SKIPPED, PROVES NOTHING: ../shared/data/stripe-fixtures3.json is absent: put the Stripe fixtures there")
	}
	require.NoError(t, err)
	var fixtures struct{ Resources map[string]json.RawMessage }
	require.NoError(t, json.Unmarshal(raw, &fixtures))
	var sent []callback
	for name, resource := range fixtures.Resources {
		if name == "event" || strings.HasPrefix(name, "deleted_") {
			continue
		}
		var event map[string]any
		require.NoError(t, json.Unmarshal(fixtures.Resources["event"], &event))
		id, kind := "evt_"+name, name+".updated"
		event["id"], event["type"], event["data"] = id, kind, map[string]any{"object": resource}
		body, err := json.MarshalIndent(event, "", "  ")
		require.NoError(t, err)
		sent = append(sent, callback{id: "stripe:" + id, kind: kind, body: body})
	}
	require.Greater(t, len(sent), 100)
	return sent
}
