package gormtx_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/gormtx"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/testkit/repotest"
)

type shipment struct{ OrderID string }

// refusedShipment fails after its INSERT.
type refusedShipment shipment

func (refusedShipment) TableName() string          { return "shipments" }
func (refusedShipment) AfterCreate(*gorm.DB) error { return repotest.ErrRefused }

func openDB(t *testing.T, pool *pgxpool.Pool, config gorm.Config) *gorm.DB {
	t.Helper()
	config.Logger = logger.Discard
	db, err := gorm.Open(postgres.New(postgres.Config{Conn: repotest.SQL(t, pool)}), &config)
	require.NoError(t, err)
	return db
}

func repository(t *testing.T, db *gorm.DB) repotest.Repository {
	t.Helper()
	sqlDB, err := db.DB()
	require.NoError(t, err)
	return repotest.Repository{
		Handler: func(step repotest.Step) handler.Func {
			return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error { return step(gormtx.With(ctx, db, tx)) })
		},
		Without: func(ctx context.Context) context.Context { return sqltx.Without(ctx, sqlDB) },
		From:    func(ctx context.Context) { gormtx.From(ctx, db) },
		Run: func(ctx context.Context, opts sql.TxOptions, work repotest.Step) error {
			return gormtx.Run(ctx, db, &opts, func(ctx context.Context, _ *gorm.DB) error { return work(ctx) })
		},
		Insert: func(ctx context.Context, orderID string) error {
			s := shipment{OrderID: orderID}
			return gormtx.From(ctx, db).Create(&s).Error
		},
		Text: func(ctx context.Context, query string) (text string, err error) {
			err = gormtx.From(ctx, db).Raw(query).Row().Scan(&text)
			return text, err
		},
		Open: func(ctx context.Context, query string) (func(), error) {
			rows, err := gormtx.From(ctx, db).Raw(query).Rows()
			return func() { _ = rows.Close() }, err
		},
	}
}

// setup returns a shop whose repository uses db.
func setup(t *testing.T) (shop *repotest.Shop, db *gorm.DB) {
	t.Helper()
	shop = repotest.New(t, func(t *testing.T, pool *pgxpool.Pool) repotest.Repository {
		t.Helper()
		db = openDB(t, pool, gorm.Config{})
		return repository(t, db)
	})
	return shop, db
}

func TestRepository(t *testing.T) {
	t.Parallel()

	for name, config := range map[string]gorm.Config{
		"Default":             {},
		"PrepareStmt":         {PrepareStmt: true},
		"WithoutTransactions": {SkipDefaultTransaction: true, DisableNestedTransaction: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			repotest.Run(t, func(t *testing.T, pool *pgxpool.Pool) repotest.Repository {
				t.Helper()
				return repository(t, openDB(t, pool, config))
			}, repotest.OpenPgx)
		})
	}
}

func create(orderID string) func(*gorm.DB) error {
	return func(db *gorm.DB) error { return db.Create(&shipment{OrderID: orderID}).Error }
}

// The transactions of GORM itself behave in a handler as they do in any transaction.
func TestFrom_TransactionsOfGORM(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	on := func(work func(*gorm.DB) error) repotest.Step {
		return func(ctx context.Context) error { return work(gormtx.From(ctx, db)) }
	}
	transaction := func(work func(*gorm.DB) error) repotest.Step {
		return on(func(db *gorm.DB) error { return db.Transaction(work) })
	}
	hookFails := func(db *gorm.DB) error { return db.Create(&refusedShipment{OrderID: "hook"}).Error }

	require.Empty(t, s.Handle(t, s.Handler(repotest.InOrder(repotest.Failing(transaction(hookFails)), transaction(create("a"))))))
	require.Equal(t, "a", s.TakeRows(t))

	require.Empty(t, s.Handle(t, s.Handler(repotest.InOrder(repotest.Failing(on(hookFails)), repotest.Failing(s.Transaction(on(hookFails)))))))
	require.Equal(t, "hook", s.TakeRows(t), "only Run undoes a Create whose hook fails")

	require.Contains(t, s.Handle(t, s.Handler(on(func(db *gorm.DB) error { return db.Begin().Error }))), "invalid transaction")

	withoutWith := func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error { return transaction(create("a"))(ctx) }
	require.Contains(t, s.Handle(t, withoutWith), "has not passed its transaction on")
	require.Empty(t, s.TakeRows(t))
}

// Old code passes its transaction to a repository as a *gorm.DB, which then calls From and Run on that.
func TestRun_OnTransaction(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	repository := func(ctx context.Context, db *gorm.DB) error {
		return gormtx.Run(ctx, db, nil, func(ctx context.Context, tx *gorm.DB) error {
			require.NoError(t, create("a")(tx))
			return create("b")(gormtx.From(ctx, db))
		})
	}
	work := func(ctx context.Context) error { return gormtx.Run(ctx, db, nil, repository) }

	require.NoError(t, work(t.Context()))
	require.Empty(t, s.Handle(t, s.Handler(work)))
	require.NotEmpty(t, s.Handle(t, s.Handler(repotest.InOrder(work, repotest.Refuse))))
	require.Equal(t, "abab", s.TakeRows(t))

	err := db.Transaction(func(tx *gorm.DB) error { return repository(t.Context(), tx) })
	require.ErrorContains(t, err, otherTransaction)
}

const otherTransaction = "db is a transaction that the context does not have"

// Old code begins a transaction on the pool, passes it to a repository, and rolls it back after a
// refusal. In a handler, the repository wrote in the handler's transaction instead, which then committed.
func TestFrom_TransactionOnThePool(t *testing.T) {
	t.Parallel()
	s, db := setup(t)

	var statement, transaction error
	require.Empty(t, s.Handle(t, s.Handler(repotest.Failing(func(ctx context.Context) error {
		return db.Transaction(func(tx *gorm.DB) error {
			statement = create("a")(gormtx.From(ctx, tx))
			transaction = gormtx.Run(ctx, tx, nil, func(_ context.Context, tx *gorm.DB) error { return create("b")(tx) })
			return repotest.ErrRefused
		})
	}))))

	require.ErrorContains(t, statement, otherTransaction)
	require.ErrorContains(t, transaction, otherTransaction)
	require.Empty(t, s.TakeRows(t))
}

// A handler has forgotten With. GORM and its plugins replaced the refusing connection with the pool.
func TestFrom_RefusalSurvivesSessions(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	likeDBResolver := func(db *gorm.DB) {
		if _, isTransaction := db.Statement.ConnPool.(gorm.TxCommitter); !isTransaction {
			db.Statement.ConnPool = db.ConnPool
		}
	}
	require.NoError(t, db.Callback().Create().Before("*").Register("resolver", likeDBResolver))

	require.Empty(t, s.Handle(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		refused := gormtx.From(ctx, db)
		require.ErrorContains(t, create("a")(refused), "has not passed its transaction on")
		require.ErrorContains(t, create("b")(refused.Session(&gorm.Session{PrepareStmt: true})), "has not passed its transaction on")
		require.ErrorIs(t, create("c")(refused.WithContext(ctx)), sql.ErrTxDone)
		return nil
	}))
	require.Empty(t, s.TakeRows(t))
}

// Outside a handler this transaction is not nested, so it undoes its writes despite the setting.
func TestFrom_DisableNestedTransaction(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	db = db.Session(&gorm.Session{DisableNestedTransaction: true})

	require.Empty(t, s.Handle(t, s.Handler(repotest.Failing(func(ctx context.Context) error {
		return gormtx.From(ctx, db).Transaction(func(tx *gorm.DB) error { return errors.Join(create("a")(tx), repotest.ErrRefused) })
	}))))

	require.Empty(t, s.TakeRows(t))
	require.True(t, db.DisableNestedTransaction)
}

// From must not change the service's db, and keeps the conditions of a scoped one.
func TestFrom_Session(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	scoped := db.Model(&shipment{}).Where("order_id = ?", "a")

	var inHandler, afterwards int64
	require.Empty(t, s.Handle(t, s.Handler(repotest.InOrder(s.Add("a"), s.Add("b"), func(ctx context.Context) error {
		return gormtx.From(ctx, scoped).Count(&inHandler).Error
	}))))

	require.NoError(t, scoped.Count(&afterwards).Error)
	require.Equal(t, []int64{1, 1}, []int64{inHandler, afterwards})
}

// A handler used a GORM session with PrepareStmt. GORM cached a statement of that
// handler's transaction, which broke later messages and the service's own transactions.
func TestFrom_SessionWithPrepareStmt(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name         string
		serviceFirst bool
		work         func(*gorm.DB) error
	}{
		{name: "Create", work: create("a")},
		{name: "ServiceHasTheStatement", serviceFirst: true, work: create("a")},
		{name: "Exec", work: func(db *gorm.DB) error { return db.Exec(`SELECT 1`).Error }},
		{name: "Row", work: func(db *gorm.DB) error { return db.Raw(`SELECT 1`).Row().Scan(new(int)) }},
		{name: "IgnoredError", work: func(db *gorm.DB) error { _ = create("a")(db); return nil }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s, db := setup(t)
			prepared := &gorm.Session{PrepareStmt: true}
			inService := func() error { return db.Session(prepared).Transaction(tt.work) }
			if tt.serviceFirst {
				require.NoError(t, inService())
			}

			failure := s.Handle(t, s.Handler(func(ctx context.Context) error { return tt.work(gormtx.From(ctx, db).Session(prepared)) }))

			require.NoError(t, inService())
			require.Contains(t, failure, "remove PrepareStmt")
		})
	}
}
