package orm_test

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/jmoiron/sqlx"
	"github.com/stretchr/testify/require"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/semel-go/semel/examples/adopting/dbtx"
	"github.com/semel-go/semel/examples/integrations/orm/gormtx"
	"github.com/semel-go/semel/examples/integrations/orm/pgxtx"
	"github.com/semel-go/semel/examples/integrations/orm/sqlxtx"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

const insertShipment = `INSERT INTO shipments (order_id) VALUES ($1)`

var errRefused = errors.New("refused")

type shipment struct {
	OrderID string `db:"order_id" json:"order"`
}

type step = func(ctx context.Context) error

// inOrder runs the steps until one fails.
func inOrder(steps ...step) step {
	return func(ctx context.Context) error {
		for _, s := range steps {
			if err := s(ctx); err != nil {
				return err
			}
		}
		return nil
	}
}

func refuse(context.Context) error { return errRefused }

// failing expects s to fail or panic, and lets its caller continue.
func failing(s step) step {
	return func(ctx context.Context) error {
		defer func() { _ = recover() }()
		if s(ctx) == nil {
			return errors.New("the step has not failed")
		}
		return nil
	}
}

// repository is written with one of the recipes.
type repository struct {
	handler func(step) handler.Func
	detach  func(context.Context) context.Context
	run     func(context.Context, step) error
	insert  func(ctx context.Context, orderID string) error
	query   func(ctx context.Context, query string) error // leaves its rows open

	// prefix separates the rows of tests that share a database.
	prefix string
}

func (r repository) add(name string) step {
	return func(ctx context.Context) error { return r.insert(ctx, r.prefix+name) }
}

// addInvalid fails on the server, because a text cannot hold a zero byte.
func (r repository) addInvalid() step { return r.add("\x00") }

func (r repository) transaction(steps ...step) step {
	return func(ctx context.Context) error { return r.run(ctx, inOrder(steps...)) }
}

// cancelled is a transaction whose context ends between two steps.
func (r repository) cancelled(before, after step) step {
	return func(ctx context.Context) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		return r.transaction(before, func(context.Context) error { cancel(); return nil }, after)(ctx)
	}
}

// onSQL sets the fields that all recipes for a *sql.Tx share.
func (r repository) onSQL(db *sql.DB, with func(context.Context, *sql.Tx) context.Context) repository {
	r.handler = func(s step) handler.Func {
		return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error { return s(with(ctx, tx)) })
	}
	r.detach = func(ctx context.Context) context.Context { return with(ctx, nil) }
	r.query = func(ctx context.Context, query string) error {
		_, err := dbtx.From(ctx, db).QueryContext(ctx, query)
		return err
	}
	return r
}

func (b *testBundle) sqlRepository() repository {
	return repository{
		run: func(ctx context.Context, s step) error { return dbtx.Run(ctx, b.db, s) },
		insert: func(ctx context.Context, orderID string) error {
			_, err := dbtx.From(ctx, b.db).ExecContext(ctx, insertShipment, orderID)
			return err
		},
	}.onSQL(b.db, dbtx.With)
}

func (b *testBundle) sqlxRepository() repository {
	db := sqlx.NewDb(b.db, "pgx")
	return repository{
		run: func(ctx context.Context, s step) error { return sqlxtx.Run(ctx, db, s) },
		insert: func(ctx context.Context, orderID string) error {
			s := shipment{OrderID: orderID}
			_, err := sqlxtx.From(ctx, db).NamedExecContext(ctx, `INSERT INTO shipments (order_id) VALUES (:order_id)`, s)
			return err
		},
	}.onSQL(b.db, sqlxtx.With)
}

func (b *testBundle) gormRepository(t *testing.T, config *gorm.Config) repository {
	t.Helper()
	config.Logger = logger.Discard
	db := b.gorm(t, config)
	return repository{
		run: func(ctx context.Context, s step) error { return gormtx.Run(ctx, db, s) },
		insert: func(ctx context.Context, orderID string) error {
			s := shipment{OrderID: orderID}
			return gormtx.From(ctx, db).Create(&s).Error
		},
	}.onSQL(b.db, gormtx.With)
}

func (b *testBundle) pgxRepository() repository {
	pool := b.pool
	return repository{
		handler: func(s step) handler.Func {
			return func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error { return s(pgxtx.With(ctx, tx)) }
		},
		detach: func(ctx context.Context) context.Context { return pgxtx.With(ctx, nil) },
		run:    func(ctx context.Context, s step) error { return pgxtx.Run(ctx, pool, s) },
		insert: func(ctx context.Context, orderID string) error {
			_, err := pgxtx.From(ctx, pool).Exec(ctx, `INSERT INTO shipments (order_id) VALUES ($1)`, orderID)
			return err
		},
		query: func(ctx context.Context, query string) error {
			_, err := pgxtx.From(ctx, pool).Query(ctx, query)
			return err
		},
	}
}

func (b *testBundle) recipes(t *testing.T) map[string]repository {
	t.Helper()
	return map[string]repository{
		"SQL":  b.sqlRepository(),
		"Sqlx": b.sqlxRepository(),
		"GORM": b.gormRepository(t, &gorm.Config{}),
		"Pgx":  b.pgxRepository(),
	}
}

// eachRecipe runs test for each recipe, and for GORM's settings that concern transactions.
// The subtests run one at a time, because some need a second connection of the pool.
func (b *testBundle) eachRecipe(t *testing.T, name string, test func(*testing.T, repository)) {
	t.Helper()
	recipes := b.recipes(t)
	recipes["GORMWithPrepareStmt"] = b.gormRepository(t, &gorm.Config{PrepareStmt: true})
	recipes["GORMWithoutTransactions"] = b.gormRepository(t, &gorm.Config{SkipDefaultTransaction: true, DisableNestedTransaction: true})
	for recipe, r := range recipes {
		t.Run(name+"/"+recipe, func(t *testing.T) {
			r.prefix = t.Name() + ":"
			test(t, r)
		})
	}
}

// added returns the names that r has added, joined in their order.
func (b *testBundle) added(t *testing.T, r repository) (names string) {
	t.Helper()
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT coalesce(string_agg(replace(order_id, $1, ''), '' ORDER BY id), '')
		FROM shipments WHERE starts_with(order_id, $1)`, r.prefix).Scan(&names))
	return names
}

// The same code leaves the same rows in a handler and in HTTP code.
func TestRecipes_Transactions(t *testing.T) {
	t.Parallel()
	b := setup(t)

	tests := []struct {
		name string
		work func(repository) step
		want string
	}{
		{"Statement", func(r repository) step { return r.add("a") }, "a"},
		{"Committed", func(r repository) step { return r.transaction(r.add("a"), r.transaction(r.add("b"))) }, "ab"},
		{"Refused", func(r repository) step { return failing(r.transaction(r.add("a"), refuse)) }, ""},
		{"FailedStatement", func(r repository) step { return failing(r.transaction(r.add("a"), r.addInvalid())) }, ""},
		{"IgnoredStatement", func(r repository) step { return failing(r.transaction(r.add("a"), failing(r.addInvalid()))) }, ""},
		{"Panic", func(r repository) step {
			return failing(r.transaction(r.add("a"), func(context.Context) error { panic("bug") }))
		}, ""},
		{"CancelledBeforeStatement", func(r repository) step { return failing(r.cancelled(r.add("a"), r.add("b"))) }, ""},
		{"CancelledBeforeCommit", func(r repository) step { return failing(r.cancelled(r.add("a"), inOrder())) }, ""},
		{"InnerRefused", func(r repository) step {
			return r.transaction(r.add("a"), failing(r.transaction(r.add("b"), refuse)), r.add("c"))
		}, "ac"},
		{"InnerCancelled", func(r repository) step {
			return r.transaction(r.add("a"), failing(r.cancelled(r.add("b"), inOrder())), r.add("c"))
		}, "ac"},
		{"OuterRefused", func(r repository) step { return failing(r.transaction(r.add("a"), r.transaction(r.add("b")), refuse)) }, ""},
		{"BothRefused", func(r repository) step { return failing(r.transaction(r.add("a"), r.transaction(r.add("b"), refuse))) }, ""},
	}
	for _, tt := range tests {
		work := func(r repository) step { return inOrder(r.add("<"), tt.work(r), r.add(">")) }
		b.eachRecipe(t, tt.name+"/Handler", func(t *testing.T, r repository) {
			b.process(t, r.handler(work(r)), handler.Processed)

			require.Equal(t, "<"+tt.want+">", b.added(t, r))
		})
		b.eachRecipe(t, tt.name+"/HandlerFailsAfterwards", func(t *testing.T, r repository) {
			require.Contains(t, b.failure(t, r.handler(inOrder(work(r), refuse))), errRefused.Error())
			require.Empty(t, b.added(t, r))
		})
		b.eachRecipe(t, tt.name+"/HTTP", func(t *testing.T, r repository) {
			require.NoError(t, work(r)(t.Context()))
			require.Equal(t, "<"+tt.want+">", b.added(t, r))
		})
	}
}

// Each mistake fails with the error that the guide lists, and commits nothing.
func TestRecipes_Mistakes(t *testing.T) {
	t.Parallel()
	b := setup(t)

	openRows := func(r repository) step {
		return func(ctx context.Context) error { return r.query(ctx, `SELECT generate_series(1, 3)`) }
	}
	tests := []struct {
		name string
		work func(repository) step
		want string
	}{
		{"OpenRows", func(r repository) step { return inOrder(openRows(r), r.add("b")) }, "conn busy"},
		{"OpenRowsAtUndo", func(r repository) step { return failing(r.transaction(openRows(r), refuse)) }, "do not call or defer Commit or Rollback|a query is still open"},
		{"IgnoredStatement", func(r repository) step { return inOrder(failing(r.addInvalid()), r.add("b")) }, "current transaction is aborted"},
		{"IgnoredLastStatement", func(r repository) step { return failing(r.addInvalid()) }, "transaction cannot commit"},
	}
	for _, tt := range tests {
		b.eachRecipe(t, tt.name, func(t *testing.T, r repository) {
			require.Regexp(t, tt.want, b.failure(t, r.handler(inOrder(r.add("a"), tt.work(r)))))
			require.Empty(t, b.added(t, r))
		})
	}
	b.eachRecipe(t, "OpenRowsAtUndoInHTTP", func(t *testing.T, r repository) {
		require.Error(t, r.transaction(failing(r.transaction(r.add("a"), openRows(r), refuse)))(t.Context()))
		require.Empty(t, b.added(t, r))
	})
}

// A context that outlives its handler must not reach the pool, unless the caller asks for that.
func TestRecipes_AfterCommit(t *testing.T) {
	t.Parallel()
	b := setup(t)

	b.eachRecipe(t, "KeptContext", func(t *testing.T, r repository) {
		var statement, transaction, detached error
		b.process(t, r.handler(func(ctx context.Context) error {
			handler.CauseFrom(ctx).AfterCommit(func() {
				ctx := context.WithoutCancel(ctx)
				statement, transaction = r.add("a")(ctx), r.transaction(r.add("b"))(ctx)
				detached = inOrder(r.add("c"), r.transaction(r.add("d")))(r.detach(ctx))
			})
			return nil
		}), handler.Processed)

		const ended = "transaction has already been committed or rolled back|tx is closed"
		require.Regexp(t, ended, statement)
		require.Regexp(t, ended, transaction)
		require.NoError(t, detached)
		require.Equal(t, "cd", b.added(t, r))
	})
}

// findings records the mistake that Check reports.
type findings struct {
	testing.TB
	text string
}

func (f *findings) Errorf(format string, args ...any) { f.text += fmt.Sprintf(format, args...) }

func TestRecipes_Check(t *testing.T) {
	t.Parallel()
	db := inboxtest.DatabaseOn(t, services.Postgres(t), tables)
	b := &testBundle{pool: db.Pool, db: stdlib.OpenDBFromPool(db.Pool)}
	t.Cleanup(func() { require.NoError(t, b.db.Close()) })

	for name, r := range b.recipes(t) {
		t.Run(name, func(t *testing.T) { // checks of one database cannot run in parallel
			check := func(last step) string {
				found := &findings{TB: t}
				inboxtest.Check(found, db, r.handler(inOrder(r.transaction(r.add("a")), last)),
					inboxtest.Messages(1, 2), inboxtest.Effect(`SELECT * FROM shipments`))
				return found.text
			}
			refusal := func(ctx context.Context) error {
				if err := r.transaction(r.add("b"), refuse)(ctx); !errors.Is(err, errRefused) {
					return err
				}
				return r.add("refusal")(ctx)
			}
			onPool := func(ctx context.Context) error { return r.add("b")(r.detach(ctx)) }
			droppedContext := func(context.Context) error { return r.add("b")(context.Background()) }

			require.Empty(t, check(refusal))
			require.Contains(t, check(onPool), "writes outside its transaction")
			require.Contains(t, check(droppedContext), "writes outside its transaction")
		})
	}
}
