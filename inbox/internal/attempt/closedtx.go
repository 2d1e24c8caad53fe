package attempt

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// target returns the transaction for a handler's statement. After the handler has returned,
// the real one may still be open, and in use by the next handler of a batch.
func (tx *handlerTx) target() pgx.Tx {
	if tx.returned.Load() {
		return closedTx{}
	}
	return tx.Tx
}

// closedTx refuses the methods that [handlerTx] calls, without touching a connection.
type closedTx struct{ pgx.Tx }

func (closedTx) Begin(context.Context) (pgx.Tx, error)                  { return nil, pgx.ErrTxClosed }
func (closedTx) Commit(context.Context) error                           { return pgx.ErrTxClosed }
func (closedTx) Rollback(context.Context) error                         { return pgx.ErrTxClosed }
func (closedTx) QueryRow(context.Context, string, ...any) pgx.Row       { return closedRows{} }
func (closedTx) SendBatch(context.Context, *pgx.Batch) pgx.BatchResults { return closedResults{} }

func (closedTx) Exec(context.Context, string, ...any) (pgconn.CommandTag, error) {
	return closedResults{}.Exec()
}

func (closedTx) Query(context.Context, string, ...any) (pgx.Rows, error) {
	return closedResults{}.Query()
}

func (closedTx) Prepare(context.Context, string, string) (*pgconn.StatementDescription, error) {
	return nil, pgx.ErrTxClosed
}

func (closedTx) CopyFrom(context.Context, pgx.Identifier, []string, pgx.CopyFromSource) (int64, error) {
	return 0, pgx.ErrTxClosed
}

type closedResults struct{}

func (closedResults) Exec() (pgconn.CommandTag, error) { return pgconn.CommandTag{}, pgx.ErrTxClosed }
func (closedResults) Query() (pgx.Rows, error)         { return closedRows{}, pgx.ErrTxClosed }
func (closedResults) QueryRow() pgx.Row                { return closedRows{} }
func (closedResults) Close() error                     { return pgx.ErrTxClosed }
func (closedResults) Tx() pgx.Tx                       { return closedTx{} }

// closedRows has the methods that are valid without a row.
type closedRows struct{ pgx.Rows }

func (closedRows) Close()                                       {}
func (closedRows) Next() bool                                   { return false }
func (closedRows) Err() error                                   { return pgx.ErrTxClosed }
func (closedRows) Scan(...any) error                            { return pgx.ErrTxClosed }
func (closedRows) CommandTag() pgconn.CommandTag                { return pgconn.CommandTag{} }
func (closedRows) FieldDescriptions() []pgconn.FieldDescription { return nil }
