package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// dependency is a service that messages need, behind a breaker.
type dependency struct {
	breaker *breaker.Breaker
	server  *httptest.Server
	down    atomic.Bool

	// requests counts the calls that arrived while the service was down.
	requests atomic.Int64
}

func newDependency(t *testing.T) *dependency {
	t.Helper()
	d := &dependency{breaker: breaker.New("invoices", breaker.Config{Failures: 5, OpenFor: 200 * time.Millisecond, OpenMax: time.Second})}
	d.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if d.down.Load() {
			d.requests.Add(1)
			http.Error(w, "down for maintenance", http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(d.server.Close)
	return d
}

var errUnanswered = errors.New("invoice service failed")

// prepare calls the dependency through its breaker.
func (d *dependency) prepare(ctx context.Context, _ *handler.Message) error {
	return d.breaker.Do(ctx, func(ctx context.Context) error {
		request, err := http.NewRequestWithContext(ctx, http.MethodPost, d.server.URL, http.NoBody)
		if err != nil {
			return err
		}
		answer, err := d.server.Client().Do(request)
		if err != nil {
			return err
		}
		defer func() { _ = answer.Body.Close() }()
		if answer.StatusCode != http.StatusOK {
			return handler.Unavailable(fmt.Errorf("%w: %s", errUnanswered, answer.Status))
		}
		return nil
	})
}

// During a dependency outage, each rejection by the open or half-open
// breaker counted as a failed attempt. Ten thousand healthy messages became
// dead letters (watermill CircuitBreaker; gobreaker#30). Here the source
// pauses, single messages test the dependency, and no attempt is spent. All
// messages are handled after the outage.
func TestOutage_DependencyUnavailable(t *testing.T) {
	t.Parallel()
	services.Long(t)

	eachBroker(t, func(t *testing.T, kind string) {
		lasts := outageTime(t)
		n := 3000
		if lasts >= time.Minute {
			n = 10_000
		}
		b := setup(t, kind, destination{partitions: 3})
		d := newDependency(t)
		sent := messages(0, n)
		for from := 0; from < n; from += 1000 {
			send(t, b.broker, sent[from:from+1000]...)
		}
		r := b.start(t, effect, inbox.Config{Prepare: d.prepare, Gates: []*breaker.Breaker{d.breaker}})
		b.awaitEffects(t, 100)

		d.down.Store(true)
		began := time.Now()
		testkit.Await(t, "the consumer to pause", func() bool {
			s := r.in.Stats()
			return s.Paused && s.Running == 0 // earlier calls have finished, and no trial is running
		})
		settled := r.passed().settled
		require.Less(t, settled, n)
		if kind == onRabbitMQ { // unstarted messages are requeued for other consumers
			testkit.Await(t, "the consumer to be cancelled", func() bool { return b.broker.(*queue).consumers(t) == 0 })
			testkit.Await(t, "only started messages to stay in flight", func() bool { return r.inFlight() < 3*workers })
			testkit.AwaitCount(t, "the others to be back in the queue", n-settled, func() int { return b.broker.left(t) + r.inFlight() })
		}
		left := b.broker.left(t)
		require.Greater(t, left, n-settled-3*workers)

		end := began.Add(lasts)
		func() { // the outage may outlast the timeout of testkit.Await
			ticker := time.NewTicker(100 * time.Millisecond)
			defer ticker.Stop()
			for time.Now().Before(end) {
				<-ticker.C
				s := r.in.Stats()
				require.True(t, s.Paused)
				require.Equal(t, []string{"invoices"}, s.GatesClosed)
				require.Less(t, s.FailedAttempts, int64(3*workers), "only attempts before the breaker opened count, temporarily")
				require.Zero(t, s.Dead)
				require.Zero(t, s.Stored)
				require.LessOrEqual(t, s.Running, 1, "one trial at a time")
				require.Equal(t, settled, r.passed().settled, "settled while the dependency was unavailable")
			}
		}()
		if kind == onRabbitMQ {
			require.Zero(t, b.broker.(*queue).consumers(t))
			back := b.broker.left(t) // the first count may have missed a message being requeued
			require.GreaterOrEqual(t, back, left)
			require.LessOrEqual(t, back, n-settled)
			require.LessOrEqual(t, r.mostReturns(), 2)
		} else {
			require.GreaterOrEqual(t, b.broker.left(t), n-settled, "the records wait in the topic")
		}
		require.Equal(t, settled, b.count(t))
		var spent int
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM inbox_messages WHERE attempts > 0`).Scan(&spent))
		require.Zero(t, spent)
		require.Empty(t, b.letters(t))
		requests := d.requests.Load()
		t.Logf("%d requests in %s while it was down, %d messages waiting", requests, lasts, n-settled)
		require.Greater(t, requests, int64(5), "the dependency is tried")
		require.Less(t, requests, int64(workers+5)+5*int64(time.Since(began)/time.Second), "only calls in progress at the outage, and trials")

		d.down.Store(false)
		// Count effects, not deliveries: RabbitMQ delivers the kept messages again.
		b.awaitEffects(t, n)
		r.finish(t)
		b.requireOneEffectEach(t, ids(sent))
		require.Zero(t, b.broker.left(t))
		s := r.in.Stats()
		require.Zero(t, s.FailedAttempts)
		require.EqualValues(t, 1, s.Outages)
		require.False(t, s.Paused)
		require.Empty(t, s.GatesClosed)
		require.Empty(t, b.letters(t))
	})
}

// During a dependency outage, each key keeps its order and no message reaches
// the broker's delivery limit. Single messages make trials. The others are
// returned at most twice.
func TestOutage_DependencyUnavailableKeepsOrder(t *testing.T) {
	t.Parallel()
	services.Long(t)

	tests := []struct {
		name        string
		kind        string
		destination destination
		inOrder     bool
	}{
		{name: "Kafka", kind: onKafka, destination: destination{partitions: 3}, inOrder: true},
		{name: "ExclusiveConsumer", kind: onRabbitMQ, inOrder: true},
		{name: "QuorumQueue", kind: onRabbitMQ, destination: destination{deliveryLimit: 4}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const n = 1000
			b := setup(t, tt.kind, tt.destination)
			d := newDependency(t)
			sent := keyedMessages(0, n)
			send(t, b.broker, sent...)
			cfg := inbox.Config{Prepare: d.prepare, Gates: []*breaker.Breaker{d.breaker}}
			if tt.inOrder {
				cfg.Ordering = inbox.Strict
			}
			sourceSpec := b.broker.sourceSpec()
			sourceSpec.Exclusive = tt.inOrder
			r := b.run(t, b.inbox(t, b.Pool, effect, cfg), sourceSpec.source(b.logger()))
			b.awaitEffects(t, 100)
			d.down.Store(true)
			testkit.Await(t, "the consumer to pause", func() bool { return r.in.Stats().Paused })
			paused := d.requests.Load()
			testkit.Await(t, "several trials", func() bool { return d.requests.Load() > paused+6 })
			require.Less(t, b.count(t), n)
			d.down.Store(false)
			b.awaitEffects(t, n)
			r.finish(t)
			b.consumeRest(t)
			b.requireOneEffectEach(t, ids(sent))
			if tt.inOrder {
				b.requireOrder(t, sent)
			}
			require.LessOrEqual(t, r.mostReturns(), 2)
			require.Zero(t, r.in.Stats().FailedAttempts)
			require.Empty(t, b.letters(t))
		})
	}
}

func (q *queue) consumers(t *testing.T) int {
	t.Helper()
	state, err := q.Channel.QueueDeclarePassive(q.Name, true, false, false, false, nil)
	require.NoError(t, err)
	return state.Consumers
}
