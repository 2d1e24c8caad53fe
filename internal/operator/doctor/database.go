package doctor

import (
	"context"
	"embed"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

//go:embed queries/*.sql
var queryFiles embed.FS

// DB is the database connection that the checks use.
type DB interface {
	Begin(ctx context.Context) (pgx.Tx, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// QueryFailed returns the finding of a check that could not read the database.
func QueryFailed(check, object string, err error) Finding {
	if sqlstate.Is(err, sqlstate.Forbidden) {
		f := CheckFailed(check, object, err, "connect as a role with the operator privileges from semel migrate grants")

		// Failed would make semel doctor exit with an error. The role is not required to have this privilege,
		// so the finding only says that the check has not run.
		f.Failed = false
		return f
	}
	return CheckFailed(check, object, err, "check that the database is reachable")
}
