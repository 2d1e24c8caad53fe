package sqltx_test

import (
	"database/sql"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/testkit/repotest"
)

func TestRepository(t *testing.T) {
	t.Parallel()

	repotest.Run(t, repotest.OpenSQL, repotest.OpenPgx)
}

// The error of a BeginTx was ignored. The statements must neither panic nor reach the pool.
func TestWith_NilTransaction(t *testing.T) {
	t.Parallel()
	db := &sql.DB{}
	ctx := sqltx.With(t.Context(), db, nil)

	_, err := sqltx.From(ctx, db).PrepareContext(ctx, `SELECT 1`)

	require.EqualError(t, err, "the transaction that was passed to sqltx.With is nil")
}
