package outbox_test

import (
	"context"
	"fmt"
	"runtime"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// These tests measure the heap of the process, so they do not run in parallel.

const megabyte = 1 << 20

// liveHeap is how much memory is in use, without garbage.
func liveHeap() int {
	runtime.GC()
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	metrics.Read(sample)
	return int(sample[0].Value.Uint64())
}

// tally is a publisher that keeps the last version of each aggregate and nothing
// else, so that the memory in use is the relay's.
type tally struct {
	asked   chan struct{} // closed at the first call
	release chan struct{} // the first call waits for it
	resume  func()        // releases it

	mu     sync.Mutex // guards the fields below
	last   map[string]int64
	n      int
	behind int    // bytes published since the last measurement
	heap   int    // peak heap size
	wrong  string // the first event out of order
}

func newTally() *tally {
	p := &tally{last: map[string]int64{}, asked: make(chan struct{}), release: make(chan struct{})}
	p.resume = sync.OnceFunc(func() { close(p.release) })
	return p
}

func (p *tally) KeepsOrder() bool { return true }

func (p *tally) Publish(_ context.Context, msgs []*handler.Message) []error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.n == 0 {
		close(p.asked)
		<-p.release
	}
	for _, msg := range msgs {
		key := string(msg.Key)
		if msg.Version != p.last[key]+1 && p.wrong == "" {
			p.wrong = fmt.Sprintf("aggregate %s: %d after %d", key, msg.Version, p.last[key])
		}
		p.last[key] = msg.Version
		p.behind += len(msg.Payload)
	}
	if p.behind > 10*megabyte { // garbage collection is too slow for every call
		p.heap, p.behind = max(p.heap, liveHeap()), 0
	}
	p.n += len(msgs)
	return make([]error, len(msgs))
}

// requireAll requires that n events were published, those of each aggregate in
// order.
func (p *tally) requireAll(t *testing.T, n int) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	require.Empty(t, p.wrong, "PROMISE BROKEN: order")
	require.Equal(t, n, p.n)
}

// A relay that loads its whole backlog before publishing runs out of
// memory (modulith#1148). This relay starts immediately and keeps few of
// 200,000 events of 2 KB in memory.
func TestRelay_LargeBacklog(t *testing.T) {
	// Not parallel: the test measures the heap.
	services.Long(t)
	b := setup(t)
	const events, aggregates = 200_000, 1000
	b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, version, payload)
		SELECT gen_random_uuid(), 'order', (n % $2::int)::text, 'OrderPaid', n / $2::int + 1, convert_to(repeat('x', 2000), 'UTF8')
		FROM generate_series(0, $1::int - 1) AS n`, events, aggregates)
	var read atomic.Int64
	pool := b.hookedPool(t, afterRead(func(rows int64) { read.Add(rows) }))
	p := newTally()
	before := liveHeap()
	cfg := quick()
	cfg.AttemptTimeout, cfg.Lease, cfg.MaxAge = deadline, 3*deadline, 24*time.Hour
	relay := b.relayOn(t, pool, p, cfg)
	t.Cleanup(p.resume) // before the relay is stopped

	<-p.asked
	require.Positive(t, read.Load())
	require.Less(t, read.Load(), int64(events/20), "read before the first event went out")
	require.Never(t, func() bool { return liveHeap()-before > 40*megabyte }, time.Second, 50*time.Millisecond, "heap growth with a stalled publisher and a 400 MB backlog")
	p.resume()

	testkit.AwaitCount(t, "sent events", events, func() int64 { return relay.Stats().Kinds["order"].Sent })
	p.requireAll(t, events)
	require.Positive(t, p.heap)
	require.Less(t, p.heap-before, 40*megabyte, "heap growth with a 400 MB backlog")
}

// Large payloads are read a few at a time within the memory limit, even if most
// events are held back. Events that did not fit into a read keep their order.
func TestRelay_LargePayloads(t *testing.T) {
	// Not parallel: the test measures the heap.
	services.Long(t)
	for _, heldBack := range []int{0, 3000} {
		t.Run(fmt.Sprintf("heldBack=%d", heldBack), func(t *testing.T) {
			b := setup(t)
			b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, version, quarantined_at)
				SELECT gen_random_uuid(), 'order', 'held', 'OrderPaid', n, CASE WHEN n = 1 THEN clock_timestamp() END
				FROM generate_series(1, $1::int) AS n`, heldBack)
			const large, small = 160, 5 // events of 1 MB, and small events after each
			b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, version, payload)
				SELECT gen_random_uuid(), 'order', CASE k WHEN 0 THEN 'large' ELSE 'small' || k END, 'OrderPaid', n,
					convert_to(repeat('x', CASE k WHEN 0 THEN 1048576 ELSE 10 END), 'UTF8')
				FROM generate_series(1, $1::int) AS n, generate_series(0, $2::int) AS k ORDER BY n, k`, large, small)
			p := newTally()
			before := liveHeap()
			cfg := quick()
			cfg.AttemptTimeout, cfg.Lease, cfg.MaxAge = deadline, 3*deadline, 24*time.Hour
			relay := b.relay(t, p, cfg)
			t.Cleanup(p.resume)

			<-p.asked
			require.Never(t, func() bool { return liveHeap()-before > 100*megabyte }, 2*time.Second, 50*time.Millisecond, "heap growth with a 160 MB backlog")
			p.resume()

			testkit.AwaitCount(t, "sent events", large*(1+small), func() int64 { return relay.Stats().Kinds["order"].Sent })
			p.requireAll(t, large*(1+small))
			require.Less(t, p.heap-before, 100*megabyte)
		})
	}
}
