package doctor

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/postgres/pooler"
)

// Pooler describes a connection pooler in front of the database.
type Pooler struct {
	// Present is set if a pooler was detected.
	Present bool

	// LosesStatements is set if the pooler loses prepared statements.
	LosesStatements bool
}

// FindPooler uses two identically configured connections to detect a pooler, such as PgBouncer. If it fails,
// or the pooler loses prepared statements, the caller must not use these connections again.
func FindPooler(ctx context.Context, first, second *pgx.Conn) (Pooler, error) {
	present, err := pooler.IsBetween(ctx, first)
	if err != nil {
		return Pooler{}, fmt.Errorf("detect a connection pooler: %w", err)
	}
	if !present {
		return Pooler{}, nil
	}
	err = pooler.Try(ctx, first, second)
	if pooler.Lost(err) {
		return Pooler{Present: true, LosesStatements: true}, nil
	}
	if err != nil {
		return Pooler{}, fmt.Errorf("test prepared statements behind the pooler: %w", err)
	}
	return Pooler{Present: true}, nil
}

const poolerCheck = "pooler"

// Check reports whether programs that use mode work with the pooler. The mode
// cache_statement, pgx's default, needs prepared statements.
func (p Pooler) Check(mode pgx.QueryExecMode) Finding {
	f := Finding{Check: poolerCheck, Level: OK}
	switch {
	case !p.Present:
		f.Found = "no pooler detected"
	case !p.LosesStatements:
		f.Found = "the pooler keeps prepared statements"
	case mode != pgx.QueryExecModeCacheStatement:
		f.Found = "the pooler is in transaction mode, and the connection string disables prepared statements"
	default:
		f.Level = Problem
		f.Found = "the pooler is in transaction mode and loses prepared statements"
		f.Why = "pgx relies on them by default: consumers do not start, and any statement of another program can fail"
		f.Do = pooler.Remedy
	}
	return f
}
