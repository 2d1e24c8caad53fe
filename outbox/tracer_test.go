package outbox_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// beforeEach returns hooks that call do before each statement, whether it is sent alone or in a batch.
func beforeEach(do func(sql string, args []any)) pgtest.Tracer {
	return pgtest.Tracer{
		BeforeQuery: func(s pgtest.Statement) { do(s.SQL, s.Args) },
		BeforeBatch: func(batch []pgtest.Statement) {
			for _, s := range batch {
				do(s.SQL, s.Args)
			}
		},
	}
}

// afterEach returns hooks that call do after each statement, whether it is sent alone or in a batch.
func afterEach(do func(sql string, rows int64)) pgtest.Tracer {
	hook := func(s pgtest.Statement) { do(s.SQL, s.Rows) }
	return pgtest.Tracer{AfterQuery: hook, AfterBatchQuery: hook}
}

// isRead reports whether a statement reads events from a position. That position is its
// first argument.
func isRead(sql string) bool { return strings.Contains(sql, "WHERE o.seq > $1") }

// beforeRead returns hooks that call do before each read from a position.
func beforeRead(do func(after int64)) pgtest.Tracer {
	return beforeEach(func(sql string, args []any) {
		if isRead(sql) {
			do(args[0].(int64))
		}
	})
}

// afterRead returns hooks that call do after each read that has found events.
func afterRead(do func(rows int64)) pgtest.Tracer {
	return afterEach(func(sql string, rows int64) {
		if isRead(sql) && rows > 0 {
			do(rows)
		}
	})
}

// hookedPool returns a pool for a relay whose statements pass the hooks.
func (b *testBundle) hookedPool(t *testing.T, hooks pgtest.Tracer) *pgxpool.Pool {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	cfg.MaxConns = 6
	cfg.ConnConfig.Tracer = hooks
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}
