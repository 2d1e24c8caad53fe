package isolation_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// startPreparing runs a consumer whose messages make their requests in prepare.
func (b *backlogsBundle) startPreparing(t *testing.T, workers int, prepare func(context.Context, *handler.Message) error) *replica {
	t.Helper()
	r := &replica{queue: memory.NewQueue("payments"), Inbox: b.InboxOn(t, b.NewPool(t, 6), "payments", recordEffect, inbox.Config{
		Workers: workers, Prepare: prepare, HandlerTimeout: time.Hour, DrainTimeout: time.Second,
	})}
	r.stop = inboxkit.Runs(t, r.Inbox, memory.NewSource(r.queue))
	return r
}

// Twelve accounts hang behind Breaker.Do, and get new messages whenever a trial is due. Those must leave the
// trials to the backlogs, which take at most half of the workers.
func TestBreakerDo_TrialsLeaveWorkers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const accounts, workers = 12, 8
	breakers := map[string]*breaker.Breaker{"healthy": breaker.New("healthy", breaker.Config{})}
	for i := range accounts {
		name := fmt.Sprint("troubled", i)
		breakers[name] = breaker.New(name, breaker.Config{Failures: 1, OpenFor: time.Millisecond, TrialTimeout: time.Hour})
	}
	var hanging atomic.Int64
	b := setupBacklogs(t)
	r := b.startPreparing(t, workers, func(ctx context.Context, msg *handler.Message) error {
		account, _, _ := strings.Cut(msg.ID, "/")
		return breakers[account].Do(ctx, func(ctx context.Context) error {
			switch {
			case !isTroubled(account):
				return nil
			case breakers[account].State() == breaker.Closed:
				return errors.New("unavailable")
			}
			hanging.Add(1)
			return hang(ctx, t.Context().Done())
		})
	})
	sendToAll := func() {
		for i := range accounts {
			r.send(t, b.payments(fmt.Sprint("troubled", i), 1, 0))
		}
	}
	sendToAll()
	testkit.Await(t, "all backlogs, and their trials", func() bool { return r.Stats().Stored == accounts && hanging.Load() >= workers/2 })

	sendToAll()
	r.send(t, b.payments("healthy", wave, wave))

	testkit.AwaitCount(t, "the healthy payments", wave, func() int { return b.paid(t, "healthy") })
	require.EqualValues(t, workers/2, hanging.Load())
}

// Each message looks something up in a directory, and then calls an account that always asks for a short wait.
// The lookup may be repeated, so the messages join their backlog instead of sleeping in the workers.
func TestBacklogs_LookupBeforeALimit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const backlog = 100
	for _, place := range []string{"WithoutTheLedger", "BeforeTheCall", "InsideTheCall"} {
		t.Run(place, func(t *testing.T) {
			t.Parallel()

			b := setupBacklogs(t)
			transport := httpbreaker.New(httpbreaker.Config{Logger: silent(), Base: endpoint{status: func(r *http.Request) int {
				if !isTroubled(r.URL.Host) {
					return http.StatusOK
				}
				return http.StatusTooManyRequests
			}}})
			ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema, Logger: silent()})
			require.NoError(t, err)
			lookUp := func(ctx context.Context) {
				req, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://directory", http.NoBody)
				if resp, err := transport.Client().Do(req); err == nil { // only the end of the test can fail it
					_ = resp.Body.Close()
				}
			}
			var slept atomic.Int64
			r := b.startPreparing(t, 4, func(ctx context.Context, msg *handler.Message) (err error) {
				pay := func(ctx context.Context, key string) ([]byte, error) {
					// The request uses neither the network nor the database, and the account asks for a second.
					defer time.AfterFunc(time.Second/2, func() { slept.Add(1) }).Stop()
					return post(transport, "http://"+msg.ID)(ctx, key)
				}
				lookUpAndPay := func(ctx context.Context, key string) ([]byte, error) {
					lookUp(ctx)
					return pay(ctx, key)
				}
				switch place {
				case "WithoutTheLedger":
					_, err = lookUpAndPay(ctx, "")
				case "BeforeTheCall":
					lookUp(ctx)
					_, err = ledger.Do(ctx, msg, "pay", pay, calls.Options{KeyTTL: time.Hour, Timeout: time.Minute})
				default:
					_, err = ledger.Do(ctx, msg, "pay", lookUpAndPay, calls.Options{KeyTTL: time.Hour, Timeout: time.Minute})
				}
				return err
			})

			r.send(t, append(b.payments("troubled", backlog, 0), b.payments("healthy", wave, wave)...))

			awaitHealthy(t, wave, func() int { return b.paid(t, "healthy") }, func() int { return int(r.Stats().Stored) })
			require.Less(t, slept.Load(), int64(backlog/10), "requests that slept in a worker") // a busy machine delays a few
		})
	}
}
