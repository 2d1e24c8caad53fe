package gormtx_test

import (
	"context"
	"database/sql"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/gormtx"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/testkit/repotest"
)

// statements returns a function for each way in which GORM reaches the database.
func statements() map[string]func(*gorm.DB) error {
	return map[string]func(*gorm.DB) error{
		"Create":      create("a"),
		"Update":      func(db *gorm.DB) error { return db.Model(&shipment{}).Where("true").Update("order_id", "a").Error },
		"Delete":      func(db *gorm.DB) error { return db.Where("true").Delete(&shipment{}).Error },
		"Find":        func(db *gorm.DB) error { return db.Find(&[]shipment{}).Error },
		"Exec":        func(db *gorm.DB) error { return db.Exec(`DELETE FROM shipments`).Error },
		"Row":         func(db *gorm.DB) error { return db.Raw(`DELETE FROM shipments RETURNING 1`).Row().Scan(new(int)) },
		"Scan":        func(db *gorm.DB) error { return db.Raw(`DELETE FROM shipments RETURNING 1`).Scan(new(int)).Error },
		"Transaction": func(db *gorm.DB) error { return db.Transaction(create("a")) },
		"Connection":  func(db *gorm.DB) error { return db.Connection(create("a")) },
		"PrepareStmt": func(db *gorm.DB) error { return create("a")(db.Session(&gorm.Session{PrepareStmt: true})) },
	}
}

// A statement has the handler's context, but lacks From. It must not reach the pool, where a retry would
// repeat it. The attempt fails even if the handler ignores the error.
func TestInstall_StatementWithoutFrom(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	require.NoError(t, create("old")(db))
	const want = "replace db.WithContext(ctx) with gormtx.From(ctx, db)"

	for name, statement := range statements() {
		var ignored error
		step := func(ctx context.Context) error { ignored = statement(db.WithContext(ctx)); return nil }
		withoutWith := func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error { return step(ctx) }

		for _, h := range []handler.Func{s.Handler(step), s.Handler(s.Transaction(step)), withoutWith} {
			require.Contains(t, s.Handle(t, h), want, name)
			require.ErrorContains(t, ignored, want, name)
		}
	}
	require.Equal(t, "old", s.TakeRows(t))
}

// The callbacks refuse nothing but a statement of a running handler that would miss its transaction.
func TestInstall_StatementsThatPass(t *testing.T) {
	t.Parallel()
	s, db := setup(t)
	onPool := func(ctx context.Context) error { return create("a")(db.WithContext(ctx)) }

	for name, step := range map[string]repotest.Step{
		"Without":      func(ctx context.Context) error { return onPool(s.Without(ctx)) },
		"WithoutInRun": func(ctx context.Context) error { return s.Transaction(onPool)(s.Without(ctx)) },
		"OtherContext": func(context.Context) error { return onPool(t.Context()) },
		"AfterCommit": func(ctx context.Context) error {
			handler.CauseFrom(ctx).AfterCommit(func() { _ = onPool(context.WithoutCancel(ctx)) })
			return nil
		},
		"Subquery": func(ctx context.Context) error {
			return gormtx.From(ctx, db).Exec(`INSERT INTO shipments (order_id) ?`, db.WithContext(ctx).Table("generate_series(1, 1) AS n").Select("'a'")).Error
		},
		"EarlierSessionInRun": func(ctx context.Context) error {
			session := gormtx.From(ctx, db)
			return s.Transaction(func(context.Context) error { return create("a")(session) })(ctx)
		},
	} {
		require.Empty(t, s.Handle(t, s.Handler(step)), name)
		require.Equal(t, "a", s.TakeRows(t), name)
	}

	// A session keeps its transaction if old code gives it the context from before With.
	require.Empty(t, s.Handle(t, sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
		return create("a")(gormtx.From(install(t, db).With(ctx, tx), db).WithContext(ctx))
	})))
	require.NoError(t, repotest.InOrder(onPool, s.Transaction(onPool))(t.Context()), "HTTP code")
	require.Equal(t, "aaa", s.TakeRows(t))
}

// A program bypasses Install with sqltx.With. Its db has no callbacks, so it must not get the handler's
// transaction. HTTP code and a second database do not need them.
func TestInstall_Missing(t *testing.T) {
	t.Parallel()
	s, _ := setup(t)
	pool := repotest.SQL(t, s.DB.Pool)
	db, err := gorm.Open(dialector{pool}, &gorm.Config{Logger: logger.Discard})
	require.NoError(t, err)
	from := func(ctx context.Context) error { return create("a")(gormtx.From(ctx, db)) }
	run := func(step repotest.Step) repotest.Step {
		return func(ctx context.Context) error {
			return gormtx.Run(ctx, db, nil, func(ctx context.Context, _ *gorm.DB) error { return step(ctx) })
		}
	}

	for _, step := range []repotest.Step{from, run(from)} {
		require.Contains(t, s.Handle(t, sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
			return repotest.Failing(step)(sqltx.With(ctx, pool, tx))
		})), "call gormtx.Install at the start")
	}
	require.Empty(t, s.TakeRows(t))

	work := repotest.InOrder(from, run(run(from)))
	require.NoError(t, work(t.Context()))
	require.Empty(t, s.Handle(t, s.Handler(func(ctx context.Context) error { return work(sqltx.Without(ctx, pool)) })))
	require.Equal(t, "aaaa", s.TakeRows(t))

	// Without With, a session gives that reason, also after it has got a new context.
	for _, name := range []string{"Create", "Row", "Scan", "Exec"} {
		var ignored error
		require.Contains(t, s.Handle(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
			ignored = statements()[name](gormtx.From(ctx, db).WithContext(ctx))
			return nil
		}), noWith, name)
		require.ErrorContains(t, ignored, noWith, name)
	}
}
