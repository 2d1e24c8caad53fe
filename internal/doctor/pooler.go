package doctor

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/pooler"
)

// Pooler is what stands between us and the database.
type Pooler struct {
	Between bool // there is one
	Loses   bool // statements that a connection has prepared
}

// FindPooler looks with two connections that were made in the same way.
// After it has returned an error, or a
// pooler that loses statements, neither is fit for more.
func FindPooler(ctx context.Context, first, second *pgx.Conn) (Pooler, error) {
	between, err := pooler.IsBetween(ctx, first)
	if err != nil {
		return Pooler{}, fmt.Errorf("look for a pooler before the database: %w", err)
	}
	if !between {
		return Pooler{}, nil
	}
	err = pooler.Try(ctx, first, second)
	if pooler.Lost(err) {
		return Pooler{Between: true, Loses: true}, nil
	}
	if err != nil {
		return Pooler{}, fmt.Errorf("find out whether prepared statements last behind the pooler: %w", err)
	}
	return Pooler{Between: true}, nil
}

const poolerCheck = "pooler"

// Check tells whether programs that connect in the same way can live with the
// pooler. They rely on prepared statements in mode cache_statement, pgx's default.
func (p Pooler) Check(mode pgx.QueryExecMode) Finding {
	f := Finding{Check: poolerCheck, Level: OK}
	switch {
	case !p.Between:
		f.Found = "no pooler is between"
	case !p.Loses:
		f.Found = "a pooler is between, and prepared statements last"
	case mode != pgx.QueryExecModeCacheStatement:
		f.Found = "a pooler in transaction mode is between, and the connection string asks for no prepared statements"
	default:
		f.Level = Problem
		f.Found = "a pooler in transaction mode is between, and loses prepared statements"
		f.Why = "pgx relies on them by default: consumers do not start, and of other programs any statement can fail at any time"
		f.Do = pooler.Remedy
	}
	return f
}
