package campaign

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/wire"
)

const cleanupTime = 30 * time.Second

// Run runs all groups of a campaign. It returns an error if the campaign could
// not start or was cancelled. Failures of groups are in the summary.
func Run(ctx context.Context, config Config) (Summary, error) {
	config = config.withDefaults()
	if err := checkEnvironment(config.Brokers); err != nil {
		return Summary{}, err
	}
	dir, err := os.MkdirTemp("", "semel-chaos-")
	if err != nil {
		return Summary{}, err
	}
	defer func() { _ = os.RemoveAll(dir) }()
	config.Brokers, err = config.affectedBrokers(ctx)
	if err != nil {
		return Summary{}, err
	}
	binaries, err := config.buildAll(ctx, dir)
	if err != nil {
		return Summary{}, err
	}
	var programs []string
	for _, b := range config.Brokers {
		programs = append(programs, programOf(b))
	}
	old, err := buildRevision(ctx, dir, config.Old, programs...)
	if err != nil {
		return Summary{}, err
	}
	pool, err := pgxpool.New(ctx, os.Getenv(services.PostgresVariable))
	if err != nil {
		return Summary{}, fmt.Errorf("connect to the database that %s names: %w", services.PostgresVariable, err)
	}
	defer pool.Close()

	c := &campaign{config: config, dir: dir, binaries: binaries, old: old, pool: pool, id: strings.ToLower(rand.Text()[:6])}
	specs := config.plan()
	results := make([]Result, len(specs))
	slots := make(chan struct{}, config.Parallel)
	var groups sync.WaitGroup
	for i, s := range specs {
		slots <- struct{}{}
		groups.Go(func() {
			defer func() { <-slots }()
			results[i] = c.runGroup(ctx, s)
		})
	}
	groups.Wait()
	return Summary{results}, ctx.Err()
}

// checkEnvironment returns an error for all missing service variables.
func checkEnvironment(brokers []wire.Broker) error {
	variables := map[wire.Broker]string{wire.Kafka: services.KafkaVariable, wire.RabbitMQ: services.RabbitMQVariable}
	var errs []error
	for _, variable := range []string{services.PostgresVariable, variables[wire.Kafka], variables[wire.RabbitMQ]} {
		needed := variable == services.PostgresVariable ||
			slices.ContainsFunc(brokers, func(b wire.Broker) bool { return variables[b] == variable })
		if needed && os.Getenv(variable) == "" {
			errs = append(errs, fmt.Errorf("%s is not set: use 'make chaos', which starts the services", variable))
		}
	}
	return errors.Join(errs...)
}

// campaign is one run of [Run].
type campaign struct {
	config Config
	dir    string
	old    map[string]string // old has the binaries of Config.Old, by their import paths.
	pool   *pgxpool.Pool

	// binaries holds the path of each built program, by its import path.
	binaries map[string]string

	// id is part of all names, so that concurrent campaigns do not meet.
	id string

	mu sync.Mutex // guards config.Progress
}

// runGroup runs the scenario for one broker and point, in a schema of its own.
func (c *campaign) runGroup(ctx context.Context, s spec) Result {
	run := c.consumers
	switch s.broker {
	case wire.Calls, wire.TypedCalls:
		run = c.clients
	case wire.Archive:
		run = c.archivers
	}
	db := newStore(c.pool, strings.ReplaceAll(fmt.Sprintf("chaos_%s_%s_%s", c.id, s.broker, s.point), "-", "_"))
	result := Result{spec: s}
	err := db.create(ctx)
	if err == nil {
		err = run(ctx, db, &result)
	}
	result.Err = errors.Join(err, finally(ctx, db.drop))
	for _, note := range result.Notes {
		c.logOf(s)("%s", note)
	}
	if result.Err != nil {
		c.logOf(s)("%v", result.Err)
	}
	return result
}

// finally runs a step that must happen even if ctx has ended, within cleanupTime.
func finally(ctx context.Context, step func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	return step(ctx)
}

// logOf returns a function that writes a line of progress for one group.
func (c *campaign) logOf(s spec) func(format string, args ...any) {
	return func(format string, args ...any) {
		c.mu.Lock()
		defer c.mu.Unlock()
		fmt.Fprintf(c.config.Progress, "%-11s %-13s %s\n", s.broker, s.point, fmt.Sprintf(format, args...))
	}
}
