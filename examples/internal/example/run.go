package example

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/examples/internal/broker"
	"github.com/semel-go/semel/examples/internal/database"
	"github.com/semel-go/semel/examples/internal/procs"
	"github.com/semel-go/semel/schema"
)

const cleanupTimeout = 20 * time.Second

// Setup describes the resources of an example.
type Setup struct {
	Options

	// Name is the example's name. It is part of the schema name and the default
	// topic name.
	Name string

	// Tables is the SQL that creates the example's own tables.
	Tables string

	// Connections is the pool size of the parent process. Children have their
	// own pools.
	Connections int32

	// Topic receives the events. On an external broker it gets a unique suffix.
	// Defaults to the schema name.
	Topic string

	// Partitions of the topic. Defaults to 4.
	Partitions int32

	// Consumers names the topic's consumers. Each has a consumer group.
	Consumers []string

	// Inspect lists commands that show the tables after a run. SCHEMA is
	// replaced by the schema name.
	Inspect []string
}

// Run holds the services and resources of one run. Create one with [Open] and
// close it after use.
type Run struct {
	// Out receives all output.
	Out io.Writer

	Server *database.Server
	Kafka  *broker.Kafka
	Pool   *pgxpool.Pool

	// Schema and Topic are unique to this run.
	Schema string
	Topic  string

	setup Setup
	began time.Time
}

// Open starts or connects to the services and creates the schema, the tables
// and the topic.
func Open(ctx context.Context, out io.Writer, setup Setup) (r *Run, err error) {
	suffix := strings.ToLower(rand.Text()[:8])
	r = &Run{Out: out, Schema: "semel_" + setup.Name + "_" + suffix, setup: setup, began: time.Now()}
	defer func() {
		if err != nil {
			err = errors.Join(err, r.Close(ctx))
		}
	}()
	r.Server, err = database.Open(ctx, func(text string) { r.Logf("%s", text) })
	if err != nil {
		return r, err
	}
	r.Kafka, err = broker.Open(ctx)
	if err != nil {
		return r, err
	}
	r.Logf("%s", r.Kafka.About)
	switch {
	case setup.Topic == "":
		r.Topic = r.Schema
	case r.Kafka.Own:
		r.Topic = setup.Topic
	default:
		r.Topic = setup.Topic + "." + suffix
	}
	r.Pool, err = database.NewPool(ctx, r.Server.URL, r.Schema, "example", setup.Connections)
	if err != nil {
		return r, err
	}
	return r, r.prepare(ctx)
}

func (r *Run) prepare(ctx context.Context) error {
	if _, err := schema.Up(ctx, r.Pool, r.Schema, 0); err != nil {
		return err
	}
	if _, err := r.Pool.Exec(ctx, r.setup.Tables); err != nil {
		return fmt.Errorf("create example tables: %w", err)
	}
	partitions := r.setup.Partitions
	if partitions == 0 {
		partitions = 4
	}
	return r.Kafka.CreateTopic(ctx, r.Topic, partitions)
}

// Close removes the run's resources and stops embedded services, even if ctx is
// cancelled.
func (r *Run) Close(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	var errs []error
	if r.Pool != nil {
		errs = append(errs, r.cleanUp(ctx))
		r.Pool.Close()
	}
	if r.Kafka != nil {
		r.Kafka.Close()
	}
	if r.Server != nil {
		r.Server.Close()
	}
	return errors.Join(errs...)
}

// cleanUp removes the run's resources from external servers.
func (r *Run) cleanUp(ctx context.Context) error {
	var errs []error
	if !r.Kafka.Own {
		for _, consumer := range r.setup.Consumers {
			r.Kafka.DeleteGroup(ctx, r.Services("").Group(consumer), consumer)
		}
		errs = append(errs, r.Kafka.DeleteTopic(ctx, r.Topic))
	}
	if !r.Server.Own && !r.setup.Keep {
		if _, err := r.Pool.Exec(ctx, "DROP SCHEMA IF EXISTS "+pgx.Identifier{r.Schema}.Sanitize()+" CASCADE"); err != nil {
			errs = append(errs, fmt.Errorf("drop schema %s: %w: drop it manually", r.Schema, err))
		}
	}
	return errors.Join(errs...)
}

// Start starts child processes. Pass them to [Run.Work], which stops them.
func (r *Run) Start(members ...procs.Member) (*procs.Group, error) {
	return procs.Start(r.setup.Verbose, members...)
}

// Logf prints a line prefixed with the elapsed time.
func (r *Run) Logf(format string, args ...any) {
	fmt.Fprintf(r.Out, "%5.1fs  %s\n", time.Since(r.began).Seconds(), fmt.Sprintf(format, args...))
}
