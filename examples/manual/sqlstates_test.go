package manual_test

import (
	"context"
	"database/sql"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox/inboxtest"
)

// Only the server's refusal of a value is permanent, also if a repository has wrapped it.
func TestRejectInvalid(t *testing.T) {
	t.Parallel()
	db := inboxtest.Database(t, `CREATE TABLE accounts (balance int CHECK (balance >= 0))`)

	tests := []struct {
		statement        string
		fails, permanent bool
	}{
		{statement: `INSERT INTO accounts VALUES (1)`},
		{statement: `INSERT INTO accounts VALUES (-1)`, fails: true, permanent: true},
		{statement: `INSERT INTO accounts VALUES ('ten')`, fails: true, permanent: true},
		{statement: `INSERT INTO not_migrated_yet VALUES (1)`, fails: true},
		{statement: `DO $$ BEGIN RAISE deadlock_detected; END $$`, fails: true},
	}
	for _, tt := range tests {
		h := handler.Chain(sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
			if _, err := tx.ExecContext(ctx, tt.statement); err != nil {
				return fmt.Errorf("book: %w", err)
			}
			return nil
		}), manual.RejectInvalid)

		err := pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return h(t.Context(), tx, &handler.Message{}) })

		require.Equal(t, tt.fails, err != nil, tt.statement)
		require.Equal(t, tt.permanent, handler.IsPermanent(err), tt.statement)
	}
}
