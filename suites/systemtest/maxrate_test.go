package systemtest_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const limitedRole child.Role[limitedSetup] = "limited"

// limitedSetup describes a process whose calls have two requests, under MaxRate.
type limitedSetup struct {
	URL, Proxy, Schema string
	PerSecond          int
}

// Three processes drain a backlog of calls with two requests each. One is killed, and then the database is away for
// a moment. In no second do they begin more requests than the limit, and each message has its effect.
func TestMaxRate_ThreeProcesses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, tt := range []struct {
		perSecond, messages int
		pgBouncer           bool
	}{{5, 18, false}, {100, 300, false}, {5, 18, true}, {100, 300, true}} {
		t.Run(fmt.Sprintf("PerSecond=%d/PgBouncer=%t", tt.perSecond, tt.pgBouncer), func(t *testing.T) {
			t.Parallel()

			b := inboxkit.Setup(t)
			setup := limitedSetup{URL: b.URL, Schema: b.Schema, PerSecond: tt.perSecond}
			if tt.pgBouncer {
				setup.URL = b.PgBouncer(t) + "&default_query_exec_mode=exec"
			}
			server, err := pgconn.ParseConfig(setup.URL)
			require.NoError(t, err)
			_, address := pgconn.NetworkAddress(server.Host, server.Port)
			proxy := faultproxy.New(t, address)
			setup.Proxy = proxy.Addr()
			_, err = b.InboxOn(t, b.Pool, "limited", inboxkit.Effect, inbox.Config{}).StoreAll(t.Context(), inboxkit.DistinctKeys(tt.messages))
			require.NoError(t, err)
			awaitEffects := func(n int) {
				testkit.AwaitEvery(t, fmt.Sprint(n, " effects"), child.Timeout, 20*time.Millisecond, func() bool {
					return b.Count(t, `SELECT count(*) FROM effects`) >= n
				})
			}
			var began requestTimes
			replicas := []*child.Process{began.spawn(t, setup), began.spawn(t, setup), began.spawn(t, setup)}

			awaitEffects(tt.messages / 3)
			replicas[0].Kill()
			replicas[0] = began.spawn(t, setup)
			awaitEffects(tt.messages / 2)
			proxy.Refuse(true)
			proxy.Cut()
			time.Sleep(time.Second) // the length of the outage
			proxy.Refuse(false)
			awaitEffects(tt.messages)

			for _, replica := range replicas {
				replica.Kill()
			}
			times := began.sorted()
			require.GreaterOrEqual(t, len(times), 2*tt.messages)
			for i, at := range times[tt.perSecond:] {
				require.Greater(t, time.Duration(at-times[i]), time.Second, "request %d", i+tt.perSecond)
			}
			require.Equal(t, tt.messages, b.Count(t, `SELECT count(*) FROM effects`))
			require.Empty(t, b.Letters(t))
		})
	}
}

// requestTimes collects the times at which the children begin their requests.
type requestTimes struct {
	reading sync.WaitGroup

	mu    sync.Mutex // guards nanos
	nanos []int64
}

func (r *requestTimes) spawn(t *testing.T, setup limitedSetup) *child.Process {
	t.Helper()
	p := limitedRole.Spawn(t, setup)
	r.reading.Go(func() {
		for at := int64(0); p.Receive(&at) == nil; {
			r.mu.Lock()
			r.nanos = append(r.nanos, at)
			r.mu.Unlock()
		}
	})
	return p
}

// sorted returns the times once all children have exited.
func (r *requestTimes) sorted() []int64 {
	r.reading.Wait()
	slices.Sort(r.nanos)
	return r.nanos
}

// reportingBase prints the time of each request, and responds itself.
type reportingBase struct{}

func (reportingBase) RoundTrip(*http.Request) (*http.Response, error) {
	_, err := os.Stdout.WriteString(strconv.FormatInt(time.Now().UnixNano(), 10) + "\n")
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, err
}

func limitedMain(ctx context.Context, setup limitedSetup) error {
	config, err := pgxpool.ParseConfig(setup.URL)
	if err != nil {
		return err
	}
	config.MaxConns = 6
	config.ConnConfig.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", setup.Proxy)
	}
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	ledger, err := calls.New(pool, calls.Config{Schema: setup.Schema, Grace: time.Second})
	if err != nil {
		return err
	}
	client := httpbreaker.New(httpbreaker.Config{Base: reportingBase{}, MaxRate: ledger.Rate(setup.PerSecond, time.Second)}).Client()
	quoteAndBook := func(ctx context.Context, key string) ([]byte, error) {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			req, err := http.NewRequestWithContext(ctx, method, "https://carrier.invalid", http.NoBody)
			if err != nil {
				return nil, err
			}
			req.Header.Set("Idempotency-Key", key)
			resp, err := client.Do(req)
			if err != nil {
				return nil, err
			}
			_ = resp.Body.Close()
		}
		return nil, nil
	}
	h := inboxkit.PreparedForAnyPayload(func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "book", quoteAndBook, calls.Options{KeyTTL: time.Hour, Timeout: 4 * time.Second})
		return err
	}, inboxkit.Effect)
	in, err := inbox.New(pool, "limited", h, inbox.Config{Schema: setup.Schema, Workers: 8, Logger: slog.Default()})
	if err != nil {
		return err
	}
	return in.Work(ctx)
}
