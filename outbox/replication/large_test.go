package replication_test

import (
	"context"
	"log/slog"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// The feed does not list the events of a large or streamed transaction. The relay
// reads them from the table, before their successors.
func TestEngine_UnlistedTransactions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, settings string
		events         int
	}{
		{"Large", "", 1500},
		{"Streamed", "logical_decoding_work_mem = 64kB", 600},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, tt.settings)
			relay := b.following(t, neverPolls())
			aborted, committed := b.begin(t), b.begin(t)
			_, err := aborted.Exec(t.Context(), insertMany, tt.events)
			require.NoError(t, err)
			b.publish(t, "between")
			require.NoError(t, aborted.Rollback(t.Context()))
			_, err = committed.Exec(t.Context(), insertMany, tt.events)
			require.NoError(t, err)
			b.publish(t, "between")
			require.NoError(t, committed.Commit(t.Context()))
			b.publish(t, "1")

			b.requireFollows(t, relay)
			b.requirePublishedOnce(t)
		})
	}
}

// sequences is a publisher that checks the versions of each aggregate and keeps no events.
type sequences struct {
	mu        sync.Mutex // guards the fields below
	last      map[string]int64
	total     int
	misplaced int
}

func (*sequences) KeepsOrder() bool { return true }

func (p *sequences) Publish(_ context.Context, msgs []*handler.Message) []error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, msg := range msgs {
		if msg.Version != p.last[string(msg.Key)]+1 {
			p.misplaced++
		}
		p.last[string(msg.Key)] = msg.Version
		p.total++
	}
	return make([]error, len(msgs))
}

func (p *sequences) counts() (total, misplaced int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.total, p.misplaced
}

// One transaction writes 1,000,000 events, and another writes one meanwhile.
// The single event does not wait, the order holds, and the process stays below 200 MB.
func TestEngine_HugeTransaction(t *testing.T) {
	// Not parallel: the test measures the memory.
	services.Long(t)

	const events = 1_000_000
	b := setup(t, "shared_buffers = 256MB\nmax_wal_size = 4GB")
	p, cfg := &sequences{last: map[string]int64{}}, neverPolls()
	cfg.Logger, cfg.Poll = slog.New(slog.DiscardHandler), time.Second
	relay, err := outbox.NewRelay(b.pool, p, cfg)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()
	defer func() { stop(); require.NoError(t, <-done) }()
	require.Eventually(t, func() bool { return relay.Stats().FollowsLog }, deadline, tick)
	const insert = `
		INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, version, payload)
		SELECT lpad(to_hex(n), 32, '0')::uuid, 'order', $3 || n % 1000, 'OrderPaid', n / 1000 % 2000 + 1, convert_to(repeat('x', 200), 'UTF8')
		FROM generate_series($1::int, $2::int) AS n`
	published := func() int { total, _ := p.counts(); return total }

	huge := b.begin(t)
	_, err = huge.Exec(t.Context(), insert, 0, events-1, "bulk")
	require.NoError(t, err)
	b.exec(t, insert, 2*events, 2*events, "single")
	testkit.Await(t, "the single event", func() bool { return published() > 0 })
	require.NoError(t, huge.Commit(t.Context()))
	b.exec(t, insert, events, events, "bulk") // a successor
	// The first of these events may have to wait until the server has decoded the whole transaction.
	require.Eventually(t, func() bool { return published() > 1 }, 10*deadline, tick)
	testkit.AwaitCount(t, "published events", events+2, published)

	total, misplaced := p.counts()
	require.Equal(t, events+2, total)
	require.Zero(t, misplaced, "PROMISE BROKEN: reordered")
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	t.Logf("the process has obtained %d MB", memory.Sys>>20)
	require.Less(t, memory.Sys, uint64(200<<20)) // Sys never shrinks
	require.Eventually(t, func() bool { return relay.Stats().FollowsLog }, deadline, tick)
}
