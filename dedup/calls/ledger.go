package calls

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/semaphore"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/schema"
)

const (
	defaultGrace            = 5 * time.Second
	defaultStatementTimeout = 5 * time.Second
)

// Config holds the optional settings of a [Ledger]. The zero value is ready to use.
type Config struct {
	// Schema is the schema that holds Semel's tables. Defaults to [schema.Default]. If you leave it
	// empty, the call ledger rejects the calls of a consumer that uses a different schema.
	Schema string

	// Lease is how long a call is reserved for one worker before another worker can take it over.
	// Defaults to [Options.Timeout] plus Grace, which is also the minimum.
	Lease time.Duration

	// Grace is the extra time that Semel allows after a request times out, because the request
	// might still be in transit or running at the provider. If the database fails after a call, the
	// call ledger also keeps trying to record the outcome for this long. Defaults to 5 s.
	Grace time.Duration

	// MaxResult is the maximum size of a stored result, in bytes. If a call returns a larger
	// result, the call still counts as done, and is not repeated. See [ErrNotKept]. Defaults to 1
	// MiB.
	MaxResult int

	// StatementTimeout is the timeout for each SQL statement that the call ledger runs, and for
	// each wait for a synchronous standby. Defaults to 5 s.
	StatementTimeout time.Duration

	// Codec encodes call results and error response bodies before they are stored, usually to
	// encrypt them. By default, results and error responses are stored unchanged.
	Codec handler.Codec

	// Logger receives warnings and errors. Defaults to [slog.Default].
	Logger *slog.Logger

	// Trace, if set, is called synchronously at each stage of a call (see [Point]). It must be safe
	// for concurrent use.
	Trace func(ctx context.Context, p Point, c Call)
}

func (c Config) withDefaults() Config {
	c.Schema = cmp.Or(c.Schema, schema.Default)
	c.Grace = cmp.Or(c.Grace, defaultGrace)
	c.MaxResult = cmp.Or(c.MaxResult, callstore.MaxResult)
	c.StatementTimeout = cmp.Or(c.StatementTimeout, defaultStatementTimeout)
	c.Logger = display.BoundedLogger(cmp.Or(c.Logger, slog.Default()))
	return c
}

func (c Config) validate() error {
	var errs []error
	if err := schema.CheckName(c.Schema); err != nil {
		errs = append(errs, err)
	}
	for _, d := range []struct {
		name  string
		value time.Duration
	}{{"Lease", c.Lease}, {"Grace", c.Grace}, {"StatementTimeout", c.StatementTimeout}} {
		if d.value < 0 {
			errs = append(errs, fmt.Errorf("%s is %s; it must not be negative", d.name, d.value))
		}
	}
	if c.MaxResult < 0 {
		errs = append(errs, fmt.Errorf("MaxResult is %d; it must not be negative", c.MaxResult))
	}
	return errors.Join(errs...)
}

// Ledger is the call ledger. It records external calls and their results in the database, so that
// each call takes effect only once. It is safe for concurrent use.
type Ledger struct {
	pool    *primary.Pool
	barrier *durable.Barrier // waits until a synchronous standby has the ledger's commits
	cfg     Config
	sql     sqlfiles.Set

	// namesNoSchema is set if the caller has left Config.Schema empty.
	namesNoSchema bool

	// warned holds the consumers that have made a call inside a transaction.
	warned sync.Map

	stepsWithoutKey stepSet

	// limits remembers the rate limits that have held calls back.
	limits knownLimits

	// starts limits how many calls run their first statement at the same time. Hundreds of workers would
	// otherwise fill the pool's queue, ahead of outage checks, renewals of leases and the results of calls.
	starts *semaphore.Weighted
}

// New returns a call ledger that uses pool, or an error if pool is nil or cfg is invalid. It does
// no I/O. The caller closes the pool.
func New(pool *pgxpool.Pool, cfg Config) (*Ledger, error) {
	namesNoSchema := cfg.Schema == ""
	cfg = cfg.withDefaults()
	err := cfg.validate()
	if pool == nil {
		err = errors.Join(errors.New("pool is nil"), err)
	}
	if err != nil {
		return nil, fmt.Errorf("configure call ledger: %w", err)
	}
	return &Ledger{
		pool:    primary.Watch(pool),
		barrier: durable.NewBarrier(pool, cfg.StatementTimeout),
		starts:  semaphore.NewWeighted(int64(control.HandlerConns(pool.Config().MaxConns))),
		cfg:     cfg,
		sql:     sqlfiles.Load(queryFiles, cfg.Schema),

		namesNoSchema: namesNoSchema,
	}, nil
}

func (l *Ledger) checkSchema(ctx context.Context) error {
	if !l.namesNoSchema {
		return nil
	}
	return control.CheckUnnamedSchema(ctx, "calls.Config{Schema: %s}", "once every message that has a call in the default schema has finished")
}

func (l *Ledger) trace(ctx context.Context, p Point, c Call) {
	if l.cfg.Trace != nil {
		l.cfg.Trace(ctx, p, c)
	}
}

// bounded returns the context for one statement. It ignores the cancellation of
// ctx, which would leave it unknown whether the statement committed.
func (l *Ledger) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), l.cfg.StatementTimeout)
}
