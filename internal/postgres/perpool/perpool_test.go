package perpool_test

import (
	"runtime"
	"testing"
	"weak"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/perpool"
)

// part refers to its pool, as the real values do.
type part struct{ pool *pgxpool.Pool }

func partOf(s *perpool.Shared[part], pool *pgxpool.Pool) *part {
	return s.Of(pool, func() *part { return &part{pool} })
}

func TestShared_OneValueForEachPool(t *testing.T) {
	t.Parallel()

	var s perpool.Shared[part]
	pool := new(pgxpool.Pool)
	first := partOf(&s, pool)

	runtime.GC()

	require.Same(t, first, partOf(&s, pool))
	require.NotSame(t, first, partOf(&s, new(pgxpool.Pool)))
}

// A program may open and close a pool for each tenant, for years.
func TestShared_KeepsNoPoolAlive(t *testing.T) {
	t.Parallel()

	var s perpool.Shared[part]
	pool := weak.Make(partOf(&s, new(pgxpool.Pool)).pool)

	runtime.GC()

	require.Nil(t, pool.Value())
	runtime.KeepAlive(&s)
}
