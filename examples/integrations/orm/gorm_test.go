package orm_test

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"
	"gorm.io/gorm/logger"
	"gorm.io/plugin/dbresolver"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/gormtx"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/testkit/repotest"
)

// These tests of gormtx need GORM's driver, its plugins or its generics, which that module does not require.

type shipment struct{ OrderID string }

func openGORM(t *testing.T, dialector gorm.Dialector) *gorm.DB {
	t.Helper()
	db, err := gorm.Open(dialector, &gorm.Config{Logger: logger.Discard, DisableAutomaticPing: true})
	require.NoError(t, err)
	pool, err := db.DB()
	require.NoError(t, err)
	t.Cleanup(func() { _ = pool.Close() })
	return db
}

func onPool(t *testing.T, pool *pgxpool.Pool) gorm.Dialector {
	t.Helper()
	return postgres.New(postgres.Config{Conn: repotest.SQL(t, pool)})
}

// inZone returns a dialector whose connection string leads to the database of pool, and has a TimeZone.
func inZone(pool *pgxpool.Pool, zone string) gorm.Dialector {
	dsn := pool.Config().ConnString()
	switch {
	case strings.Contains(dsn, "?"):
		return postgres.Open(dsn + "&TimeZone=" + zone)
	case strings.Contains(dsn, "://"):
		return postgres.Open(dsn + "?TimeZone=" + zone)
	}
	return postgres.Open(dsn + " TimeZone=" + zone)
}

// handlers installs gormtx on db, and returns a function that makes a handler of a step.
func handlers(t *testing.T, db *gorm.DB) func(repotest.Step) handler.Func {
	t.Helper()
	plugin, err := gormtx.Install(db)
	require.NoError(t, err)
	return func(step repotest.Step) handler.Func {
		return sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error { return step(plugin.With(ctx, tx)) })
	}
}

// GORM's generics give each statement a new context. That keeps the transaction, and the reason of a refusal.
func TestGORM_Generics(t *testing.T) {
	t.Parallel()
	s := repotest.New(t, repotest.OpenSQL)
	db := openGORM(t, onPool(t, s.DB.Pool))
	create := func(ctx context.Context) error {
		return gorm.G[shipment](gormtx.From(ctx, db)).Create(ctx, &shipment{OrderID: "a"})
	}
	withoutWith := func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error { return create(ctx) }

	require.Contains(t, s.Handle(t, withoutWith), "call gormtx.Plugin.With", "before Install")
	with := handlers(t, db)
	require.Contains(t, s.Handle(t, withoutWith), "call gormtx.Plugin.With")
	require.Contains(t, s.Handle(t, with(func(ctx context.Context) error {
		return gorm.G[shipment](db).Create(ctx, &shipment{OrderID: "b"})
	})), "gormtx.From(ctx, db)")
	require.NotEmpty(t, s.Handle(t, with(repotest.InOrder(create, repotest.Refuse))))
	require.Empty(t, s.Handle(t, with(create)))
	require.Equal(t, "a", s.TakeRows(t))
}

// A repository chooses a second database with dbresolver. Its rows go there, or it gets an error.
func TestGORM_Resolver(t *testing.T) {
	t.Parallel()
	first, second := repotest.New(t, repotest.OpenSQL), repotest.New(t, repotest.OpenSQL)
	db := openGORM(t, onPool(t, first.DB.Pool))
	with := handlers(t, db)
	require.NoError(t, db.Use(dbresolver.
		Register(dbresolver.Config{Sources: []gorm.Dialector{onPool(t, first.DB.Pool)}}).
		Register(dbresolver.Config{Sources: []gorm.Dialector{onPool(t, second.DB.Pool)}}, "second")))
	pool, err := db.DB()
	require.NoError(t, err)
	toFirst, toSecond := db.Clauses(dbresolver.Write), db.Clauses(dbresolver.Use("second"))
	from := func(db *gorm.DB) repotest.Step {
		return func(ctx context.Context) error { return gormtx.From(ctx, db).Create(&shipment{OrderID: "a"}).Error }
	}
	run := func(db *gorm.DB, step repotest.Step) repotest.Step {
		return func(ctx context.Context) error {
			return gormtx.Run(ctx, db, nil, func(ctx context.Context, tx *gorm.DB) error { return repotest.InOrder(from(tx), step)(ctx) })
		}
	}
	inSecond := run(toSecond, repotest.InOrder(run(toSecond, from(toSecond)), repotest.Failing(run(toSecond, repotest.Refuse))))
	rows := func() [2]string { return [2]string{first.TakeRows(t), second.TakeRows(t)} }

	require.NoError(t, inSecond(t.Context()))
	require.Equal(t, [2]string{"", "aaa"}, rows())

	require.Empty(t, first.Handle(t, with(func(ctx context.Context) error { return inSecond(sqltx.Without(ctx, pool)) })))
	require.Equal(t, [2]string{"", "aaa"}, rows())

	for _, step := range []repotest.Step{from(toSecond), inSecond} {
		require.Contains(t, first.Handle(t, with(repotest.Failing(step))), "dbresolver.Use has chosen another pool")
		require.ErrorContains(t, run(db, step)(t.Context()), "dbresolver.Use has chosen another pool")
	}
	require.Equal(t, [2]string{}, rows())

	inFirst := run(toFirst, from(db))
	require.NoError(t, inFirst(t.Context()))
	require.Empty(t, first.Handle(t, with(inFirst)))
	require.NotEmpty(t, first.Handle(t, with(repotest.InOrder(inFirst, repotest.Refuse))))
	require.Equal(t, [2]string{"aaaa", ""}, rows())
}

// Only GORM's connection string has a TimeZone. Its driver reads a timestamp in that zone, and the server
// converts to it. A handler gets the same values, and leaves the zone to no other statement.
func TestGORM_TimeZone(t *testing.T) {
	t.Parallel()
	s := repotest.New(t, repotest.OpenSQL)
	db := openGORM(t, inZone(s.DB.Pool, "Asia/Shanghai"))
	with := handlers(t, db)
	var got []string
	read := func(ctx context.Context) error {
		var plain, converted, zoned time.Time
		var infinite string
		err := gormtx.From(ctx, db).Raw(`SELECT timestamp '2026-01-01 12:00', noon::timestamp, noon, timestamp 'infinity'
			FROM (SELECT timestamptz '2026-01-01 12:00Z') AS t (noon)`).Row().Scan(&plain, &converted, &zoned, &infinite)
		got = append(got, fmt.Sprint(plain, converted, zoned, infinite))
		return err
	}
	run := func(steps ...repotest.Step) repotest.Step {
		return func(ctx context.Context) error {
			return gormtx.Run(ctx, db, nil, func(ctx context.Context, _ *gorm.DB) error { return repotest.InOrder(steps...)(ctx) })
		}
	}
	failInSavepoint := repotest.Failing(func(ctx context.Context) error {
		return gormtx.From(ctx, db).Transaction(func(tx *gorm.DB) error { return tx.Exec(`SELECT 1 / 0`).Error })
	})
	const showZone = `SHOW TimeZone`
	var own, between, afterwards string
	require.NoError(t, s.DB.Pool.QueryRow(t.Context(), showZone).Scan(&own))
	require.NoError(t, read(t.Context()))
	require.Contains(t, got[0], "12:00:00 +0800 CST 2026-01-01 20:00:00 +0800 CST")

	require.Empty(t, s.Handle(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		withoutGORM := func(ctx context.Context) error {
			return gormtx.From(ctx, db).Statement.ConnPool.QueryRowContext(ctx, showZone).Scan(&between)
		}
		work := repotest.InOrder(repotest.Failing(run(read, repotest.Refuse)), read, withoutGORM, failInSavepoint, read)
		if err := with(work)(ctx, tx, msg); err != nil {
			return err
		}
		return tx.QueryRow(ctx, showZone).Scan(&afterwards)
	}))

	require.Equal(t, []string{got[0], got[0], got[0], got[0]}, got)
	require.Equal(t, []string{own, own}, []string{between, afterwards})

	// A write converts in that zone too, unless the handler's own SQL has chosen another.
	write := func(ctx context.Context) error {
		return gormtx.From(ctx, db).Exec(`INSERT INTO shipments (order_id) VALUES (to_char(timestamptz '2026-01-01 12:00Z', 'HH24 '))`).Error
	}
	setZone := func(ctx context.Context) error {
		return gormtx.From(ctx, db).Exec(`SET LOCAL TimeZone = 'Asia/Tokyo'`).Error
	}
	require.Empty(t, s.Handle(t, with(repotest.InOrder(write, setZone, write))))
	require.Equal(t, "20 21 ", s.TakeRows(t))
}

// GORM's pool cannot tell its zone. The start succeeds, and a handler's statement fails instead of guessing.
func TestGORM_UnknownTimeZone(t *testing.T) {
	t.Parallel()
	s := repotest.New(t, repotest.OpenSQL)
	db := openGORM(t, inZone(s.DB.Pool, "Atlantis/Capital"))

	failure := s.Handle(t, handlers(t, db)(repotest.Failing(func(ctx context.Context) error {
		return gormtx.From(ctx, db).Create(&shipment{OrderID: "a"}).Error
	})))

	require.Contains(t, failure, "read the time zone of GORM's pool")
}
