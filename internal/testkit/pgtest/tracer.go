package pgtest

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// Tracer is a pgx tracer that calls its hooks on the goroutine that uses the connection, so a hook
// can delay a statement. Each hook may be nil. Tracer is safe for concurrent use if its hooks are.
type Tracer struct {
	// BeforeQuery and AfterQuery surround each statement that is sent alone. They see no batches.
	BeforeQuery, AfterQuery func(Statement)

	// BeforeBatch runs before a batch is sent.
	BeforeBatch func([]Statement)

	// AfterBatchQuery runs for each statement of a batch when pgx has read its result.
	AfterBatchQuery func(Statement)

	// AfterBatch runs at the end of a batch, with its error.
	AfterBatch func(error)
}

// Statement describes a statement to the hooks of a [Tracer].
type Statement struct {
	SQL  string
	Args []any

	// Deadline is the deadline of the statement's context, or zero.
	Deadline time.Time

	// Rows and Err are the result. They are zero before the statement has run.
	Rows int64
	Err  error
}

type statementKey struct{}

// TraceQueryStart implements [pgx.QueryTracer].
func (t Tracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	s := newStatement(ctx, data.SQL, data.Args)
	if t.BeforeQuery != nil {
		t.BeforeQuery(s)
	}
	return context.WithValue(ctx, statementKey{}, s)
}

// TraceQueryEnd implements [pgx.QueryTracer].
func (t Tracer) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	if s, ok := ctx.Value(statementKey{}).(Statement); ok && t.AfterQuery != nil {
		s.Rows, s.Err = data.CommandTag.RowsAffected(), data.Err
		t.AfterQuery(s)
	}
}

// TraceBatchStart implements [pgx.BatchTracer].
func (t Tracer) TraceBatchStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchStartData) context.Context {
	if t.BeforeBatch != nil {
		var batch []Statement
		for _, q := range data.Batch.QueuedQueries {
			batch = append(batch, newStatement(ctx, q.SQL, q.Arguments))
		}
		t.BeforeBatch(batch)
	}
	return ctx
}

// TraceBatchQuery implements [pgx.BatchTracer].
func (t Tracer) TraceBatchQuery(ctx context.Context, _ *pgx.Conn, data pgx.TraceBatchQueryData) {
	if t.AfterBatchQuery != nil {
		s := newStatement(ctx, data.SQL, data.Args)
		s.Rows, s.Err = data.CommandTag.RowsAffected(), data.Err
		t.AfterBatchQuery(s)
	}
}

// TraceBatchEnd implements [pgx.BatchTracer].
func (t Tracer) TraceBatchEnd(_ context.Context, _ *pgx.Conn, data pgx.TraceBatchEndData) {
	if t.AfterBatch != nil {
		t.AfterBatch(data.Err)
	}
}

func newStatement(ctx context.Context, sql string, args []any) Statement {
	deadline, _ := ctx.Deadline()
	return Statement{SQL: sql, Args: args, Deadline: deadline}
}
