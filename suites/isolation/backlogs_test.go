package isolation_test

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// heldKeys is below the number of workers, so that slow requests alone cannot stop the other keys.
const heldKeys = 2

// eachReplicaCount runs a test with one replica, and with two.
func eachReplicaCount(t *testing.T, name string, test func(t *testing.T, replicas int)) {
	t.Helper()
	for count, replicas := range map[string]int{"OneReplica": 1, "TwoReplicas": 2} {
		t.Run(name+"/"+count, func(t *testing.T) {
			t.Parallel()
			test(t, replicas)
		})
	}
}

// Held keys get more deliveries than fit into memory: when their backlog is new, and again when it has stood still
// for a while. With two replicas, the second flood goes to the one that has not begun the backlog, as after a
// rebalance.
func TestBacklogs_OtherKeysPassAHold(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		status int
		cfg    replicaConfig
	}{
		{name: "Cap", cfg: replicaConfig{maxConcurrent: 1, usesLedger: true}},
		{name: "LongRetryAfter", status: http.StatusTooManyRequests, cfg: replicaConfig{usesLedger: true}},
		{name: "LongRetryAfterWithBatches", status: http.StatusTooManyRequests, cfg: replicaConfig{maxBatch: 8}},
		{name: "Outage", status: http.StatusServiceUnavailable, cfg: replicaConfig{usesLedger: true}},
		{name: "OutageWithBatches", status: http.StatusServiceUnavailable, cfg: replicaConfig{maxBatch: 8}},
	}
	for _, tt := range tests {
		eachReplicaCount(t, tt.name, func(t *testing.T, n int) {
			b, replicas := setupBacklogs(t), make([]*replica, n)
			for i := range replicas {
				p := newBank(tt.status)
				replicas[i] = b.start(t, p, tt.cfg)
				if tt.cfg.maxConcurrent > 0 {
					hanging := p.hangs(t)
					replicas[i].send(t, b.payments("troubled", 1, 0))
					testkit.Await(t, "a request in the only seat", func() bool { return hanging.Load() > 0 })
				}
			}

			b.passFlood(t, replicas[0], heldKeys)
			testkit.Never(t, "the end of the hold", betweenWaves, func() bool { return b.paid(t, "troubled") > 0 })
			b.passFlood(t, replicas[n-1], heldKeys)

			require.Empty(t, b.Letters(t))
		})
	}
}

// The provider has recovered, but is slow. The backlog advances all the time, and its keys get more
// deliveries than fit into memory. The other keys must not wait for the end of that backlog.
func TestBacklogs_OtherKeysPassASlowDrain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const backlog = 4 * flood
	for name, cfg := range map[string]replicaConfig{"Ledger": {usesLedger: true}, "Batches": {maxBatch: 8}} {
		eachReplicaCount(t, name, func(t *testing.T, replicas int) {
			b, p := setupBacklogs(t), newBank(http.StatusServiceUnavailable)
			r := b.start(t, p, cfg)
			b.fillBacklog(t, r, backlog, heldKeys)
			p.answer(acceptSlowly)
			if replicas > 1 {
				r = b.start(t, p, cfg)
			}
			testkit.Await(t, "a backlog that advances", func() bool { return b.paid(t, "troubled") > window })
			before := b.paid(t, "troubled")

			b.passFlood(t, r, heldKeys)

			// A row of the backlog may take turns with each delivery. The rest is a margin for a busy machine.
			require.Less(t, b.paid(t, "troubled")-before, 2*(flood+wave), "payments that the healthy keys have waited for")
			p.answerAll(http.StatusOK)
			b.requirePaidInOrder(t, backlog+flood)
		})
	}
}

// acceptSlowly is a provider whose answer takes much longer than storing a delivery.
func acceptSlowly(context.Context, string) int {
	time.Sleep(100 * time.Millisecond)
	return http.StatusOK
}

// Deliveries arrive behind a backlog that advances, and then the provider holds the account again.
// Any of them that wait in memory must make room for the other keys.
func TestBacklogs_OtherKeysPassASecondHold(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, status := range map[string]int{"LongRetryAfter": http.StatusTooManyRequests, "Outage": http.StatusServiceUnavailable} {
		eachReplicaCount(t, name, func(t *testing.T, replicas int) {
			b, p, cfg := setupBacklogs(t), newBank(http.StatusServiceUnavailable), replicaConfig{usesLedger: true}
			r := b.start(t, p, cfg)
			held := b.fillBacklog(t, r, flood, heldKeys)
			p.answer(func(ctx context.Context, id string) int {
				if id < held[flood/2].ID {
					return acceptSlowly(ctx, id)
				}
				return status
			})
			if replicas > 1 {
				r = b.start(t, p, cfg)
			}
			testkit.Await(t, "a backlog that advances", func() bool { return b.paid(t, "troubled") >= flood/3 })

			b.passFlood(t, r, heldKeys)

			require.Empty(t, b.Letters(t))
		})
	}
}

// The provider answers one payment with 500, and accepts all others. That is no outage,
// so the payment uses its attempts, and the later ones of its key overtake it.
func TestBacklogs_PoisonFreesItsKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 12
	cfg := replicaConfig{usesLedger: true}
	eachReplicaCount(t, "WithoutAnOutage", func(t *testing.T, replicas int) {
		b, p := setupBacklogs(t), newBank(http.StatusOK)
		sent := b.payments("troubled", n, 1)
		p.answer(failOnly(sent[0].ID))
		for range replicas - 1 {
			b.start(t, p, cfg)
		}

		b.start(t, p, cfg).send(t, sent)

		b.requireOnlyPoisonLeft(t)
	})

	// The other keys of the backlog show that the provider has recovered.
	eachReplicaCount(t, "AfterARecovery", func(t *testing.T, replicas int) {
		b, p := setupBacklogs(t), newBank(http.StatusServiceUnavailable)
		sent := b.fillBacklog(t, b.start(t, p, cfg), n, 3)

		p.answer(failOnly(sent[0].ID))
		for range replicas - 1 {
			b.start(t, p, cfg)
		}

		b.requireOnlyPoisonLeft(t)
	})

	// The new replicas have not seen the outage. With one key, they can try no other payment than the poison.
	for name, keys := range map[string]int{"AfterADeploy": 3, "OnlyKeyAfterADeploy": 1} {
		eachReplicaCount(t, name, func(t *testing.T, replicas int) {
			b, p := setupBacklogs(t), newBank(http.StatusServiceUnavailable)
			old := b.start(t, p, cfg)
			sent := b.fillBacklog(t, old, n, keys)
			old.stop()

			p.answer(failOnly(sent[0].ID))
			for range replicas {
				b.start(t, p, cfg)
			}

			b.requireOnlyPoisonLeft(t)
		})
	}
}

func failOnly(poison string) func(context.Context, string) int {
	return func(_ context.Context, id string) int {
		if id == poison {
			return http.StatusInternalServerError
		}
		return http.StatusOK
	}
}

func (b *backlogsBundle) requireOnlyPoisonLeft(t *testing.T) {
	t.Helper()
	b.requirePaidInOrder(t, b.created["troubled"]-1)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE attempts > 0`))
}

// A replica cannot reach the provider, and goes on with its trials. Its backlog must not belong to it:
// another replica, which gets no delivery itself, pays all of it.
func TestBacklogs_HealthyReplicaHelpsOneWithoutProvider(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupBacklogs(t)
	cutOff := b.start(t, newBank(unreachable), replicaConfig{})
	b.fillBacklog(t, cutOff, flood, 6)

	b.start(t, newBank(http.StatusOK), replicaConfig{})
	cutOff.send(t, b.payments("troubled", flood, 6))

	b.requirePaidInOrder(t, 2*flood)
}

// A replica dies in a trial, with the lease of a key's first row. The database sees only that its connections end.
func TestBacklogs_HealthyReplicaSucceedsADeadOne(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, p := setupBacklogs(t), newBank(http.StatusServiceUnavailable)
	link := inboxkit.NewDowntime(t, b.NewPool(t, 6), b.Schema)
	b.fillBacklog(t, b.start(t, p, replicaConfig{pool: link.Pool, lease: testkit.ShortTimeout}), flood, 6)
	hanging := p.hangs(t)
	testkit.Await(t, "a trial", func() bool { return hanging.Load() > 0 })
	reconnect := link.Outage()
	defer reconnect()

	b.start(t, newBank(http.StatusOK), replicaConfig{})

	b.requirePaidInOrder(t, flood)
}

// One replica has begun the backlog, one has found it during the outage, and one starts after the recovery.
// Each must get beyond single trials, and send several requests at once.
func TestBacklogs_AllReplicasDrain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, cfg := setupBacklogs(t), replicaConfig{usesLedger: true}
	banks := [...]*bank{newBank(http.StatusServiceUnavailable), {}, {}}
	b.fillBacklog(t, b.start(t, banks[0], cfg), 2*flood, flood)
	var failures atomic.Int64
	banks[1].answer(func(context.Context, string) int {
		failures.Add(1)
		return http.StatusServiceUnavailable
	})
	b.start(t, banks[1], cfg)
	testkit.Await(t, "trials of the second replica", func() bool { return failures.Load() > 5 })

	// Each replica gets a few answers. Its further requests wait, so that it cannot empty the backlog alone.
	const answered = 3
	var requests [len(banks)]atomic.Int64
	waiting, release := context.WithCancel(t.Context())
	defer release()
	for i, p := range banks {
		p.answer(func(context.Context, string) int {
			if requests[i].Add(1) > answered {
				<-waiting.Done()
			}
			return http.StatusOK
		})
	}
	b.start(t, banks[2], cfg)

	for i := range requests {
		testkit.Await(t, "concurrent requests of each replica", func() bool { return requests[i].Load() >= answered+2 })
	}
	release()
	b.requirePaidInOrder(t, 2*flood)
}

// Trials have begun calls at both ends of a backlog, and the provider will forget their idempotency keys.
// A backlog can last longer than that. So those calls go before the rest of the backlog, and before further
// deliveries of its keys.
func TestBacklogs_BegunCallsGoFirst(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, deploys := range map[string]bool{"SameReplica": false, "AfterADeploy": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			const keys = 2 * flood
			b, p, seen := setupBacklogs(t), &bank{}, &repeats{begun: map[string]bool{}}
			cfg := replicaConfig{workers: 1, usesLedger: true} // with one worker, the scheduler cannot reorder requests
			p.answer(seen.fail)
			r := b.start(t, p, cfg)
			b.fillBacklog(t, r, keys, keys)
			testkit.Await(t, "a begun call at the end of the backlog", func() bool {
				return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE needs_repeat AND seq = (SELECT max(seq) FROM inbox_messages)`) > 0
			})

			if deploys {
				r.stop()
			}
			p.answer(seen.accept)
			if deploys {
				r = b.start(t, p, cfg)
			}
			r.send(t, b.payments("troubled", keys, keys))

			b.requirePaidInOrder(t, 2*keys)
			// A trial may go first, and each repeat frees its key for one delivery.
			require.Less(t, seen.ahead.Load(), seen.repeated.Load()+window, "new calls before the last repeat")
		})
	}
}

// repeats is a provider's record of the calls that began during its outage.
type repeats struct {
	// repeated counts those that it has accepted since. ahead counts the new calls before the last of them.
	repeated, ahead atomic.Int64

	mu    sync.Mutex // guards begun
	begun map[string]bool
}

func (r *repeats) fail(_ context.Context, id string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begun[id] = true
	return http.StatusServiceUnavailable
}

func (r *repeats) accept(_ context.Context, id string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.begun[id]:
		delete(r.begun, id)
		r.repeated.Add(1)
	case len(r.begun) > 0:
		r.ahead.Add(1)
	}
	return http.StatusOK
}
