package doctor

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/sqlstate"
)

// DB is what the checks of a database need of a connection to it.
type DB interface {
	Begin(ctx context.Context) (pgx.Tx, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// Unread is the finding of a check that could not read the database.
func Unread(check, object string, err error) Finding {
	if sqlstate.Is(err, sqlstate.Forbidden) {
		f := Unasked(check, object, err, "connect as a role that semel migrate grants has given the rights of an operator")
		f.Failed = false // nobody has promised that it may
		return f
	}
	return Unasked(check, object, err, "see whether the database answers")
}
