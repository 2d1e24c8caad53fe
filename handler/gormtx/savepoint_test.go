package gormtx_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"gorm.io/gorm"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/gormtx"
	"github.com/semel-go/semel/internal/testkit/repotest"
)

// frozenShipment refuses each change after its statement.
type frozenShipment shipment

func (frozenShipment) TableName() string          { return "shipments" }
func (frozenShipment) AfterUpdate(*gorm.DB) error { return repotest.ErrRefused }
func (frozenShipment) AfterDelete(*gorm.DB) error { return repotest.ErrRefused }

// auditedShipment writes a second row before its own, and ignores that the hook of that row fails.
type auditedShipment shipment

func (auditedShipment) TableName() string { return "shipments" }
func (auditedShipment) BeforeSave(tx *gorm.DB) error {
	_ = tx.Create(&refusedShipment{OrderID: "audit"})
	return nil
}

// parent has no hook, but its association has one that fails.
type parent struct {
	OrderID string          `gorm:"primaryKey"`
	Child   refusedShipment `gorm:"foreignKey:OrderID;references:OrderID"`
}

func (parent) TableName() string { return "shipments" }

// A hook refuses a change. The repository notes that, and goes on. In a handler, the same rows remain as on the pool.
func TestFrom_RefusingHook(t *testing.T) {
	t.Parallel()

	refused := func(db *gorm.DB) error { return db.Create(&refusedShipment{OrderID: "x"}).Error }
	tests := []struct {
		name string
		work func(ctx context.Context, db *gorm.DB) error
		want string
	}{
		{name: "Create", want: "az", work: func(_ context.Context, db *gorm.DB) error { return refused(db) }},
		{name: "Update", want: "az", work: func(_ context.Context, db *gorm.DB) error {
			return db.Model(&frozenShipment{}).Where("true").Update("order_id", "x").Error
		}},
		{name: "Delete", want: "az", work: func(_ context.Context, db *gorm.DB) error { return db.Where("true").Delete(&frozenShipment{}).Error }},
		{name: "Association", want: "az", work: func(_ context.Context, db *gorm.DB) error {
			return db.Create(&parent{OrderID: "x", Child: refusedShipment{OrderID: "x"}}).Error
		}},
		{name: "WithinAHook", want: "aauditxz", work: func(_ context.Context, db *gorm.DB) error {
			return db.Create(&auditedShipment{OrderID: "x"}).Error
		}},
		{name: "WithinRun", want: "axz", work: func(ctx context.Context, db *gorm.DB) error {
			return gormtx.Run(ctx, db, nil, func(ctx context.Context, _ *gorm.DB) error {
				_ = refused(gormtx.From(ctx, db))
				return nil
			})
		}},
		{name: "SkipDefaultTransaction", want: "axz", work: func(_ context.Context, db *gorm.DB) error {
			return refused(db.Session(&gorm.Session{SkipDefaultTransaction: true}))
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s, db := setup(t)
			work := func(ctx context.Context) error {
				session := gormtx.From(ctx, db)
				require.NoError(t, create("a")(session))
				_ = tt.work(ctx, session)
				require.ErrorIs(t, refused(session), repotest.ErrRefused)
				return create("z")(session)
			}

			require.NoError(t, work(t.Context()))
			require.Equal(t, tt.want, s.TakeRows(t), "on the pool")
			require.Empty(t, s.Handle(t, s.Handler(work)))
			require.Equal(t, tt.want, s.TakeRows(t))
		})
	}
}

// A write of a model without hooks and associations sets no savepoint, so its row has the transaction's own id.
func TestFrom_PlainModelNeedsNoSavepoint(t *testing.T) {
	t.Parallel()
	s, db := setup(t)

	var inSavepoint []string
	require.Empty(t, s.Handle(t, s.Handler(func(ctx context.Context) error {
		session := gormtx.From(ctx, db)
		require.NoError(t, create("plain")(session))
		require.NoError(t, session.Create(&frozenShipment{OrderID: "without a hook for Create"}).Error)
		require.NoError(t, session.Create(&auditedShipment{OrderID: "hooked"}).Error)
		return session.Raw(`SELECT order_id FROM shipments WHERE xmin <> pg_current_xact_id()::xid`).Scan(&inSavepoint).Error
	})))

	require.ElementsMatch(t, []string{"audit", "hooked"}, inSavepoint)
}

// announcedShipment registers a callback before its INSERT, and refuses the order "x" after it.
type announcedShipment struct {
	OrderID   string
	announced *[]string
}

func (announcedShipment) TableName() string { return "shipments" }

func (s announcedShipment) BeforeCreate(tx *gorm.DB) error {
	handler.CauseFrom(tx.Statement.Context).AfterCommit(func() { *s.announced = append(*s.announced, s.OrderID) })
	return nil
}

func (s announcedShipment) AfterCreate(*gorm.DB) error {
	if s.OrderID == "x" {
		return repotest.ErrRefused
	}
	return nil
}

// One hook registers a callback, a later one refuses the write, and the handler goes on. Only the callbacks of
// the committed rows run.
func TestFrom_UndoneWriteDropsItsCallbacks(t *testing.T) {
	t.Parallel()
	s, db := setup(t)

	var announced []string
	require.Empty(t, s.Handle(t, s.Handler(func(ctx context.Context) error {
		for _, orderID := range []string{"a", "x", "z"} {
			_ = gormtx.From(ctx, db).Create(&announcedShipment{OrderID: orderID, announced: &announced})
		}
		return nil
	})))

	require.Equal(t, "az", s.TakeRows(t))
	require.Equal(t, []string{"a", "z"}, announced)
}

// GORM undoes several writes with a savepoint of its own, and the handler goes on. Their callbacks do not run.
func TestFrom_UndoneTransactionDropsItsCallbacks(t *testing.T) {
	t.Parallel()
	s, db := setup(t)

	var announced []string
	shipments := func(first, second string) []announcedShipment {
		return []announcedShipment{{OrderID: first, announced: &announced}, {OrderID: second, announced: &announced}}
	}
	require.Empty(t, s.Handle(t, s.Handler(func(ctx context.Context) error {
		session := gormtx.From(ctx, db)
		require.NoError(t, session.CreateInBatches(shipments("a", "b"), 1).Error)
		require.ErrorIs(t, session.CreateInBatches(shipments("undone", "x"), 1).Error, repotest.ErrRefused)
		return session.Transaction(func(tx *gorm.DB) error {
			require.NoError(t, tx.Create(shipments("c", "d")).Error)
			require.ErrorIs(t, tx.Transaction(func(tx *gorm.DB) error {
				require.NoError(t, tx.Create(shipments("undone", "undone")).Error)
				return repotest.ErrRefused
			}), repotest.ErrRefused)
			return nil
		})
	})))

	require.Equal(t, "abcd", s.TakeRows(t))
	require.Equal(t, []string{"a", "b", "c", "d"}, announced)
}

// A plugin refuses the write of a model without hooks, which has no savepoint. Its row never commits, and the
// handler can go on unless that row was already written and nothing has undone it.
func TestFrom_RefusingPlugin(t *testing.T) {
	t.Parallel()

	const before, after = "refuse_before", "refuse_after"
	createX := func(db *gorm.DB) error { return create("x")(db.Set(after, true)) }
	tests := []struct {
		name  string
		work  func(ctx context.Context, db *gorm.DB) error
		fails bool
	}{
		{name: "Create", fails: true, work: func(_ context.Context, db *gorm.DB) error { return createX(db) }},
		{name: "Update", fails: true, work: func(_ context.Context, db *gorm.DB) error {
			return db.Set(after, true).Model(&shipment{}).Where("true").Update("order_id", "x").Error
		}},
		{name: "Delete", fails: true, work: func(_ context.Context, db *gorm.DB) error {
			return db.Set(after, true).Where("true").Delete(&shipment{}).Error
		}},

		{name: "BeforeTheStatement", work: func(_ context.Context, db *gorm.DB) error { return create("x")(db.Set(before, true)) }},
		{name: "AfterAReadOfTheSameChain", work: func(_ context.Context, db *gorm.DB) error {
			return db.Find(&[]shipment{}).Set(before, true).Where("true").Update("order_id", "x").Error
		}},
		{name: "NoRowMatches", work: func(_ context.Context, db *gorm.DB) error {
			return db.Set(after, true).Where("false").Delete(&shipment{}).Error
		}},
		{name: "ModelWithAHook", work: func(_ context.Context, db *gorm.DB) error {
			return db.Set(after, true).Create(&auditedShipment{OrderID: "x"}).Error
		}},
		{name: "WithinRun", work: func(ctx context.Context, db *gorm.DB) error {
			return gormtx.Run(ctx, db, nil, func(_ context.Context, tx *gorm.DB) error { return createX(tx) })
		}},
		{name: "WithinTransaction", work: func(_ context.Context, db *gorm.DB) error { return db.Transaction(createX) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s, db := setup(t)
			refuseOn := func(setting string) func(*gorm.DB) {
				return func(db *gorm.DB) {
					if _, isSet := db.Get(setting); isSet {
						_ = db.AddError(repotest.ErrRefused)
					}
				}
			}
			require.NoError(t, errors.Join(
				db.Callback().Create().Before("gorm:create").Register(before, refuseOn(before)),
				db.Callback().Update().Before("gorm:update").Register(before, refuseOn(before)),
				db.Callback().Create().Before("gorm:after_create").Register(after, refuseOn(after)),
				db.Callback().Update().Before("gorm:after_update").Register(after, refuseOn(after)),
				db.Callback().Delete().Before("gorm:after_delete").Register(after, refuseOn(after)),
			))
			work := func(ctx context.Context) error {
				session := gormtx.From(ctx, db)
				require.NoError(t, create("a")(session))
				require.ErrorIs(t, tt.work(ctx, session), repotest.ErrRefused)
				_ = create("z")(session)
				return nil
			}

			require.NoError(t, work(t.Context()))
			require.Equal(t, "az", s.TakeRows(t), "on the pool")
			failure := s.Handle(t, s.Handler(work))
			if tt.fails {
				require.Empty(t, s.TakeRows(t))
				require.Contains(t, failure, "transaction cannot commit")
				return
			}
			require.Empty(t, failure)
			require.Equal(t, "az", s.TakeRows(t))
		})
	}
}
