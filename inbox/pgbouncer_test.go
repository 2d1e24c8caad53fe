package inbox_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Behind PgBouncer in transaction mode each transaction may run in another
// session. Two processes, each with many connections, get every message twice.
func TestPgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mode := range []string{"cache_statement", "cache_describe", "exec"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			url, settings := b.PgBouncerFor(t, mode), "&pool_max_conns=8&default_query_exec_mode="+mode
			first, second := inboxkit.PoolThrough(t, url, settings), inboxkit.PoolThrough(t, url, settings)
			b.requireWholeEngine(t, first)

			var copies sync.WaitGroup
			var processed [100]int
			var mu sync.Mutex
			for _, pool := range []*pgxpool.Pool{first, second} {
				in := b.InboxOn(t, pool, "billing", effect, inbox.Config{})
				for i := range processed {
					copies.Go(func() {
						outcome, err := in.Process(t.Context(), message(fmt.Sprint("many_", i)))
						mu.Lock()
						defer mu.Unlock()
						if err == nil && outcome == handler.Processed {
							processed[i]++
						} else if err != nil || outcome != handler.Duplicate {
							t.Errorf("many_%d: %s, %v", i, outcome, err)
						}
					})
				}
			}
			copies.Wait()
			for i, n := range processed {
				require.Equal(t, 1, n, "many_%d", i)
				require.Equal(t, 1, b.Effects(t, fmt.Sprint("many_", i)))
			}
		})
	}
}

// StoreAll, lease renewal and lease release work behind PgBouncer.
func TestPgBouncer_Inbox(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mode := range []string{"cache_statement", "cache_describe", "exec"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			pool := inboxkit.PoolThrough(t, b.PgBouncerFor(t, mode), "&pool_max_conns=8&default_query_exec_mode="+mode)
			h := &inboxkit.Blocking{Release: make(chan struct{})}
			in := b.InboxOn(t, pool, "shipping", h.Handle, inbox.Config{Workers: 1, Lease: 6 * time.Second, DrainTimeout: time.Minute})
			msgs := []*handler.Message{message("evt_1"), message("evt_2"), message("evt_3")}
			for _, want := range []handler.Outcome{handler.Stored, handler.Duplicate} {
				outcomes, err := in.StoreAll(t.Context(), msgs)
				require.NoError(t, err)
				require.Equal(t, []handler.Outcome{want, want, want}, outcomes)
			}
			stop := works(t, in)

			const later = `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL AND ready_at > stored_at + interval '13 seconds'`
			testkit.Await(t, "renewed leases of the waiting messages", func() bool { return b.Count(t, later) == 2 })
			taken := 0
			for _, e := range b.Events.Kinds(inbox.Taken) {
				taken += e.Messages
			}
			require.Equal(t, 3, taken, "no lease expired")
			stopped := make(chan struct{})
			go func() { defer close(stopped); stop() }()
			require.Eventually(t, func() bool { return len(b.Events.Kinds(inbox.Draining)) == 1 }, deadline, tick)
			// The event precedes the return of the waiting messages, so one of them could still start.
			testkit.AwaitCount(t, "waiting messages", 0, func() int { return in.Stats().Waiting })
			close(h.Release)
			<-stopped
			require.Equal(t, 1, b.Effects(t, "evt_1")+b.Effects(t, "evt_2")+b.Effects(t, "evt_3"))
			require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NULL AND ready_at <= clock_timestamp()`), "the leases are released")
		})
	}
}
