package systemtest_test

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
)

const victimRole child.Role[victimArgs] = "victim"

type victimArgs struct{ Queue, Database, Schema, Point string }

// victim consumes, and kills itself at args.Point: a request's action or "handler", and its number.
func victim(ctx context.Context, args victimArgs) error {
	child.ExitWithParent()
	var fatal string
	var nth int64
	if _, err := fmt.Sscan(args.Point, &fatal, &nth); err != nil {
		return err
	}
	var passed atomic.Int64
	pass := func(point string) {
		if point == fatal && passed.Add(1) == nth {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		}
	}
	config, err := pgxpool.ParseConfig(args.Database)
	if err != nil {
		return err
	}
	config.MaxConns = 6
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	source := newSource(args.Queue, sqstest.Observe(pass), expireEarly())
	return consume(ctx, pool, args.Schema, source, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		defer pass("handler")
		return effect(ctx, tx, msg)
	})
}

// Two replicas at a time die before a commit, between a commit and its deletion, or with fresh messages.
//
// It runs before the parallel tests, to warm up the emulator. A cold one can stall for longer than their leases.
func TestKills(t *testing.T) {
	sqstest.EachKind(t, func(t *testing.T, fifo bool) {
		b := setup(t, sqstest.Spec{FIFO: fifo, Visibility: 2, MaxReceives: 1000})
		points := []string{"handler 7", "DeleteMessageBatch 1", "ReceiveMessage 3", "handler 23", "DeleteMessageBatch 3"}
		for kill := 0; kill < services.Size(30, 100); kill += 2 {
			b.publish(t, 60, 20)
			var victims [2]*child.Process
			for i := range victims {
				point := points[(kill+i)%len(points)]
				victims[i] = victimRole.Spawn(t, victimArgs{Queue: b.queue.URL, Database: b.URL, Schema: b.Schema, Point: point})
			}
			for _, p := range victims {
				b.feedUntilExit(t, p)
				require.True(t, p.KilledBy(syscall.SIGKILL), p.Status())
			}
		}

		b.replica(t, b.Pool, newSource(b.queue.URL), effect)
		// The victims leave a backlog. On a busy machine it outlasts one wait, so only a standstill fails.
		for done := false; !done; {
			effects := b.count(t, "effects")
			await(t, "an effect or an empty queue", func() bool {
				drained := b.isDrained(t)
				done = b.replayCrashed(t) == 0 && drained
				return done || b.count(t, "effects") > effects
			})
		}
		b.requirePromise(t, fifo)
	})
}

func (b *testBundle) feedUntilExit(t *testing.T, p *child.Process) {
	t.Helper()
	await(t, "the kill", func() bool {
		select {
		case <-p.Exited():
			return true
		default:
			b.replayCrashed(t)
			b.publish(t, 2, 20)
			return false
		}
	})
}

// replayCrashed does an operator's job: a healthy message becomes a dead letter if it runs during three kills.
func (b *testBundle) replayCrashed(t *testing.T) int {
	t.Helper()
	rows, _ := b.Pool.Query(t.Context(), "SELECT id FROM dead_letters WHERE state = 'open' AND reason = 'crashed'")
	ids, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	require.NoError(t, err)
	for _, id := range ids {
		t.Logf("replay of dead letter %d: %v", id, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, id, "test"))
	}
	return len(ids)
}
