package relay

import (
	"context"
	"embed"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/layout"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queryFiles embed.FS

// Relay reads the outbox and publishes its events. It is safe for concurrent use.
type Relay struct {
	env       *env
	publisher handler.Publisher
	written   signal // written tells the reader that events were written.

	// usable reports that the start checks passed when they last ran.
	usable atomic.Bool

	// hasSetup is set once the set-up for Citus has passed its check. Ready and reopen then skip that check,
	// because stopping a running relay would save no event.
	hasSetup atomic.Bool

	// isRunning is set while Run is past its start. The start checks then skip the destination: a conflict
	// stops only the publishing, and must not make the whole service unready. See [binding].
	isRunning atomic.Bool

	// isTopologyAdmitted is set once [Relay.AdmitTopology] has passed.
	isTopologyAdmitted atomic.Bool

	// attempts is a context that bounds all attempts to publish. EndAttempts cancels it, which ends the
	// present attempts and all future ones. A semel.Service calls EndAttempts during its shutdown.
	attempts    context.Context //nolint:containedctx // It is a signal for all runs.
	EndAttempts context.CancelFunc
}

// env holds the settings and dependencies that all components of a relay share.
type env struct {
	cfg         Config
	db          database
	sql         sqlfiles.Set
	log         *slog.Logger // log adds the relay's name to each line.
	counters    *counters
	listenConns *listenConns // listenConns has the LISTEN connections that the relays of the pool share.
}

// on returns a copy of e whose reads fail unless this server answers them.
func (e env) on(server durable.Server) *env {
	e.db.server = &server
	return &e
}

// New returns a relay. It does no I/O.
func New(pool *pgxpool.Pool, publisher handler.Publisher, cfg Config) *Relay {
	attempts, endAttempts := context.WithCancel(context.Background())
	return &Relay{
		env: &env{
			cfg:         cfg,
			db:          database{pool: primary.Watch(pool).ShareOf(cfg.Schema)},
			sql:         sqlfiles.Load(queryFiles, cfg.Schema),
			log:         cfg.Logger.With(slog.String("relay", cfg.Name)),
			counters:    &counters{},
			listenConns: listenConnsOf(pool),
		},
		publisher:   publisher,
		written:     newSignal(),
		attempts:    attempts,
		EndAttempts: endAttempts,
	}
}

// Wake makes an idle relay poll immediately.
func (r *Relay) Wake() { r.written.send() }

// Run publishes events until ctx ends. outbox.Relay.Run has the contract.
//
// The relay's state, such as its position in the table, is valid only for one server, one table and one
// sequence. If any of them is replaced, the current [run] ends, and a new one starts with an empty state.
func (r *Relay) Run(ctx context.Context) error {
	outbox, err := r.open(ctx)
	if err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return fmt.Errorf("start relay: %w", err)
	}
	if err := r.AdmitTopology(ctx, time.Now().Add(control.StartPatience)); err != nil {
		return err
	}
	r.isRunning.Store(true)
	defer r.isRunning.Store(false)
	self := r.newMember()

	// Attend records the relay's start now, and the function that it returns records the shutdown. Its
	// argument is a consumer's source, which a relay does not have.
	defer self.activity.Attend(nil)()
	defer r.watchTopology(ctx, self)()
	for outbox != nil {
		if refusal := r.newRun(outbox, self).publish(ctx, r.attempts); refusal != nil {
			r.awaitMove(ctx, self, refusal)
		}
		outbox = r.reopen(ctx)
	}
	return nil
}

// Ready returns nil if the relay can work. outbox.Relay.Ready has the contract.
func (r *Relay) Ready(ctx context.Context) error {
	if !r.usable.Load() {
		if _, err := r.open(ctx); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, r.env.cfg.StatementTimeout)
	defer cancel()
	return r.env.db.pool.RequireWritable(ctx)
}

// open runs the start checks, and returns the outbox. It checks the publisher's settings, the schema's version,
// the role's rights, the layout of the tables, the destination, and the outbox's sequence.
func (r *Relay) open(ctx context.Context) (_ *table, err error) {
	defer func() { r.usable.Store(err == nil) }()
	if known := relayhint.DestinationOf(r.publisher); known != nil && known.Invalid != nil {
		return nil, fmt.Errorf("the publisher's settings are invalid: %w", known.Invalid)
	}
	pool, cfg := r.env.db.pool.Pool, r.env.cfg
	ctx, cancel := context.WithTimeout(ctx, 3*cfg.StatementTimeout)
	defer cancel()
	if err := schema.Check(ctx, pool, cfg.Schema); err != nil {
		return nil, err
	}
	if err := schema.CheckAccess(ctx, pool, cfg.Schema, schema.Relay); err != nil {
		return nil, err
	}
	tables, err := layout.Read(ctx, pool, cfg.Schema)
	if err != nil {
		return nil, err
	}
	if err := tables.CheckLocal(); err != nil {
		return nil, err
	}
	if err := tables.CheckSetup(); err != nil && !r.hasSetup.Load() {
		return nil, err
	}
	r.hasSetup.Store(true)
	if !r.isRunning.Load() {
		if err := r.checkDestination(ctx); err != nil {
			return nil, err
		}
	}
	return openTable(ctx, r.env)
}

// reopen repeats the start checks until they pass, and logs the obstacle once a
// minute. It returns nil when ctx has ended.
func (r *Relay) reopen(ctx context.Context) *table {
	var logged pace.Throttle
	for {
		outbox, err := r.open(ctx)
		switch {
		case ctx.Err() != nil:
			return nil
		case err == nil:
			r.env.log.InfoContext(ctx, "relay passed its startup checks: resuming")
			return outbox
		case !logged.DueEvery(time.Minute):
		case sqlstate.IsOutage(err) || sqlstate.IsUnanswered(err):
			r.env.log.ErrorContext(ctx, "relay cannot read the outbox: retrying", slog.Any("error", err))
		default:
			r.env.log.ErrorContext(ctx, "relay has stopped publishing until the outbox is repaired", slog.Any("error", err))
		}
		pace.Sleep(inspectEvery, ctx.Done())
	}
}
