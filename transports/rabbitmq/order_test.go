package rabbitmq_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// Some messages run, one is blocked in Deliver, and more wait in the client.
// Later messages must not overtake returned ones.
func TestSource_OrderIsKept(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		fault func(r *running, l *testNetwork)
	}{
		{name: "Paused", fault: func(r *running, _ *testNetwork) { r.source.Pause() }},
		{name: "PausedAndResumedAtOnce", fault: func(r *running, _ *testNetwork) { r.source.Pause(); r.source.Resume() }},
		{name: "ConnectionCut", fault: func(_ *running, l *testNetwork) { l.cut(false) }},
		{name: "Returned", fault: func(*running, *testNetwork) {}},
	}
	for _, o := range orders() {
		for _, tt := range tests {
			t.Run(o.name+tt.name, func(t *testing.T) {
				t.Parallel()

				b, l := setup(t), &testNetwork{}
				b.redeclare(t, false, false, o.arguments)
				b.publish(t, numbered(1, 20)...)
				config := b.sourceConfig()
				config.Dial, config.Prefetch = l.dial, 8
				o.config(&config)
				r := run(t, config, transporttest.SinkConfig{Limit: 4})
				first, second := r.next(t, "1"), r.next(t, "2")
				third, fourth := r.next(t, "3"), r.next(t, "4")
				r.sink.AwaitBlocked(t)

				tt.fault(r, l)
				second.Settled() // the first is still running
				fourth.Returned(errGiveBack)
				third.Returned(errGiveBack)
				requireRevoked(t, first)
				first.Settled()
				r.source.Resume()

				r.requireRest(t, 3, 20)
				r.stop(t)
				b.requireEmpty(t)
			})
		}
	}
}

// requireRest returns revoked deliveries, as the engine does. It requires that
// the messages from first to last arrive in order. A message settled on a lost
// connection may be redelivered in its original position.
func (r *running) requireRest(t *testing.T, first, last int) {
	t.Helper()
	done := first - 1
	before := 0
	for done < last {
		d := r.sink.Next(t)
		select {
		case <-d.Revoked:
			d.Returned(errGiveBack)
			before = 0
			continue
		default:
		}
		n, err := strconv.Atoi(d.Message.ID)
		require.NoError(t, err)
		require.Greater(t, n, before)
		require.LessOrEqual(t, n, done+1, "the message overtook an unsettled one")
		before, done = n, max(done, n)
		d.Settled()
	}
}

// numbered returns messages with the ids first to last.
func numbered(first, last int) []amqp.Publishing {
	var messages []amqp.Publishing
	for i := first; i <= last; i++ {
		messages = append(messages, text(strconv.Itoa(i)))
	}
	return messages
}

// An active process and a standby randomly disconnect, pause, restart and
// return messages. Each message must be handled after all earlier ones.
func TestSource_OrderUnderRandomFaults(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, o := range orders() {
		t.Run(o.name, func(t *testing.T) {
			t.Parallel()

			const messages, batch = 600, 12
			b := setup(t)
			b.redeclare(t, false, false, o.arguments)
			ledger := &ledger{}
			start := func() *worker {
				l := &testNetwork{}
				config := b.sourceConfig()
				config.Dial, config.Prefetch = l.dial, 8
				o.config(&config)
				return newWorker(t, rabbitmq.NewSource(config), l, ledger)
			}
			workers := []*worker{start(), start()}
			for first := 1; first <= messages; first += batch {
				b.publish(t, numbered(first, first+batch-1)...)
				ledger.await(t, first+rand.IntN(batch)-1)
				w := rand.IntN(2)
				switch rand.IntN(4) {
				case 0:
					workers[w].network.cut(false)
				case 1:
					workers[w].source.Pause()
					workers[w].source.Resume()
				case 2:
					workers[w].stop(t)
					workers[w] = start()
				case 3:
					ledger.giveBackNext()
				}
			}
			// The last cut may have lost acknowledgements. A further message follows their redeliveries.
			b.publish(t, numbered(messages+1, messages+1)...)
			ledger.await(t, messages+1)
			for _, w := range workers {
				w.stop(t)
			}
			require.Empty(t, ledger.faults)
			b.requireEmpty(t)
		})
	}
}

// ledger simulates the workers' shared database. It records the last handled
// message.
type ledger struct {
	mu       sync.Mutex // guards the fields below
	done     int
	giveBack bool
	faults   []string
}

// handle records message n, or returns false if it should be returned.
func (l *ledger) handle(n int) (settled bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.giveBack {
		l.giveBack = false
		return false
	}
	if n > l.done+1 {
		l.faults = append(l.faults, fmt.Sprintf("%d came when only %d were done", n, l.done))
	}
	l.done = max(l.done, n)
	return true
}

func (l *ledger) giveBackNext() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.giveBack = true
}

func (l *ledger) await(t *testing.T, n int) {
	t.Helper()
	testkit.AwaitCount(t, "messages done", n, func() int {
		l.mu.Lock()
		defer l.mu.Unlock()
		if len(l.faults) > 0 {
			return n
		}
		return min(l.done, n)
	})
	l.mu.Lock()
	defer l.mu.Unlock()
	require.Empty(t, l.faults)
}

// worker handles deliveries sequentially, as the engine does for one key.
type worker struct {
	source  *rabbitmq.Source
	network *testNetwork
	ledger  *ledger
	cancel  context.CancelFunc
	ended   chan error

	mu    sync.Mutex // guards the fields below
	queue []*handler.Delivery
	busy  bool
}

func newWorker(t *testing.T, source *rabbitmq.Source, l *testNetwork, store *ledger) *worker {
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	w := &worker{source: source, network: l, ledger: store, cancel: cancel, ended: make(chan error, 1)}
	gone := make(chan struct{})
	go func() { defer close(gone); w.ended <- source.Run(ctx, w) }()
	t.Cleanup(func() { cancel(); <-gone })
	return w
}

func (w *worker) stop(t *testing.T) {
	t.Helper()
	w.cancel()
	require.NoError(t, <-w.ended)
}

// Deliver implements [handler.Sink].
func (w *worker) Deliver(_ context.Context, d *handler.Delivery) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queue = append(w.queue, d)
	if !w.busy {
		w.busy = true
		go w.work()
	}
	return nil
}

func (w *worker) work() {
	for {
		w.mu.Lock()
		if len(w.queue) == 0 {
			w.busy = false
			w.mu.Unlock()
			return
		}
		d := w.queue[0]
		w.queue = w.queue[1:]
		w.mu.Unlock()

		select {
		case <-d.Revoked:
			d.Returned(errGiveBack)
			continue
		default:
		}
		n, _ := strconv.Atoi(d.Message.ID)
		if w.ledger.handle(n) {
			d.Settled()
			continue
		}
		d.Returned(errGiveBack)
	}
}

// Other consumers can reorder a quorum queue. The source cannot repair this, so
// it logs an error.
func TestSource_LogsLostOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, log := setup(t), &logBuffer{}
	b.redeclare(t, false, false, amqp.Table{"x-queue-type": "quorum", "x-single-active-consumer": true})
	b.publish(t, numbered(1, 6)...)
	for _, prefetch := range []int{5, 2} { // the second consumer fetches fewer messages than the first returned
		ch, err := b.conn.Channel()
		require.NoError(t, err)
		require.NoError(t, ch.Qos(prefetch, 0, false))
		deliveries, err := ch.Consume(b.queue, "", false, false, false, false, nil)
		require.NoError(t, err)
		for i := range prefetch {
			require.Equal(t, strconv.Itoa(i+1), (<-deliveries).MessageId)
		}
		require.NoError(t, ch.Close())
	}

	config := b.sourceConfig()
	config.SingleActiveConsumer, config.Logger = true, log.logger()
	r := run(t, config, transporttest.SinkConfig{})
	var arrived []string
	for range 6 {
		d := r.sink.Next(t)
		arrived = append(arrived, d.Message.ID)
		d.Settled()
	}
	r.stop(t)

	require.Equal(t, "3 4 5 1 2 6", strings.Join(arrived, " "))
	lines := log.Lines("queue delivered a message out of order")
	require.NotEmpty(t, lines)
	require.Contains(t, lines[0], "level=ERROR")
	require.Contains(t, lines[0], b.queue)
}

// Some messages of an ordered queue had a higher priority, and overtook the others without a word.
// The source warns once, but not where the broker keeps the order.
func TestSource_WarnsOfPriorities(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name       string
		arguments  amqp.Table
		priorities []uint8
		reorders   bool
	}{
		{name: "Quorum", arguments: amqp.Table{"x-queue-type": "quorum"}, priorities: []uint8{0, 0, 9, 9}, reorders: true},
		{name: "ClassicWithPriorities", arguments: amqp.Table{"x-max-priority": 9}, priorities: []uint8{0, 0, 9, 9}, reorders: true},
		{name: "Classic", arguments: amqp.Table{}, priorities: []uint8{0, 0, 9, 9}},
		{name: "OnePriority", arguments: amqp.Table{"x-queue-type": "quorum"}, priorities: []uint8{9, 9, 9, 9}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &logBuffer{}
			if tt.arguments["x-queue-type"] == "quorum" && brokertest.RabbitMQMajor(t, b.url) < 4 {
				tt.reorders = false
			}
			tt.arguments["x-single-active-consumer"] = true
			b.redeclare(t, false, false, tt.arguments)
			for i, priority := range tt.priorities {
				b.publish(t, amqp.Publishing{MessageId: strconv.Itoa(i), Priority: priority})
			}
			b.awaitReady(t, len(tt.priorities))
			config := b.sourceConfig()
			config.SingleActiveConsumer, config.Logger = true, log.logger()

			r := run(t, config, transporttest.SinkConfig{})
			var arrived []string
			for range tt.priorities {
				arrived = append(arrived, r.sink.Next(t).Message.ID)
			}

			require.Equal(t, tt.reorders, !slices.IsSorted(arrived))
			require.Empty(t, log.Lines("order is unverified"))
			lines := log.Lines("messages differ in priority")
			if !tt.reorders {
				require.Empty(t, lines)
				return
			}
			require.Len(t, lines, 1)
			require.Contains(t, lines[0], "level=WARN")
		})
	}
}
