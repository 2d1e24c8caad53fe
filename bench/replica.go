package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
	"github.com/semel-go/semel/transports/kafka"
)

// replicaRole is the child process that runs one part of a service.
const replicaRole child.Role[replicaArgs] = "replica"

type replicaArgs struct {
	Part          part
	Schema, Topic string
}

const replicaWorkers = 4

// part is a kind of work that a replica takes over from a dead one.
type part string

const (
	storedMessages  part = "stored"
	dueTimers       part = "timers"
	outboundCalls   part = "calls"
	pollingRelay    part = "polling"
	logRelay        part = "log"
	kafkaPartitions part = "kafka"
)

func (p part) isRelay() bool { return p == pollingRelay || p == logRelay }

// isDivided reports whether the replicas divide the work in advance. Otherwise they lease each message.
func (p part) isDivided() bool { return p.isRelay() || p == kafkaPartitions }

// replica is a service that runs one part with default settings.
type replica struct {
	part          part
	schema, topic string

	// onWork runs inside each handler, or inside each call if the part is outboundCalls.
	onWork func(context.Context)
}

// run runs the service until task returns.
func (r replica) run(ctx context.Context, task func(context.Context, *semel.Service) error) error {
	pool, err := newPool(ctx, r.schema, replicaWorkers, nil)
	if err != nil {
		return err
	}
	defer pool.Close()
	seeds := kgo.SeedBrokers(strings.Split(os.Getenv(brokersVariable), ",")...)
	client, err := kgo.NewClient(seeds)
	if err != nil {
		return err
	}
	defer client.Close()
	cfg, err := r.config(pool, client, seeds)
	if err != nil {
		return err
	}
	return runService(ctx, pool, cfg, task)
}

func (r replica) config(pool *pgxpool.Pool, client *kgo.Client, seeds kgo.Opt) (semel.Config, error) {
	if r.part.isRelay() {
		relay := semel.Relay{Publisher: kafka.NewPublisher(client).To(r.topic), Config: outbox.RelayConfig{Schema: r.schema}}
		if r.part == logRelay {
			relay.Config.Engine = replication.Engine{}
		}
		return semel.Config{Relays: []semel.Relay{relay}}, nil
	}
	consumer := semel.Consumer{Name: "bench", Handler: r.handle, Config: inbox.Config{Schema: r.schema}}
	if r.part == kafkaPartitions {
		consumer.Source = kafka.NewSource(kafka.SourceConfig{Group: r.topic, Topics: []string{r.topic}, Logger: silent()}, seeds)
	}
	if r.part == outboundCalls {
		ledger, err := calls.New(pool, calls.Config{Schema: r.schema, Logger: silent()})
		if err != nil {
			return semel.Config{}, err
		}
		consumer.Config.Prepare = func(ctx context.Context, msg *handler.Message) error {
			_, err := ledger.Do(ctx, msg, "charge", r.call, calls.Options{KeyTTL: time.Hour})
			return err
		}
	}
	return semel.Config{Consumers: []semel.Consumer{consumer}}, nil
}

// handle credits one account, because these timers have no key that names another.
func (r replica) handle(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
	r.onWork(ctx)
	_, err := tx.Exec(ctx, updateAccount, 1)
	return err
}

func (r replica) call(ctx context.Context, _ string) ([]byte, error) {
	r.onWork(ctx)
	return nil, ctx.Err()
}

// runService runs a silent service until task returns.
func runService(ctx context.Context, pool *pgxpool.Pool, cfg semel.Config, task func(context.Context, *semel.Service) error) error {
	cfg.Logger = silent()
	service, err := semel.New(pool, cfg)
	if err != nil {
		return err
	}
	ctx, stop := context.WithTimeout(ctx, 10*time.Minute)
	defer stop()
	taskErr := errors.New("the service did not start")
	err = service.Run(ctx, func(ctx context.Context) error {
		defer stop()
		taskErr = task(ctx, service)
		return nil
	})
	return errors.Join(err, taskErr)
}

// startChild runs r in a child process, and returns when that has work. Calling kill sends it SIGKILL.
func (r replica) startChild(ctx context.Context) (kill func(), err error) {
	cmd := replicaRole.Command(ctx, replicaArgs{Part: r.part, Schema: r.schema, Topic: r.topic})
	var stderr strings.Builder
	cmd.Stderr = &stderr
	if _, err := cmd.StdinPipe(); err != nil { // the child ends with its input, and so with this process
		return nil, err
	}
	stdout, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start the child process: %w", err)
	}
	kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // it may have ended
		_ = cmd.Wait()         // reports the signal
	})
	if _, err := stdout.Read(make([]byte, 1)); err != nil {
		kill()
		return nil, fmt.Errorf("wait for the child process: %w: %s", err, stderr.String())
	}
	return kill, nil
}

// replicaAsChild prints a line when it has work. It finishes no leased message, so a kill always leaves some.
func replicaAsChild(ctx context.Context, args replicaArgs, stdout io.Writer) error {
	hasWork := sync.OnceFunc(func() { fmt.Fprintln(stdout) })
	r := replica{part: args.Part, schema: args.Schema, topic: args.Topic}
	r.onWork = func(ctx context.Context) {
		hasWork()
		if !r.part.isDivided() {
			<-ctx.Done()
		}
	}
	return asChild(ctx, io.Discard, func(ctx context.Context) (int64, error) {
		return 0, r.run(ctx, func(ctx context.Context, _ *semel.Service) error {
			if r.part.isRelay() {
				hasWork()
			}
			<-ctx.Done()
			return nil
		})
	})
}

// until asks every 50 ms, and returns when the answer is true or an error.
func until(ctx context.Context, done func() (bool, error)) error {
	for {
		ok, err := done()
		if ok || err != nil {
			return err
		}
		if err := pause(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}

// awaitTrue repeats a query until it returns true.
func (db *database) awaitTrue(ctx context.Context, query string) error {
	return until(ctx, func() (ok bool, err error) {
		err = db.pool.QueryRow(ctx, query).Scan(&ok)
		return ok, err
	})
}

// awaitTwoRelays returns when two relays have divided all shards.
func (db *database) awaitTwoRelays(ctx context.Context) error {
	return db.awaitTrue(ctx, `SELECT count(DISTINCT owner) = 2 AND count(owner) = count(*) FROM relay_leases`)
}
