package gormtx_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
	"gorm.io/gorm"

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
