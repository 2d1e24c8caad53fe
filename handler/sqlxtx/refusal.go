package sqlxtx

import (
	"context"
	"database/sql"

	"github.com/jmoiron/sqlx"

	"github.com/semel-go/semel/internal/txscope"
)

// refusal is a [Querier] whose statements all fail. It does not embed db, so that no method can reach the pool.
type refusal struct {
	txscope.Refusal
	db *sqlx.DB
}

func (r refusal) DriverName() string { return r.db.DriverName() }

func (r refusal) Rebind(query string) string { return r.db.Rebind(query) }

func (r refusal) BindNamed(query string, arg any) (string, []any, error) {
	return r.db.BindNamed(query, arg)
}

func (r refusal) QueryRowContext(ctx context.Context, query string, _ ...any) *sql.Row {
	standIn := onDriver(r.db, offline{r.Fail()})
	defer standIn.Close() //nolint:errcheck // it has no connection
	return standIn.QueryRowContext(context.WithoutCancel(ctx), query)
}

func (r refusal) QueryRowxContext(ctx context.Context, query string, _ ...any) *sqlx.Row {
	standIn := onDriver(r.db, offline{r.Fail()})
	defer standIn.Close() //nolint:errcheck // it has no connection
	return standIn.QueryRowxContext(context.WithoutCancel(ctx), query)
}

func (r refusal) GetContext(context.Context, any, string, ...any) error { return r.Fail() }

func (r refusal) SelectContext(context.Context, any, string, ...any) error { return r.Fail() }

func (r refusal) ExecContext(context.Context, string, ...any) (sql.Result, error) {
	return nil, r.Fail()
}

func (r refusal) NamedExecContext(context.Context, string, any) (sql.Result, error) {
	return nil, r.Fail()
}

func (r refusal) QueryContext(context.Context, string, ...any) (*sql.Rows, error) {
	return nil, r.Fail()
}

func (r refusal) QueryxContext(context.Context, string, ...any) (*sqlx.Rows, error) {
	return nil, r.Fail()
}

func (r refusal) PrepareContext(context.Context, string) (*sql.Stmt, error) { return nil, r.Fail() }

func (r refusal) PreparexContext(context.Context, string) (*sqlx.Stmt, error) { return nil, r.Fail() }

func (r refusal) PrepareNamedContext(context.Context, string) (*sqlx.NamedStmt, error) {
	return nil, r.Fail()
}
