package adopting_test

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/examples/adopting/after"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

const replicaRole child.Role[replica] = "replica"

const (
	// lifetime is the number of transfers after which a replica gets SIGKILL.
	lifetime = 100

	// prefetch is far below lifetime, so that no message comes near the delivery limit.
	prefetch = 20
)

// The types of the messages that fail in each attempt, after their writes.
const (
	alwaysFails  = "fails"
	alwaysPanics = "panics"
)

// killPoint is the moment of the last transfer at which a replica gets SIGKILL.
type killPoint int

const (
	beforeCommit killPoint = iota
	afterCommit
	soonAfter // wherever the process is a few milliseconds later
	killPoints
)

// replica describes a child process that runs the Semel version, on either a topic or a queue.
type replica struct {
	DatabaseURL string
	Topic       *brokertest.TopicAddress
	Queue       *brokertest.QueueAddress
	KillPoint   killPoint
}

func (r replica) spawn(t *testing.T) *child.Process {
	t.Helper()
	return replicaRole.Spawn(t, r)
}

func runReplica(ctx context.Context, r replica) error {
	child.ExitWithParent()
	pool, err := pgxpool.New(ctx, r.DatabaseURL)
	if err != nil {
		return err
	}
	defer pool.Close()
	h := r.withFaults(after.Handler(after.Accounts{DB: stdlib.OpenDBFromPool(pool)}))
	config := after.Config()
	config.Retry.Delay = 20 * time.Millisecond
	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "transfers", Source: r.source(), Handler: h, Config: config}},
	})
	if err != nil {
		return err
	}
	return service.Run(ctx)
}

func (r replica) source() handler.Source {
	if r.Queue != nil {
		return r.Queue.Source(rabbitmq.SourceConfig{SingleActiveConsumer: true, Prefetch: prefetch})
	}
	// A static member takes over at once, without waiting for the session of the killed one.
	return r.Topic.Source(kafka.SourceConfig{}, kgo.InstanceID("replica"))
}

// withFaults adds the poison, some failures that pass, and the kill. The process kills itself,
// because on a busy machine the parent's signal could arrive after all the work.
func (r replica) withFaults(next handler.Func) handler.Func {
	var runs atomic.Int64
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := next(ctx, tx, msg); err != nil {
			return err
		}
		child.Crash(msg.Type)
		switch msg.Type {
		case alwaysFails:
			return errors.New("a lasting fault")
		case alwaysPanics:
			panic("a bug")
		}
		switch n := runs.Add(1); {
		case n == lifetime:
			r.KillPoint.arm(ctx)
		case n%30 == 0:
			return errors.New("a passing fault")
		}
		return nil
	}
}

// arm takes the context of the last transfer's handler.
func (p killPoint) arm(ctx context.Context) {
	kill := func() {
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
	switch p {
	case beforeCommit:
		kill()
	case afterCommit:
		handler.CauseFrom(ctx).AfterCommit(kill)
	case soonAfter:
		time.AfterFunc(5*time.Millisecond, kill)
	}
}
