package metrics

import (
	"cmp"
	"context"
	"embed"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/singleflight"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/schema"
)

//go:embed queries
var queries embed.FS

// maxCounted bounds the rows behind one figure.
const maxCounted = 100_000

// Backlog reads the backlogs of one schema. It is safe for concurrent use.
type Backlog struct {
	pool      *pgxpool.Pool
	schema    string
	timeout   time.Duration
	logger    *slog.Logger
	limit     int
	consumers Labels

	// reading lets only one read run at a time. That read owns the fields below.
	reading singleflight.Group
	tables  []*table

	// ofOutbox replaces tables while outboxOnly is set. Only a relay has it.
	ofOutbox   []*table
	outboxOnly bool
}

// A table has one statement. Each row names a figure, a consumer and a state. It then has
// the value, and whether that is only a lower bound.
type table struct {
	name, statement string
	failing         bool

	// state is set in place of a statement for the concerns, which span tables.
	state func(context.Context, health.DB) *health.State
}

// NewBacklog validates its arguments and does no I/O. Zero values mean the default schema,
// 5 s and [slog.Default]. Without a pool, the backlog has no figures.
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
	sql := sqlfiles.Load(queries, schemaName)
	return &Backlog{
		pool: pool, schema: schemaName, timeout: cmp.Or(timeout, 5*time.Second), logger: cmp.Or(logger, slog.Default()), limit: maxCounted,
		tables: []*table{
			{name: "calls", statement: sql("calls")},
			{name: "outbox", statement: sql("outbox")},
			{name: "dead_letters", statement: sql("dead_letters")},
			{name: "inbox_messages", statement: sql("inbox_messages")},
			{name: "losses", statement: sql("losses")},
			{name: "concerns", state: health.NewStore(schemaName).Read}, // the last one gets all time that is left
		},
	}
}

// RelayBacklog is like [OperatorBacklog] while the role has the operator's privileges.
// Otherwise it reads only the outbox and its concerns, and the other tables have no series at all.
func RelayBacklog(pool *pgxpool.Pool, schemaName string, timeout time.Duration, logger *slog.Logger) *Backlog {
	b := OperatorBacklog(pool, schemaName, timeout, logger)
	b.outboxOnly, b.ofOutbox = true, []*table{
		{name: "outbox", statement: sqlfiles.Load(queries, b.schema)("outbox")},
		{name: "outbox_concerns", state: health.NewStore(b.schema).ReadOutbox},
	}
	return b
}

// Read adds the backlogs to s, within the timeout. A table that cannot be read has only
// [BacklogUp], with the value 0. Concurrent calls share one read, under the first ctx.
func (b *Backlog) Read(ctx context.Context, s *Snapshot) {
	if b.pool == nil {
		return
	}
	shared, _, _ := b.reading.Do("", func() (any, error) { return b.read(ctx), nil })
	maps.Copy(s.Values, shared.(*Snapshot).Values)
}

func (b *Backlog) read(ctx context.Context) *Snapshot {
	deadline := time.Now().Add(b.timeout)
	if outer, ok := ctx.Deadline(); ok && outer.Before(deadline) {
		deadline = outer
	}
	all, tables := NewSnapshot(), b.readable(ctx, time.Until(deadline)/time.Duration(len(b.tables)))
	for i, t := range tables {
		// A locked table must leave time for the later ones.
		share := time.Until(deadline) / time.Duration(len(tables)-i)
		part, err := b.readTable(ctx, t, share)
		maps.Copy(all.Values, part.Values)
		if err != nil && !t.failing && !errors.Is(ctx.Err(), context.Canceled) {
			b.logger.WarnContext(ctx, "backlog not read: its metrics are missing", slog.String("table", t.name), slog.Any("error", err))
		}
		t.failing = err != nil
		all.add(BacklogUp, flag(err == nil), t.name)
	}
	return all
}

// readable asks for a relay's privileges first, because a refused read would fill the
// server's log. Without an answer, the last one holds.
func (b *Backlog) readable(ctx context.Context, timeout time.Duration) []*table {
	if b.ofOutbox != nil {
		ctx, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		err := schema.CheckAccess(ctx, b.pool, b.schema, schema.Operator)
		if err == nil || errors.Is(err, schema.ErrForbidden) {
			b.outboxOnly = err != nil
		}
	}
	if b.outboxOnly {
		return b.ofOutbox
	}
	return b.tables
}

func (b *Backlog) readTable(ctx context.Context, t *table, timeout time.Duration) (*Snapshot, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if t.state != nil {
		return b.judge(t.state(ctx, b.pool))
	}
	var figure, consumer, state string
	var value float64
	var truncated bool
	s := NewSnapshot()
	s.add(BacklogTruncated, 0, t.name)
	// This mode needs no prepared statement, so it works behind every pooler.
	rows, _ := b.pool.Query(ctx, t.statement, pgx.QueryExecModeExec, b.limit) // ForEachRow returns the error
	_, err := pgx.ForEachRow(rows, []any{&figure, &consumer, &state, &value, &truncated}, func() error {
		s.add(BacklogTruncated, flag(truncated), t.name)
		if !truncated || value > 0 { // a lower bound of 0 would look like an empty backlog
			b.addFigure(s, figure, consumer, state, value)
		}
		return nil
	})
	if err != nil {
		return NewSnapshot(), err
	}
	return s, nil
}

func (b *Backlog) addFigure(s *Snapshot, figure, consumer, state string, value float64) {
	switch figure {
	case "events":
		s.add(Events, value, state)
	case "event_age":
		s.add(EventAge, value, state)
	case "dead_letters":
		s.add(OpenLetters, value, b.consumers.Of(consumer))
	case "unknown_calls":
		s.add(UnknownCalls, value, b.consumers.Of(consumer))
	case "losses":
		s.add(Losses, value, b.consumers.Of(consumer))
	case "stored_messages":
		s.add(StoredMessages, value, b.consumers.Of(consumer), state)
	case "stored_age":
		s.add(StoredAge, value, b.consumers.Of(consumer))
	case "ready_age":
		s.add(ReadyAge, value, b.consumers.Of(consumer))
	}
}
