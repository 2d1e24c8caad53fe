package systemtest_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// limitedProvider does the work of each request that it accepts, without idempotency keys to hide a repeat.
type limitedProvider struct {
	url string

	mu      sync.Mutex // guards the fields below
	done    []string
	doneAt  []time.Time
	refused int
}

// noRetryAfter stands for a 429 without that header, as Stripe sends it.
const noRetryAfter = "none"

// newLimitedProvider calls refuse with its lock held. A result other than "" is the Retry-After of a 429.
func newLimitedProvider(t *testing.T, refuse func(p *limitedProvider, id string) string) *limitedProvider {
	t.Helper()
	p := &limitedProvider{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, _ := io.ReadAll(r.Body)
		p.mu.Lock()
		defer p.mu.Unlock()
		if wait := refuse(p, string(id)); wait != "" {
			p.refused++
			if wait != noRetryAfter {
				w.Header().Set("Retry-After", wait)
			}
			w.WriteHeader(http.StatusTooManyRequests)
			return
		}
		p.done, p.doneAt = append(p.done, string(id)), append(p.doneAt, time.Now())
	}))
	t.Cleanup(server.Close)
	p.url = server.URL
	return p
}

// tenASecond also refuses the first request, because a slow machine may never reach the limit.
func tenASecond(retryAfter string) func(*limitedProvider, string) string {
	return func(p *limitedProvider, _ string) string {
		if n := len(p.done); p.refused == 0 || n >= 10 && time.Since(p.doneAt[n-10]) < time.Second {
			return retryAfter
		}
		return ""
	}
}

func (p *limitedProvider) accepted() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.done)
}

// replica configures a consumer that calls a provider for each message.
type replica struct {
	Database, Schema, Provider string
	NoKeys                     bool
	Workers                    int // defaults to 4
}

// caller returns the call of the replica, and a configuration with only one attempt.
func (r replica) caller(pool *pgxpool.Pool, logger *slog.Logger) (func(context.Context, *handler.Message) error, inbox.Config, error) {
	transport := httpbreaker.New(httpbreaker.Config{Logger: logger, Base: &http.Transport{DisableKeepAlives: true}})
	gate, gateErr := transport.BreakerFor(r.Provider)
	ledger, err := calls.New(pool, calls.Config{Schema: r.Schema, Logger: logger})
	options := calls.Options{KeyTTL: time.Hour}
	if r.NoKeys {
		options = calls.Options{KeyTTL: calls.NoKeys, RateLimitMeansNotDone: true}
	}
	call := func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "invoice", func(ctx context.Context, key string) ([]byte, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodPost, r.Provider, strings.NewReader(msg.ID))
			if err != nil {
				return nil, err
			}
			if !r.NoKeys {
				req.Header.Set("Idempotency-Key", key)
			}
			resp, err := transport.Client().Do(req)
			if err != nil {
				return nil, err
			}
			defer func() { _ = resp.Body.Close() }()
			return nil, httpbreaker.Check(resp)
		}, options)
		return err
	}
	cfg := inbox.Config{Schema: r.Schema, Logger: logger, Workers: cmp.Or(r.Workers, 4), Retry: inbox.Retry{Attempts: 1}, Gates: []*breaker.Breaker{gate}}
	return call, cfg, errors.Join(err, gateErr)
}

// caller is [replica.caller] in the test's own process.
func (b *testBundle) caller(t *testing.T, url string) (func(context.Context, *handler.Message) error, inbox.Config) {
	t.Helper()
	call, cfg, err := replica{Schema: b.Schema, Provider: url, NoKeys: true}.caller(b.Pool, b.logger())
	require.NoError(t, err)
	return call, cfg
}

// replicaRole makes the test binary a replica.
const replicaRole child.Role[replica] = "replica"

// replicaMain logs its errors to standard output, after one line that says that it runs.
func replicaMain(ctx context.Context, r replica) error {
	config, err := pgxpool.ParseConfig(r.Database)
	if err != nil {
		return err
	}
	config.MaxConns = 6
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	call, cfg, err := r.caller(pool, slog.New(slog.NewTextHandler(os.Stdout, &slog.HandlerOptions{Level: slog.LevelError})))
	if err != nil {
		return err
	}
	in, err := inbox.New(pool, consumer, prepared(call), cfg)
	if err != nil {
		return err
	}
	fmt.Fprintln(os.Stdout, "running")
	return in.Work(ctx)
}

type anyInvoice struct{}

func (anyInvoice) Validate() error { return nil }

func prepared(call func(context.Context, *handler.Message) error) handler.Func {
	return handler.Prepared(
		func(ctx context.Context, _ anyInvoice, msg *handler.Message) (bool, error) {
			return true, call(ctx, msg)
		},
		func(ctx context.Context, tx pgx.Tx, _ anyInvoice, _ bool, msg *handler.Message) error {
			return effect(ctx, tx, msg)
		})
}

func invoices(n int) []*handler.Message {
	msgs := messages(0, n)
	for _, msg := range msgs {
		msg.Payload = []byte(`{}`)
	}
	return msgs
}

// Two processes exceed a provider's limit. Each message has only one attempt, and none needs it.
func TestRateLimit_TwoProcesses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, tt := range map[string]struct {
		noKeys     bool
		retryAfter string
	}{"Keys": {false, "1"}, "NoKeys": {true, "1"}, "NoRetryAfter": {true, noRetryAfter}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, p, sent := setupDatabase(t), newLimitedProvider(t, tenASecond(tt.retryAfter)), invoices(services.Size(40, 150))
			config := replica{Database: b.URL, Schema: b.Schema, Provider: p.url, NoKeys: tt.noKeys}
			replicas := []*child.Process{replicaRole.Spawn(t, config), replicaRole.Spawn(t, config)}
			for _, r := range replicas {
				_, err := r.ReadLine()
				require.NoError(t, err)
			}

			_, err := b.inbox(t, b.Pool, effect, inbox.Config{}).StoreAll(t.Context(), sent)

			require.NoError(t, err)
			testkit.AwaitCount(t, "an outcome for each message", len(sent), func() int { return min(b.count(t)+len(b.letters(t)), len(sent)) })
			for _, r := range replicas {
				r.Finish(t)
				logged, _ := r.ReadLine()
				require.Empty(t, logged)
			}
			require.Empty(t, b.letters(t))
			b.requireOneEffectEach(t, ids(sent))
			done := p.accepted()
			require.ElementsMatch(t, ids(sent), done)
		})
	}
}

// A process is killed while a call only waits for the limit of a provider without keys. That call
// once slept as started, and became a dead letter call_unknown.
func TestRateLimit_KilledDuringHold(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, sent := setupDatabase(t), invoices(3)
	p := newLimitedProvider(t, func(p *limitedProvider, _ string) string { return map[int]string{0: "120", 1: "120"}[p.refused] })
	config := replica{Database: b.URL, Schema: b.Schema, Provider: p.url, NoKeys: true, Workers: 1}
	_, err := b.inbox(t, b.Pool, effect, inbox.Config{}).StoreAll(t.Context(), sent)
	require.NoError(t, err)
	victim := replicaRole.Spawn(t, config)
	testkit.Await(t, "two refused calls, and one that waits", func() bool {
		var waiting int
		require.NoError(t, b.Pool.QueryRow(t.Context(),
			`SELECT count(*) FROM calls WHERE call_state_name(state) = 'ready' OR created_at < now() - interval '2 seconds'`).Scan(&waiting))
		return waiting == len(sent)
	})

	victim.Kill()

	require.Empty(t, p.accepted())
	_, err = b.Pool.Exec(t.Context(), `UPDATE calls SET lease_until = lease_until - interval '1 hour';
		UPDATE inbox_messages SET ready_at = ready_at - interval '1 hour'`) // the leases expire
	require.NoError(t, err)
	replicaRole.Spawn(t, config)
	testkit.AwaitCount(t, "an outcome for each message", len(sent), func() int { return min(b.count(t)+len(b.letters(t)), len(sent)) })
	require.Empty(t, b.letters(t))
	b.requireOneEffectEach(t, ids(sent))
	require.ElementsMatch(t, ids(sent), p.accepted())
}

// A provider asks for a wait of two minutes. A shutdown returns the message at once, and the
// broker delivers it again. Later messages of its key do not overtake it.
func TestRateLimit_ShutdownDuringWait(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, func(t *testing.T, kind string) {
		b, sent := setup(t, kind, destination{partitions: 1}), invoices(3)
		p := newLimitedProvider(t, func(p *limitedProvider, _ string) string { return map[int]string{0: "120", 1: "0"}[p.refused] })
		for _, msg := range sent {
			msg.Key = []byte("order-1")
		}
		send(t, b.broker, sent...)
		call, cfg := b.caller(t, p.url)
		cfg.Prepare, cfg.DrainTimeout = call, time.Hour
		r := b.start(t, effect, cfg)
		testkit.Await(t, "a refusal", func() bool { return b.log.Has("rate limited by the host") })

		r.finish(t)

		require.Zero(t, b.count(t))
		b.start(t, effect, cfg)
		b.awaitEffects(t, len(sent))
		done := p.accepted()
		require.Equal(t, ids(sent), done)
		require.False(t, b.log.Has("level=ERROR"))
	})
}

// A caller, such as a webhook, must not wait for a minute. Its message is stored with all its attempts,
// and without an error that would count it as failing.
func TestRateLimit_Process(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, place := range []string{"Prepare", "Prepared", "Handler", "Batch"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()

			b, sent := setupDatabase(t), invoices(4)
			p := newLimitedProvider(t, func(_ *limitedProvider, id string) string { return map[string]string{sent[0].ID: "60"}[id] })
			call, cfg := b.caller(t, p.url)
			h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if err := call(ctx, msg); err != nil {
					return err
				}
				return effect(ctx, tx, msg)
			}
			cfg.Workers = 1
			switch place {
			case "Prepare":
				cfg.Prepare, h = call, effect
			case "Prepared":
				h = prepared(call)
			case "Batch":
				cfg.MaxBatch = len(sent)
			}

			results, err := b.inbox(t, b.Pool, h, cfg).ProcessBatch(t.Context(), sent)

			require.NoError(t, err)
			require.Equal(t, inbox.Result{Outcome: handler.Stored}, results[0])
			b.requireOneEffectEach(t, ids(sent[1:]))
			var waits bool
			require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT attempts = 0 AND errors IS NULL AND ready_at > stored_at + interval '50 seconds' FROM inbox_messages`).Scan(&waits))
			require.True(t, waits)
			require.False(t, b.log.Has("level=ERROR"))
		})
	}
}

// The provider knows the key of a refused call only for a time. So that call must not wait behind the backlog.
func TestRateLimit_RefusedMessagePassesTheBacklog(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, sent := setupDatabase(t), invoices(60)
	p := newLimitedProvider(t, func(p *limitedProvider, _ string) string { return map[int]string{0: "0"}[p.refused] })
	call, cfg := b.caller(t, p.url)
	cfg.Workers, cfg.MaxBatch = 1, 1
	cfg.Prepare = func(ctx context.Context, msg *handler.Message) error {
		if !slices.Contains(p.accepted(), sent[0].ID) {
			<-time.After(100 * time.Millisecond) // the backlog is slow until the refused message is done
		}
		return call(ctx, msg)
	}
	in := b.inbox(t, b.Pool, effect, cfg)
	queue := memory.NewQueue("invoices")
	require.NoError(t, errors.Join(queue.Publish(t.Context(), sent)...))

	b.run(t, in, memory.NewSource(queue))

	b.awaitEffects(t, len(sent))
	done := p.accepted()
	require.Contains(t, done[:len(sent)/2], sent[0].ID)
}

// The provider's reason is in the ledger, and in no other table, log or event.
func TestErrorBody_StaysInTheLedger(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const reason = "VAT number has expired"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, reason, http.StatusUnprocessableEntity)
	}))
	t.Cleanup(server.Close)
	b := setupDatabase(t)
	call, cfg := b.caller(t, server.URL)
	cfg.Activity, cfg.DeadLetterRoute = inbox.ActivityAll, "dead"
	in := b.inbox(t, b.Pool, prepared(call), cfg)

	outcome, err := in.Process(t.Context(), invoices(1)[0])

	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	require.NoError(t, in.FlushActivity(t.Context()))
	require.Contains(t, codectest.TablesWith(t, b.Pool, b.Schema, "status 422"), "outbox")
	require.Equal(t, []string{"calls"}, codectest.TablesWith(t, b.Pool, b.Schema, reason))
	require.True(t, b.log.Has("status 422"))
	require.False(t, b.log.Has(reason))
}
