package gormtx_test

import (
	"context"
	"database/sql"
	"errors"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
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
	db, err := gorm.Open(dialector{repotest.SQL(t, pool)}, &config)
	require.NoError(t, err)
	return db
}

func install(t *testing.T, db *gorm.DB) *gormtx.Plugin {
	t.Helper()
	plugin, err := gormtx.Install(db)
	require.NoError(t, err)
	return plugin
}

func repository(t *testing.T, db *gorm.DB) repotest.Repository {
	t.Helper()
	sqlDB, err := db.DB()
	require.NoError(t, err)
	plugin := install(t, db)
	return repotest.Repository{
		Handler: func(step repotest.Step) handler.Func {
			return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error { return step(plugin.With(ctx, tx)) })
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
	require.Empty(t, s.TakeRows(t))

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
	failure := s.Handle(t, s.Handler(repotest.Failing(func(ctx context.Context) error {
		return db.Transaction(func(tx *gorm.DB) error {
			statement = create("a")(gormtx.From(ctx, tx))
			transaction = gormtx.Run(ctx, tx, nil, func(_ context.Context, tx *gorm.DB) error { return create("b")(tx) })
			return repotest.ErrRefused
		})
	})))

	require.Contains(t, failure, otherTransaction)
	require.ErrorContains(t, statement, otherTransaction)
	require.ErrorContains(t, transaction, otherTransaction)
	require.Empty(t, s.TakeRows(t))
}

const noWith = "the handler has not passed its transaction on: call gormtx.Plugin.With"

// A handler has forgotten With. Neither GORM nor its plugins may replace the refusing connection with the
// pool, and a new context must not hide the reason.
func TestFrom_RefusalSurvivesSessions(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	likeDBResolver := func(db *gorm.DB) {
		if _, isTransaction := db.Statement.ConnPool.(gorm.TxCommitter); !isTransaction {
			db.Statement.ConnPool = db.ConnPool
		}
	}
	require.NoError(t, db.Callback().Create().Before("*").Register("resolver", likeDBResolver))

	var errs []error
	failure := s.Handle(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		refused := gormtx.From(ctx, db)
		errs = []error{create("a")(refused), create("b")(refused.Session(&gorm.Session{PrepareStmt: true})), create("c")(refused.WithContext(ctx))}
		return nil
	})

	require.Contains(t, failure, noWith)
	for _, err := range errs {
		require.ErrorContains(t, err, noWith)
	}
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

// hookedShipment calls its hook after its INSERT.
type hookedShipment struct {
	OrderID string
	Hook    func(*gorm.DB) error `gorm:"-"`
}

func (hookedShipment) TableName() string               { return "shipments" }
func (s hookedShipment) AfterCreate(tx *gorm.DB) error { return s.Hook(tx) }

// A hook passes its tx to a repository. That tx still holds the statement that has called the hook, which
// must not run again in place of the repository's.
func TestFrom_InHook(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	from := func(tx *gorm.DB) error { return create("b")(gormtx.From(tx.Statement.Context, tx)) }
	run := func(tx *gorm.DB) error {
		return gormtx.Run(tx.Statement.Context, tx, nil, func(_ context.Context, tx *gorm.DB) error { return create("b")(tx) })
	}
	createWith := func(hook func(*gorm.DB) error) repotest.Step {
		return func(ctx context.Context) error {
			return gormtx.From(ctx, db).Create(&hookedShipment{OrderID: "a", Hook: hook}).Error
		}
	}

	for _, hook := range []func(*gorm.DB) error{from, run} {
		require.Empty(t, s.Handle(t, s.Handler(createWith(hook))))
		require.Equal(t, "ab", s.TakeRows(t))
		require.NoError(t, s.Transaction(createWith(hook))(t.Context()))
		require.Equal(t, "ab", s.TakeRows(t))
	}

	// In HTTP code, the hook runs in a transaction that GORM has begun for Create.
	require.NoError(t, createWith(from)(t.Context()))
	require.ErrorContains(t, createWith(run)(t.Context()), otherTransaction)
	require.Equal(t, "ab", s.TakeRows(t))
}

// Old code takes a connection, for example to set its search_path. No statement may silently use another one.
func TestRun_OnConnection(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	run := func(ctx context.Context) error {
		return db.Connection(func(conn *gorm.DB) error {
			return gormtx.Run(ctx, conn, nil, func(_ context.Context, tx *gorm.DB) error { return create("a")(tx) })
		})
	}
	from := func(ctx context.Context) error {
		return db.Connection(func(conn *gorm.DB) error { return create("b")(gormtx.From(ctx, conn)) })
	}
	onSession := func(ctx context.Context) error { return gormtx.From(ctx, db).Connection(create("c")) }

	require.ErrorContains(t, run(t.Context()), "Connection")
	for _, step := range []repotest.Step{run, from, onSession} {
		require.Contains(t, s.Handle(t, s.Handler(repotest.Failing(step))), "Connection")
	}
	require.NoError(t, from(t.Context()))
	require.Equal(t, "b", s.TakeRows(t))
}
