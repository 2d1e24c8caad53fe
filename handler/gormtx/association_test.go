package gormtx_test

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"gorm.io/gorm"
	"gorm.io/gorm/clause"

	"github.com/semel-go/semel/handler/gormtx"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/repotest"
)

const parcelTables = `
	CREATE TABLE parcels (id text PRIMARY KEY, carrier_id text);
	CREATE TABLE carriers (id text PRIMARY KEY);
	CREATE TABLE stamps (id text PRIMARY KEY, parcel_id text);
	CREATE TABLE items (id text PRIMARY KEY, parcel_id text);
	CREATE TABLE scans (id text PRIMARY KEY, parcel_id text);
	CREATE TABLE tags (id text PRIMARY KEY);
	CREATE TABLE parcel_tags (parcel_id text, tag_id text)`

// Parcel has each kind of association, and no hook. GORM needs exported names for a join table.
type Parcel struct {
	*Tracking

	ID        string
	CarrierID string
	Carrier   carrier
	Stamp     *stamp
	Items     []item
	Tags      []Tag `gorm:"many2many:parcel_tags"`
}

type (
	Tracking struct{ Scans []scan }
	Tag      struct{ ID string }
	carrier  struct{ ID string }
	stamp    struct{ ID, ParcelID string }
	item     struct{ ID, ParcelID string }
	scan     struct{ ID, ParcelID string }
)

// A model has associations, of which most writes use none. A write sets a savepoint only if GORM saves or
// deletes an associated row with it.
func TestFrom_SavepointOnlyForAUsedAssociation(t *testing.T) {
	t.Parallel()

	s, db := setup(t)
	_, err := s.DB.Pool.Exec(t.Context(), parcelTables)
	require.NoError(t, err)
	var savepoints atomic.Int64
	config := s.DB.Pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeQuery: func(sent pgtest.Statement) {
		if sent.SQL == "SAVEPOINT gormtx" {
			savepoints.Add(1)
		}
	}}
	s.DB.Pool, err = pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(s.DB.Pool.Close)

	full := func() *Parcel { return &Parcel{ID: "p", Items: []item{{ID: "i"}}} }
	createEach := func(rows int) func(*gorm.DB) *gorm.DB {
		return func(db *gorm.DB) (result *gorm.DB) {
			for i := range rows {
				result = db.Create(&Parcel{ID: strconv.Itoa(i), CarrierID: "c"})
			}
			return result
		}
	}
	tests := []struct {
		name  string
		write func(db *gorm.DB) *gorm.DB
		want  int64
	}{
		{name: "10Rows", write: createEach(10)},
		{name: "100Rows", write: createEach(100)},
		{name: "EmptyList", write: func(db *gorm.DB) *gorm.DB {
			return db.Create(&Parcel{ID: "p", Items: []item{}, Tracking: &Tracking{}})
		}},
		{name: "Batch", write: func(db *gorm.DB) *gorm.DB { return db.Create([]*Parcel{{ID: "p"}, {ID: "q"}}) }},
		{name: "Map", write: func(db *gorm.DB) *gorm.DB { return db.Model(&Parcel{}).Create(map[string]any{"id": "p"}) }},
		{name: "Omitted", write: func(db *gorm.DB) *gorm.DB { return db.Omit(clause.Associations).Create(full()) }},
		{name: "NotSelected", write: func(db *gorm.DB) *gorm.DB { return db.Select("ID").Create(full()) }},
		{name: "Update", write: func(db *gorm.DB) *gorm.DB { return db.Model(&Parcel{ID: "p"}).Update("carrier_id", "c") }},
		{name: "Delete", write: func(db *gorm.DB) *gorm.DB { return db.Delete(full()) }},

		{name: "BelongsTo", want: 1, write: func(db *gorm.DB) *gorm.DB { return db.Create(&Parcel{ID: "p", Carrier: carrier{ID: "c"}}) }},
		{name: "HasOne", want: 1, write: func(db *gorm.DB) *gorm.DB { return db.Create(&Parcel{ID: "p", Stamp: &stamp{}}) }},
		{name: "HasMany", want: 1, write: func(db *gorm.DB) *gorm.DB { return db.Create(full()) }},
		{name: "ManyToMany", want: 1, write: func(db *gorm.DB) *gorm.DB { return db.Create(&Parcel{ID: "p", Tags: []Tag{{ID: "t"}}}) }},
		{name: "Embedded", want: 1, write: func(db *gorm.DB) *gorm.DB {
			return db.Create(&Parcel{ID: "p", Tracking: &Tracking{Scans: []scan{{ID: "s"}}}})
		}},
		{name: "LastOfABatch", want: 1, write: func(db *gorm.DB) *gorm.DB { return db.Create([]*Parcel{{ID: "q"}, full()}) }},
		{name: "Selected", want: 1, write: func(db *gorm.DB) *gorm.DB { return db.Select("ID", "Items").Create(full()) }},
		{name: "UpdateOfAFullModel", want: 1, write: func(db *gorm.DB) *gorm.DB { return db.Model(full()).Update("carrier_id", "c") }},
		{name: "UpdateByName", want: 1, write: func(db *gorm.DB) *gorm.DB {
			return db.Model(&Parcel{ID: "p"}).Update("Carrier", carrier{ID: "c"})
		}},
		{name: "DeleteSelected", want: 1, write: func(db *gorm.DB) *gorm.DB { return db.Select("Items").Delete(&Parcel{ID: "p"}) }},
	}
	got, want := map[string]int64{}, map[string]int64{}
	for _, tt := range tests {
		failure := s.Handle(t, s.Handler(func(ctx context.Context) error {
			require.NoError(t, tt.write(gormtx.From(ctx, db)).Error, tt.name)
			return repotest.ErrRefused // the next case needs empty tables
		}))
		require.Contains(t, failure, repotest.ErrRefused.Error(), tt.name)
		got[tt.name], want[tt.name] = savepoints.Swap(0), tt.want
	}
	require.Equal(t, want, got)
}
