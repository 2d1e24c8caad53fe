package semel_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit"
)

// crowded returns a service with a pool of 10, and with schedules beside the consumer payments.
// The handler of payments returns only at the end of the test.
func crowded(t *testing.T, schedules int) *testBundle {
	t.Helper()
	b := setup(t)
	b.pool, b.cfg.Relays = b.db.NewPool(t, 10), nil
	b.cfg.Consumers[0].Config.HandlerTimeout = time.Hour
	b.cfg.Consumers[0].Handler = func(context.Context, pgx.Tx, *handler.Message) error {
		<-t.Context().Done()
		return nil
	}
	for _, name := range numbered("nightly", schedules) {
		c := b.consumer(name, handler.Skip)
		c.Schedule = rarely
		b.cfg.Consumers = append(b.cfg.Consumers, c)
	}
	return b
}

// handlersAtOnce gives payments more messages than it can start, and counts the running ones.
func handlersAtOnce(t *testing.T, service *semel.Service) int {
	t.Helper()
	const messages = 20
	in := service.Inbox(payments)
	var callers sync.WaitGroup
	t.Cleanup(callers.Wait)
	for _, id := range numbered("evt_", messages) {
		callers.Go(func() { _, _ = in.Process(t.Context(), &handler.Message{ID: id}) })
	}
	testkit.AwaitCount(t, "entered messages", messages, func() int { s := in.Stats(); return s.Running + s.Waiting })
	return in.Stats().Running
}

// Seven nightly schedules each reserved a connection all day, which left one for the busy consumer.
func TestShare_SchedulesReserveOneConnection(t *testing.T) {
	t.Parallel()

	for name, tt := range map[string]struct{ ownWorkers, want int }{"Defaults": {0, 7}, "OneHasWorkers": {2, 5}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := crowded(t, 7)
			b.cfg.Consumers[1].Config.Workers = tt.ownWorkers

			require.Equal(t, tt.want, handlersAtOnce(t, b.newService(t)))
		})
	}
}

// An operator raised Workers from 8 to 16. The consumer then ran 2 handlers instead of 8, and no log line said why.
func TestShare_OfWorkersBeyondThePool(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                                  string
		schedules, others, theirWorkers, want int
	}{
		{name: "TwoOthers", others: 2, want: 2},
		{name: "OnlySchedules", schedules: 7, want: 7},
		{name: "AnotherAsksForAll", schedules: 7, others: 1, theirWorkers: 8, want: 3},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := crowded(t, tt.schedules)
			b.cfg.Consumers[0].Config.Workers = 16
			for _, name := range numbered("idle", tt.others) {
				c := b.consumer(name, handler.Skip)
				c.Config.Workers = tt.theirWorkers
				b.cfg.Consumers = append(b.cfg.Consumers, c)
			}

			require.Equal(t, tt.want, handlersAtOnce(t, b.start(t).Service))

			logged := b.log.Lines("consumer is limited to its share of the pool")
			require.Len(t, logged, 1)
			require.Contains(t, logged[0], fmt.Sprintf("consumer=payments workers=16 transactions=%d max_workers_without_share=8", tt.want))
		})
	}
}

// A serial consumer needs one connection, so the others get the rest.
func TestShare_SerialConsumerHasOneWorker(t *testing.T) {
	t.Parallel()

	b := crowded(t, 0)
	ledger := b.consumer("ledger", handler.Skip)
	ledger.Config.Serial, ledger.Config.Retry.Attempts = true, 10
	b.cfg.Consumers = append(b.cfg.Consumers, ledger)

	require.Equal(t, 7, handlersAtOnce(t, b.newService(t)))
}

// Consumers with their own Workers take most of the pool. The start and the doctor must name each consumer that is left
// one worker, with a pool size that helps. They must not name one that has chosen one worker, or would have only one anyway.
func TestShare_OneWorkerLeft(t *testing.T) {
	t.Parallel()

	const serial, schedule = -1, -2 // in place of Workers
	tests := []struct {
		name       string
		pool       int32
		workers    []int // of the consumers c0, c1 and so on
		named      []int
		poolNeeded int
	}{
		{name: "Subtracted", pool: 12, workers: []int{4, 2, 0, 0, 0}, named: []int{2, 3, 4}, poolNeeded: 14},
		{name: "BesideASchedule", pool: 12, workers: []int{4, 2, schedule, 0, 0, 0, 0, 0}, named: []int{3, 4, 5, 6, 7}, poolNeeded: 19},
		{name: "PoolAsAdvised", pool: 14, workers: []int{4, 2, 0, 0, 0}},
		{name: "NothingLeft", pool: 12, workers: []int{10, 10, 0}, named: []int{2}, poolNeeded: 24},
		{name: "OthersChoseOne", pool: 12, workers: []int{6, 1, serial, schedule, 0}, named: []int{4}, poolNeeded: 13},
		{name: "AllChose", pool: 12, workers: []int{9, 1}},
		{name: "SmallPool", pool: 5, workers: []int{0, 0}},
		{name: "ManyConsumers", pool: 4, workers: []int{1, 0, 0, 0}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.pool, b.cfg.Relays, b.cfg.Consumers = b.db.NewPool(t, tt.pool), nil, nil
			for i, workers := range tt.workers {
				c := b.consumer(fmt.Sprint("c", i), handler.Skip)
				switch workers {
				case serial:
					c.Config.Serial, c.Config.Retry.Attempts = true, 10
				case schedule:
					c.Schedule = rarely
				default:
					c.Config.Workers = workers
				}
				b.cfg.Consumers = append(b.cfg.Consumers, c)
			}

			b.start(t)

			const warning = "consumer has only one worker"
			remedy := fmt.Sprintf("pool_max_conns=%d ", tt.poolNeeded)
			require.Len(t, b.log.Lines(warning), len(tt.named))
			for _, i := range tt.named {
				require.True(t, b.log.Has(warning, fmt.Sprintf("consumer=c%d ", i), remedy), b.log.String())
			}

			recorded, err := dedupstore.New(b.db.Schema).LoadSettings(t.Context(), b.db.Pool)
			require.NoError(t, err)
			var ofDoctor []int
			for i, f := range (doctor.Server{}).Pools(doctor.Consumers(recorded, "", 0), true) {
				if f.Level != doctor.OK {
					ofDoctor = append(ofDoctor, i)
					require.Contains(t, f.Do, remedy)
				}
			}
			require.Equal(t, tt.named, ofDoctor)
		})
	}
}
