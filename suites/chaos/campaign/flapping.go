package campaign

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/suites/chaos/wire"
)

const (
	flapperProgram = "github.com/semel-go/semel/suites/chaos/flapper"

	flapMessages = 1000
	flapPauses   = 60

	// flapLimit is RabbitMQ's default delivery limit.
	flapLimit = 20

	// After flapStall without progress, the missing messages count as lost.
	flapStall = time.Minute
)

// FlapResult is the result of [RunFlapping].
type FlapResult struct {
	Point        wire.Point
	Pauses       int
	Lost         int // messages without an effect
	Doubled      int // surplus effects
	DeadByBroker int // messages that reached the delivery limit
}

// Write writes the result as one line.
func (r FlapResult) Write(w io.Writer) {
	fmt.Fprintf(w, "CHAOS point=%s broker=%s pauses=%d lost=%d doubled=%d dead_by_broker=%d\n", r.Point, wire.RabbitMQ, r.Pauses, r.Lost, r.Doubled, r.DeadByBroker)
}

// Failure returns nil if every message took effect once and the broker dropped none.
func (r FlapResult) Failure() error {
	if r.Lost+r.Doubled+r.DeadByBroker == 0 {
		return nil
	}
	return fmt.Errorf("%s: lost %d, doubled %d, dead by broker %d", r.Point, r.Lost, r.Doubled, r.DeadByBroker)
}

// RunFlapping consumes a quorum queue with a delivery limit of 20 through 60
// pauses. Point is one of [wire.FlapPoints]; mutant may be empty.
func RunFlapping(ctx context.Context, point wire.Point, mutant string) (result FlapResult, err error) {
	if err := checkEnvironment([]wire.Broker{wire.RabbitMQ}); err != nil {
		return result, err
	}
	dir, err := os.MkdirTemp("", "semel-chaos-")
	if err != nil {
		return result, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	binary, err := build(ctx, dir, flapperProgram, mutant)
	if err != nil {
		return result, err
	}
	pool, err := pgxpool.New(ctx, os.Getenv(services.PostgresVariable))
	if err != nil {
		return result, err
	}
	defer pool.Close()

	f := &flapping{FlapResult: FlapResult{Point: point}, store: newStore(pool, "chaos_flap_"+strings.ToLower(rand.Text()[:8]))}
	f.queue, err = brokertest.SharedQueue(f.name).Create(brokertest.QueueConfig{DeliveryLimit: flapLimit})
	if err != nil {
		return result, err
	}
	if err = f.prepare(ctx); err == nil {
		err = f.consume(ctx, binary)
	}
	return f.FlapResult, errors.Join(err, finally(ctx, f.queue.Remove), finally(ctx, f.drop))
}

// flapping is one run of [RunFlapping].
type flapping struct {
	FlapResult
	store // its name is also the name of the queue
	queue *brokertest.Queue
}

func (f *flapping) prepare(ctx context.Context) error {
	if err := f.create(ctx); err != nil {
		return err
	}
	msgs := make([]*handler.Message, flapMessages)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: strconv.Itoa(i)}
	}
	return errors.Join(f.queue.Publish(ctx, msgs)...)
}

// consume runs the consumer until every message has an effect or was dropped.
func (f *flapping) consume(ctx context.Context, binary string) error {
	cmd := exec.CommandContext(ctx, binary, "-name", f.name, "-point", string(f.Point), "-pauses", strconv.Itoa(flapPauses))
	cmd.Stderr = os.Stderr
	p, err := child.Start(cmd)
	if err != nil {
		return err
	}
	err = p.Receive(&f.Pauses)
	f.Lost = flapMessages
	for progress := time.Now(); err == nil && f.Lost > f.DeadByBroker && time.Since(progress) < flapStall; {
		time.Sleep(100 * time.Millisecond)
		before := f.Lost
		err = f.count(ctx)
		if f.Lost < before {
			progress = time.Now()
		}
	}
	return errors.Join(err, p.Signal(syscall.SIGTERM), p.Wait(), f.count(ctx))
}

func (f *flapping) count(ctx context.Context) error {
	var effects, messages int
	err := f.pool.QueryRow(ctx, schema.Qualify(`SELECT count(*), count(DISTINCT message) FROM semel.effects`, f.name)).Scan(&effects, &messages)
	dead, deadErr := f.queue.Dropped()
	f.Lost, f.Doubled, f.DeadByBroker = flapMessages-messages, effects-messages, dead
	return errors.Join(err, deadErr)
}
