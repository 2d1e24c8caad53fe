package metrics

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/singleflight"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/schema"
)

const (
	// maxCounted bounds the rows behind one count. It is lower than the console's limit, because
	// scrapes go on while no person looks.
	maxCounted = 100_000

	// accessShare limits checkPrivileges to a sixth of the timeout.
	accessShare = 6
)

// Backlog reports the state of one schema as metrics. It is safe for concurrent use.
type Backlog struct {
	pool      *pgxpool.Pool
	schema    string
	store     health.Store
	timeout   time.Duration
	logger    *slog.Logger
	consumers Labels // bounds the names of consumers in labels
	isRelay   bool   // set by [RelayBacklog]

	// reading lets only one read run at a time. That read owns the fields below.
	reading singleflight.Group

	// failing holds the tables whose last read failed.
	failing map[string]bool

	// outboxOnly is set while a relay lacks the operator's privileges.
	outboxOnly bool
}

// NewBacklog validates its arguments and does no I/O. Zero values mean the default schema,
// 5 s and [slog.Default]. Without a pool, the backlog has no series.
func NewBacklog(pool *pgxpool.Pool, schemaName string, timeout time.Duration, logger *slog.Logger) (*Backlog, error) {
	err := schema.CheckName(cmp.Or(schemaName, schema.Default))
	if timeout < 0 {
		err = errors.Join(err, fmt.Errorf("the value of Timeout is %s; it must not be negative", timeout))
	}
	if err != nil {
		return nil, err
	}
	return OperatorBacklog(pool, schemaName, timeout, logger), nil
}

// OperatorBacklog is [NewBacklog] for valid arguments.
func OperatorBacklog(pool *pgxpool.Pool, schemaName string, timeout time.Duration, logger *slog.Logger) *Backlog {
	schemaName = cmp.Or(schemaName, schema.Default)
	return &Backlog{
		pool: pool, schema: schemaName, store: health.NewStore(schemaName).WithLimit(maxCounted),
		timeout: cmp.Or(timeout, 5*time.Second), logger: cmp.Or(logger, slog.Default()), failing: map[string]bool{},
	}
}

// RelayBacklog is like [OperatorBacklog] while the role has the operator's privileges.
// Otherwise it reads only the outbox and its concerns, and the other tables have no series at all.
func RelayBacklog(pool *pgxpool.Pool, schemaName string, timeout time.Duration, logger *slog.Logger) *Backlog {
	b := OperatorBacklog(pool, schemaName, timeout, logger)
	b.isRelay, b.outboxOnly = true, true
	return b
}

// Read adds the backlogs to s, within the timeout. A table that cannot be read has only the series
// [BacklogUp], with the value 0. Concurrent calls share one read, which uses the first caller's ctx.
func (b *Backlog) Read(ctx context.Context, s *Snapshot) {
	if b.pool == nil {
		return
	}
	shared, _, _ := b.reading.Do("", func() (any, error) { return b.read(ctx), nil })
	maps.Copy(s.Values, shared.(*Snapshot).Values)
}

func (b *Backlog) read(ctx context.Context) *Snapshot {
	ctx, cancel := context.WithTimeout(ctx, b.timeout)
	defer cancel()
	if b.isRelay {
		b.checkPrivileges(ctx)
	}
	read, tables, concerns := b.store.Read, allTables(), "concerns"
	if b.outboxOnly {
		read, tables, concerns = b.store.ReadOutbox, []table{outboxTable()}, "outbox_concerns"
	}
	v := view{Snapshot: NewSnapshot(), state: read(ctx, b.pool), consumers: &b.consumers}
	for _, t := range tables {
		b.report(ctx, v.Snapshot, t.name, v.addTable(t))
	}
	b.report(ctx, v.Snapshot, concerns, v.addConcerns())
	return v.Snapshot
}

// checkPrivileges asks whether the relay's role may read all tables, because a refused read in every
// scrape would fill PostgreSQL's log. If the check itself fails, the previous result stays in force.
func (b *Backlog) checkPrivileges(ctx context.Context) {
	deadline, _ := ctx.Deadline()
	ctx, cancel := context.WithTimeout(ctx, time.Until(deadline)/accessShare)
	defer cancel()
	err := schema.CheckAccess(ctx, b.pool, b.schema, schema.Operator)
	if err == nil || errors.Is(err, schema.ErrForbidden) {
		b.outboxOnly = err != nil
	}
}

// report adds the series [BacklogUp] for a table. It logs err only if the table's previous read did not fail.
func (b *Backlog) report(ctx context.Context, s *Snapshot, table string, err error) {
	if err != nil && !b.failing[table] && !errors.Is(ctx.Err(), context.Canceled) {
		b.logger.WarnContext(ctx, "backlog not read: its metrics are missing", slog.String("table", table), slog.Any("error", err))
	}
	b.failing[table] = err != nil
	s.add(BacklogUp, flag(err == nil), table)
}
