package orm_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/jmoiron/sqlx"
	"github.com/jmoiron/sqlx/reflectx"
	"github.com/stretchr/testify/require"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/semel-go/semel/examples/adopting/dbtx"
	"github.com/semel-go/semel/examples/integrations/orm/gormtx"
	"github.com/semel-go/semel/examples/integrations/orm/sqlcsql/store"
	"github.com/semel-go/semel/examples/integrations/orm/sqlxtx"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
)

// The guide says that sqlc's code accepts a Querier.
var _ store.DBTX = dbtx.Querier(nil)

// refusedShipment fails after its INSERT.
type refusedShipment shipment

func (refusedShipment) TableName() string          { return "shipments" }
func (refusedShipment) AfterCreate(*gorm.DB) error { return errRefused }

// TestLibraries holds the guide's statements that concern only one library.
func TestLibraries(t *testing.T) {
	t.Parallel()
	b := setup(t)
	gormDB, sqlxDB := b.gorm(t, &gorm.Config{Logger: logger.Discard}), sqlx.NewDb(b.db, "pgx")
	prepared, err := b.db.PrepareContext(t.Context(), insertShipment)
	require.NoError(t, err)

	mistakes := []struct {
		name, want string
		work       func(context.Context, *sql.Tx) error
	}{
		{"GORMBegin", "invalid transaction", func(ctx context.Context, _ *sql.Tx) error {
			return gormtx.From(ctx, gormDB).Begin().Error
		}},
		{"GORMRunOnTransaction", "db is already a transaction", func(ctx context.Context, _ *sql.Tx) error {
			return gormtx.Run(ctx, gormtx.From(ctx, gormDB), inOrder())
		}},
		{"SqlxOwnTx", "syntax error", func(ctx context.Context, tx *sql.Tx) error {
			own := &sqlx.Tx{Tx: tx, Mapper: sqlxDB.Mapper}
			_, err := own.NamedExecContext(ctx, `INSERT INTO shipments (order_id) VALUES (:order_id)`, shipment{})
			return err
		}},
		{"SqlxUnsafe", "missing destination name", func(ctx context.Context, _ *sql.Tx) error {
			return sqlxtx.From(ctx, sqlxDB.Unsafe()).GetContext(ctx, &shipment{}, `SELECT 1 AS other`)
		}},
		{"PreparedAtStart", "cannot share prepared statements", func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.StmtContext(ctx, prepared).ExecContext(ctx, "a")
			return err
		}},
		{"PqCopyIn", "mismatched param and argument count", func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, `COPY shipments (order_id) FROM STDIN`, "a")
			return err
		}},
		{"IsolationLevel", "must be called before any query", func(ctx context.Context, tx *sql.Tx) error {
			_, err := tx.ExecContext(ctx, `SET TRANSACTION ISOLATION LEVEL SERIALIZABLE`)
			return err
		}},
	}
	for _, tt := range mistakes {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Contains(t, b.failure(t, sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
				return tt.work(dbtx.With(ctx, tx), tx)
			})), tt.want)
		})
	}

	t.Run("GORMHookIsUndoneOnlyInRun", func(t *testing.T) {
		t.Parallel()
		r := b.gormRepository(t, &gorm.Config{})
		create := func(ctx context.Context) error {
			return gormtx.From(ctx, gormDB).Create(&refusedShipment{OrderID: t.Name()}).Error
		}

		b.process(t, r.handler(inOrder(failing(create), failing(r.transaction(create)))), handler.Processed)

		require.Equal(t, effects{shipments: 1}, b.effects(t))
	})
	t.Run("SqlxKeepsPlaceholdersAndMapper", func(t *testing.T) {
		t.Parallel()
		db := sqlx.NewDb(b.db, "postgres")
		db.Mapper = reflectx.NewMapper("json")

		require.NoError(t, sqlxtx.Run(t.Context(), db, func(ctx context.Context) error {
			q := sqlxtx.From(ctx, db)
			var s shipment
			require.NoError(t, q.GetContext(ctx, &s, q.Rebind(`SELECT ? AS "order"`), "a"))
			rows, err := q.NamedQueryContext(ctx, `SELECT :order || 'b' AS "order"`, s)
			require.NoError(t, err)
			require.True(t, rows.Next())
			require.NoError(t, rows.StructScan(&s))
			require.NoError(t, rows.Close())
			require.Equal(t, "ab", s.OrderID)
			_, err = sqlx.NamedExecContext(ctx, q, `SELECT :name`, map[string]any{"name": "a"})
			return err
		}))
	})
}
