// Command flapper is a RabbitMQ consumer whose dependency or database fails
// repeatedly. It prints the number of pauses when the failures are over, and
// consumes until it gets SIGTERM.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/suites/chaos/wire"
	"github.com/semel-go/semel/transports/rabbitmq"
)

const (
	// workTime slows the handler, so that prefetched messages wait through many pauses.
	workTime = 50 * time.Millisecond
	downTime = 50 * time.Millisecond
)

func main() {
	name := flag.String("name", "", "the schema and the queue")
	point := flag.String("point", "", "the service that fails")
	pauses := flag.Int("pauses", 0, "how often the source must pause")
	flag.Parse()
	child.ExitWithParent()
	child.Main(func(ctx context.Context) error { return run(ctx, *name, wire.Point(*point), *pauses) })
}

func run(ctx context.Context, name string, point wire.Point, pauses int) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	database, err := pgxpool.ParseConfig(os.Getenv(services.PostgresVariable))
	if err != nil {
		return err
	}
	flapping := &service{}
	config := inbox.Config{
		Schema: name, Workers: 2, MaxBatch: services.MaxBatch(), Logger: slog.New(slog.DiscardHandler),
		QuickDelay: time.Millisecond, QuickMaxDelay: downTime, OutageMaxDelay: downTime,
	}
	if point == wire.FlappingDatabase {
		database.ConnConfig.DialFunc = flapping.dial
	} else {
		gate := breaker.New("provider", breaker.Config{OpenFor: downTime, OpenMax: downTime})
		config.Gates = []*breaker.Breaker{gate}
		config.Prepare = func(ctx context.Context, _ *handler.Message) error { return gate.Do(ctx, flapping.call) }
	}
	pool, err := pgxpool.NewWithConfig(ctx, database)
	if err != nil {
		return err
	}
	defer pool.Close()
	var steady atomic.Bool
	insert := schema.Qualify(`INSERT INTO semel.effects (message, key, n) VALUES ($1, '', 0)`, name)
	in, err := inbox.New(pool, "flapper", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !steady.Load() {
			time.Sleep(workTime)
		}
		_, err := tx.Exec(ctx, insert, msg.ID)
		return err
	}, config)
	if err != nil {
		return err
	}
	// StoreAfter is off, because the inbox would hide a hold that does not work.
	source := rabbitmq.NewSource(rabbitmq.SourceConfig{URL: os.Getenv(services.RabbitMQVariable), Queue: name, StoreAfter: -1, Logger: config.Logger})
	ended := make(chan error, 1)
	go func() {
		defer stop()
		ended <- in.Run(ctx, source)
	}()
	for range pauses {
		if err := flap(ctx, in, source, flapping); err != nil {
			stop()
			return errors.Join(err, <-ended)
		}
	}
	steady.Store(true)
	fmt.Fprintln(os.Stdout, pauses)
	return <-ended
}

// flap waits for progress, then keeps the service down until the source has paused.
func flap(ctx context.Context, in *inbox.Inbox, source *rabbitmq.Source, s *service) error {
	before := in.Stats().Processed
	err := await(ctx, "progress", func() bool { return in.Stats().Processed > before && source.Stats().State == rabbitmq.Consuming })
	if err != nil {
		return err
	}
	s.setDown(true)
	defer s.setDown(false)
	err = await(ctx, "a pause", func() bool { return source.Stats().State == rabbitmq.Paused })
	time.Sleep(downTime)
	return err
}

func await(ctx context.Context, what string, reached func() bool) error {
	ctx, cancel := context.WithTimeout(ctx, testkit.Timeout)
	defer cancel()
	return testkit.Poll(ctx, what, reached)
}
