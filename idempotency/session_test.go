package idempotency_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// join runs keys in a service. Consume requires that the service's consumer handles a message.
func (b *testBundle) join(t *testing.T, pool *pgxpool.Pool, keys *idempotency.Keys) (consume func()) {
	t.Helper()
	ignore := func(context.Context, pgx.Tx, *handler.Message) error { return nil }
	service, err := semel.New(pool, semel.Config{
		Logger:    slog.New(slog.DiscardHandler),
		Consumers: []semel.Consumer{{Name: "shipping", Handler: ignore, Config: inbox.Config{Schema: b.Schema}}},
	})
	require.NoError(t, err)
	b.exec(t, `INSERT INTO responses (idempotency_key, scope, api, fingerprint, route, keep_until) VALUES ('', '', '', gen_random_uuid(), '', '-infinity')`)
	t.Cleanup(start(t, func(ctx context.Context) error { return service.Run(ctx, keys.Run) }))
	testkit.Await(t, "the start of Run", func() bool { return b.count(t, "responses") == 0 })
	return func() {
		_, err := service.Inbox("shipping").Store(t.Context(), &handler.Message{ID: "1"})
		require.NoError(t, err)
		testkit.Await(t, "a handled message", func() bool { return service.Inbox("shipping").Stats().Processed == 1 })
	}
}

// hold keeps the locks of a statement. Unlock may be called repeatedly.
func (b *testBundle) hold(t *testing.T, sql string) (unlock func()) {
	t.Helper()
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), sql)
	require.NoError(t, err)
	return func() { _ = tx.Rollback(context.Background()) }
}

func (b *testBundle) waitingFor(t *testing.T, table string) int {
	t.Helper()
	return b.count(t, "pg_locks WHERE NOT granted AND relation = '"+table+"'::regclass")
}

// postAs is a client of an account that gives up after its patience.
func postAs(h http.Handler, account, key string, patience time.Duration) answer {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	r := newRequest(key, "a book").WithContext(ctx)
	r.Header.Set("Account", account)
	return serve(h, r)
}

// Two handlers ignore their context, one in a call and one in a statement. On a pool of four,
// they once stopped all consumers and requests, without a line in the log.
func TestStuck_FreesItsConnection(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `CREATE TABLE stock ()`)
	pool := b.NewPool(t, 4)
	keys := b.keysOn(t, pool, idempotency.Config{Timeout: testkit.ShortTimeout})
	consume := b.join(t, pool, keys)
	var apis control.APIs
	t.Cleanup(start(t, func(ctx context.Context) error { return keys.Run(control.WithAPIs(ctx, &apis)) }))
	testkit.Await(t, "the counts", func() bool { return len(apis.All()) == 1 })
	failed := &apis.All()[0].Failed
	defer b.hold(t, `LOCK TABLE stock`)()
	call, endCall := context.WithCancel(t.Context())
	defer endCall()
	stuck := keys.Handler(afterInsert(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		if accountOf(r) == "bob" {
			_, _ = tx.Exec(call, `SELECT FROM stock`)
		}
		<-call.Done()
		_, _ = tx.Exec(context.Background(), insertOrder)
		return created(w, r, 0)
	}))
	answers := make(chan answer, 2)
	for _, account := range []string{"ann", "bob"} {
		go func() { answers <- postAs(stuck, account, "k", time.Hour) }()
	}

	testkit.Await(t, "the log", func() bool { return len(b.log.Lines("ERROR", "handler is stuck", "POST")) == 2 })
	require.EqualValues(t, 2, failed.Load())
	consume()
	require.Equal(t, 201, repeat(t, keys.Handler(placeOrder), "k").Status)
	testkit.Await(t, "the end of the statement", func() bool { return b.waitingFor(t, "stock") == 0 })

	before := failed.Load()
	endCall()
	require.Equal(t, []int{503, 503}, []int{(<-answers).Status, (<-answers).Status})
	require.Len(t, b.log.Lines("stuck handler returned"), 2)
	require.Equal(t, before, failed.Load())
	require.Equal(t, 1, b.count(t, "orders"))
}

// The row of one account is locked, and its requests once took all permits. No other account
// got an answer, not even to a repeat.
func TestPermits_LockedAccount(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name            string
		conns, ofLocked int32
		maxConcurrent   int
		inService       bool
	}{
		{name: "Default", conns: 10, ofLocked: 5},
		{name: "Explicit", conns: 10, maxConcurrent: 3, ofLocked: 2},
		{name: "AboveThePool", conns: 4, maxConcurrent: 50, ofLocked: 3},
		{name: "SmallService", conns: 4, inService: true, ofLocked: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.exec(t, `CREATE TABLE accounts AS SELECT unnest(ARRAY['ann', 'eve']) AS name`)
			pool := b.NewPool(t, tt.conns)
			keys := b.keysOn(t, pool, idempotency.Config{MaxConcurrent: tt.maxConcurrent, Timeout: time.Hour})
			if tt.inService {
				b.join(t, pool, keys)
				refuse := func(http.ResponseWriter, *http.Request, pgx.Tx) error { return errors.ErrUnsupported }
				postAs(keys.Handler(refuse), "bob", "earlier", testkit.Timeout) // the API has several accounts
			}
			var runs atomic.Int32
			h := keys.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
				runs.Add(1)
				if _, err := tx.Exec(r.Context(), `SELECT FROM accounts WHERE name = $1 FOR UPDATE`, accountOf(r)); err != nil {
					return err
				}
				return placeOrder(w, r, tx)
			})
			var clients sync.WaitGroup
			defer clients.Wait()
			unlock := b.hold(t, `SELECT FROM accounts FOR UPDATE`)
			defer unlock()
			for i := range 8 {
				clients.Go(func() { post(h, strconv.Itoa(i)) })
			}
			testkit.Await(t, "the locked requests", func() bool { return runs.Load() >= tt.ofLocked })

			first := postAs(h, "bob", "k", testkit.Timeout)
			require.Equal(t, 201, first.Status)
			require.Equal(t, first.replayed(), postAs(h, "bob", "k", testkit.Timeout))

			// A second locked account takes the last permit, and the limit holds.
			clients.Go(func() { postAs(h, "eve", "k", time.Hour) })
			testkit.Await(t, "its request", func() bool { return runs.Load() == tt.ofLocked+2 })
			require.Equal(t, 503, postAs(h, "bob", "more", 50*time.Millisecond).Status)
			require.True(t, b.log.Has("wait for other handlers of the API"), b.log.String())
			unlock()
			clients.Wait()
			require.Equal(t, 10, b.count(t, "orders"))
		})
	}
}

// All requests have one account, and the service has pgx's default pool. A slow request must not
// hold up all others, nor the 409 of its own repeat.
func TestPermits_SingleAccount(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := b.NewPool(t, 4)
	keys := b.keysOn(t, pool, idempotency.Config{Timeout: time.Hour})
	b.join(t, pool, keys)
	var meanwhile []int
	slow := keys.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		for _, key := range []string{"slow", "other"} {
			meanwhile = append(meanwhile, postAs(keys.Handler(placeOrder), "ann", key, testkit.Timeout/2).Status)
		}
		return placeOrder(w, r, tx)
	})

	require.Equal(t, 201, postAs(slow, "ann", "slow", time.Hour).Status)
	require.Equal(t, []int{409, 201}, meanwhile)
}

// The table of responses is locked. Ever new requests once held all permits of the service.
func TestTrials_LockedResponses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool := b.NewPool(t, 4)
	keys := b.keysOn(t, pool, idempotency.Config{Timeout: time.Hour})
	consume, h := b.join(t, pool, keys), keys.Handler(placeOrder)
	var clients sync.WaitGroup
	defer clients.Wait()
	unlock := b.hold(t, `LOCK TABLE responses`)
	defer unlock()
	testkit.Await(t, "a claim that times out", func() bool {
		postAs(h, "ann", "k", 100*time.Millisecond)
		return b.log.Has("claim the key")
	})

	for account := range 4 {
		clients.Go(func() { postAs(h, strconv.Itoa(account), "k", time.Hour) })
	}
	testkit.Await(t, "a waiting claim", func() bool { return b.waitingFor(t, "responses") > 0 })

	consume()
	unlock()
	clients.Wait()
	require.Equal(t, 4, b.count(t, "orders"))
}

// Requests arrive while the handlers wait. All were once kept in memory, and none was refused.
func TestMemory_Bounded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name                              string
		maxBuffered, size, accounts, sent int
		wantKept                          int32
	}{
		{name: "Default", size: 1 << 20, accounts: 600, sent: 600, wantKept: 126},
		{name: "OneAccount", maxBuffered: 8 << 20, size: 1 << 20, accounts: 1, sent: 10, wantKept: 3},
		{name: "Empty", maxBuffered: 4 << 20, accounts: 1, sent: 150, wantKept: 128},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var kept atomic.Int32
			decided := make(chan answer, 3*tt.sent) // a kept request sends a zero answer first
			keep := func(*http.Request) ([]byte, error) {
				kept.Add(1)
				decided <- answer{}
				return nil, nil
			}
			keys := b.keys(t, idempotency.Config{MaxBuffered: tt.maxBuffered, Timeout: time.Hour, Fingerprint: keep})
			waiting := keys.Handler(func(_ http.ResponseWriter, r *http.Request, _ pgx.Tx) error {
				<-r.Context().Done()
				return r.Context().Err()
			})
			quick := keys.Handler(func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
				w.WriteHeader(http.StatusCreated)
				return nil
			})
			var clients sync.WaitGroup
			defer clients.Wait()
			ctx, giveUp := context.WithCancel(t.Context())
			defer giveUp()
			body := strings.Repeat("x", tt.size)
			request := func(i int) *http.Request {
				r := newRequest(strconv.Itoa(i), body)
				r.Header.Set("Account", strconv.Itoa(i%tt.accounts))
				return r
			}

			for i := range tt.sent {
				clients.Go(func() { decided <- serve(waiting, request(i).WithContext(ctx)) })
				if a := <-decided; i >= int(tt.wantKept) {
					require.Equal(t, 503, a.Status)
					require.Equal(t, "1", a.Header.Get("Retry-After"))
				}
			}

			require.Equal(t, tt.wantKept, kept.Load())
			require.True(t, b.log.Has("ERROR", "MaxBuffered"))
			if tt.accounts == 1 {
				require.Equal(t, 201, postAs(quick, "bob", "k", testkit.Timeout).Status)
			}
			giveUp()
			clients.Wait()
			require.Equal(t, 201, serve(quick, request(tt.sent)).Status)
		})
	}
}
