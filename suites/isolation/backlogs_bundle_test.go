package isolation_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync/atomic"
	"syscall"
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
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/memory"
)

const (
	// window is the MaxInFlight of each replica.
	window = 16

	// flood is a number of deliveries that cannot all wait in memory.
	flood = 3 * window

	// unreachable stands for a refused connection where a status is expected.
	unreachable = -1
)

// backlogsBundle is the database of a consumer that pays for the accounts "troubled" and "healthy".
// The id of a payment is "account/number", and sorts in the order of its creation.
type backlogsBundle struct {
	*inboxkit.Bundle

	// created counts the payments of each account.
	created map[string]int
}

func setupBacklogs(t *testing.T) *backlogsBundle {
	t.Helper()
	b := &backlogsBundle{Bundle: inboxkit.Setup(t), created: map[string]int{}}
	b.Exec(t, `ALTER TABLE effects ADD key text, ADD seq serial`)
	return b
}

// payments returns the next n payments of an account. They rotate through so many keys, or have none.
func (b *backlogsBundle) payments(account string, n, keys int) []*handler.Message {
	msgs := make([]*handler.Message, n)
	for i := range msgs {
		msgs[i] = inboxkit.Message(fmt.Sprintf("%s/%04d", account, b.created[account]))
		if keys > 0 {
			msgs[i].Key = fmt.Append(nil, account, i%keys)
		}
		b.created[account]++
	}
	return msgs
}

func (b *backlogsBundle) paid(t *testing.T, account string) int {
	t.Helper()
	return b.Count(t, `SELECT count(*) FROM effects WHERE starts_with(message_id, $1)`, account)
}

// fillBacklog sends n payments of the troubled account, and waits until they are in its backlog.
func (b *backlogsBundle) fillBacklog(t *testing.T, r *replica, n, keys int) []*handler.Message {
	t.Helper()
	msgs := b.payments("troubled", n, keys)
	r.send(t, msgs)
	testkit.AwaitCount(t, "the payments in the backlog", n, func() int {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE waits_for = 'troubled'`)
	})
	return msgs
}

// passFlood sends a flood for the troubled account's keys, and waits for a wave of healthy payments behind it.
func (b *backlogsBundle) passFlood(t *testing.T, r *replica, keys int) {
	t.Helper()
	r.send(t, append(b.payments("troubled", flood, keys), b.payments("healthy", wave, wave)...))
	awaitHealthy(t, b.created["healthy"], func() int { return b.paid(t, "healthy") }, func() int { return int(r.Stats().Stored) })
}

// requirePaidInOrder waits for n effects of the troubled account. Each must follow the earlier ones of its key.
func (b *backlogsBundle) requirePaidInOrder(t *testing.T, n int) {
	t.Helper()
	testkit.AwaitCount(t, "the troubled account's effects", n, func() int { return b.paid(t, "troubled") })
	require.Zero(t, b.Count(t, `SELECT count(*) FROM effects a JOIN effects b USING (key)
		WHERE a.seq < b.seq AND a.message_id >= b.message_id`), "effects that are doubled or out of order")
	require.Empty(t, b.Letters(t))
}

// bank is a provider without a network. It accepts all payments of the healthy account.
// It is safe for concurrent use.
type bank struct {
	status atomic.Pointer[func(ctx context.Context, id string) int]
}

func newBank(status int) *bank {
	p := &bank{}
	p.answerAll(status)
	return p
}

// answer sets the function that answers the troubled account's requests.
func (p *bank) answer(status func(ctx context.Context, id string) int) { p.status.Store(&status) }

func (p *bank) answerAll(status int) { p.answer(func(context.Context, string) int { return status }) }

// hangs leaves the troubled account's requests unanswered until the test ends, and counts them.
func (p *bank) hangs(t *testing.T) *atomic.Int64 {
	t.Helper()
	var requests atomic.Int64
	p.answer(func(ctx context.Context, _ string) int {
		requests.Add(1)
		_ = hang(ctx, t.Context().Done())
		return http.StatusGatewayTimeout
	})
	return &requests
}

func (p *bank) RoundTrip(r *http.Request) (*http.Response, error) {
	resp := &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: http.NoBody, Request: r}
	if isTroubled(r.URL.Host) {
		resp.StatusCode = (*p.status.Load())(r.Context(), r.URL.Host+r.URL.Path)
	}
	switch resp.StatusCode {
	case unreachable:
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: syscall.ECONNREFUSED}
	case http.StatusTooManyRequests:
		resp.Header.Set("Retry-After", "110") // outlasts testkit.Timeout, and is still a rate limit
	}
	return resp, nil
}

// replica is one process of the consumer, with its own breakers. Its queue stands for its partitions.
type replica struct {
	*inbox.Inbox
	queue *memory.Queue
	stop  func()
}

// replicaConfig holds the optional settings of a replica.
type replicaConfig struct {
	workers, maxBatch, maxConcurrent int
	lease                            time.Duration
	pool                             *pgxpool.Pool

	// usesLedger moves the request from the handler into a call of the ledger. That rules out batches.
	usesLedger bool
}

// start runs a replica. No timeout ends a hanging request, and no stored retry is likely to be due during a test.
func (b *backlogsBundle) start(t *testing.T, p *bank, c replicaConfig) *replica {
	t.Helper()
	if c.pool == nil {
		c.pool = b.NewPool(t, 6)
	}
	transport := httpbreaker.New(httpbreaker.Config{
		Base: p, Logger: silent(), RequestTimeout: -1, MaxConcurrent: c.maxConcurrent,
		Breaker: breaker.Config{OpenFor: 200 * time.Millisecond, OpenMax: 400 * time.Millisecond},
	})
	ledger, err := calls.New(c.pool, calls.Config{Schema: b.Schema, Logger: silent()})
	require.NoError(t, err)
	pay := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if _, err := post(transport, "http://"+msg.ID)(ctx, ""); err != nil {
			return err
		}
		return recordEffect(ctx, tx, msg)
	}
	cfg := inbox.Config{
		Workers: cmp.Or(c.workers, 4), MaxBatch: cmp.Or(c.maxBatch, 1), MaxInFlight: window, Lease: c.lease,
		HandlerTimeout: cmp.Or(c.lease/2, time.Hour), Retry: inbox.Retry{Attempts: 10, Delay: time.Hour, MaxDelay: time.Hour},
	}
	if c.usesLedger {
		pay = recordEffect
		cfg.Prepare = func(ctx context.Context, msg *handler.Message) error {
			_, err := ledger.Do(ctx, msg, "pay", post(transport, "http://"+msg.ID), calls.Options{KeyTTL: time.Hour, Timeout: 10 * time.Minute})
			return err
		}
	}
	r := &replica{Inbox: b.InboxOn(t, c.pool, "payments", pay, cfg), queue: memory.NewQueue("payments")}
	r.stop = inboxkit.Runs(t, r.Inbox, memory.NewSource(r.queue))
	return r
}

func (r *replica) send(t *testing.T, msgs []*handler.Message) {
	t.Helper()
	require.NoError(t, errors.Join(r.queue.Publish(t.Context(), msgs)...))
}

func recordEffect(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects (message_id, key) VALUES ($1, $2)`, msg.ID, string(msg.Key))
	return err
}
