package lostcommits_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestStore_Decide(t *testing.T) {
	t.Parallel()

	gap := &lostcommits.Gap{Partition: lostcommits.Partition{Topic: "orders", TopicID: "a", Number: 2}, From: 10, To: 20, Reached: 10}
	tests := []struct {
		name         string
		gap          *lostcommits.Gap
		decisions    []lostcommits.Decision
		want         lostcommits.Decision
		open, pauses bool
	}{
		{name: "Gap", gap: gap, open: true, pauses: true},
		{name: "GoBack", gap: gap, decisions: []lostcommits.Decision{lostcommits.GoBack}, want: lostcommits.GoBack, open: true},
		{name: "AcceptIsFinal", gap: gap, decisions: []lostcommits.Decision{lostcommits.Accept, lostcommits.GoBack}, want: lostcommits.Accept},
		{name: "AcceptEndsGoingBack", gap: gap, decisions: []lostcommits.Decision{lostcommits.GoBack, lostcommits.Accept}, want: lostcommits.Accept},
		{name: "NoGapToGoBackTo", decisions: []lostcommits.Decision{lostcommits.GoBack}, open: true},
		{name: "AcceptWithoutGap", decisions: []lostcommits.Decision{lostcommits.Accept}, want: lostcommits.Accept},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			ctx, db := t.Context(), pgtest.New(t)
			store, since := lostcommits.NewStore(db.Schema), time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
			id := pgtype.UUID{Bytes: [16]byte{1}, Valid: true}
			noted := lostcommits.Loss{ID: id, Consumer: "billing", Source: "group", Gap: tt.gap, Since: since, Until: since.Add(time.Minute)}
			require.NoError(t, store.Note(ctx, db.Pool, noted))
			require.NoError(t, store.Note(ctx, db.Pool, noted))

			for _, d := range tt.decisions {
				applied, err := store.Decide(ctx, db.Pool, id, d, "ann")
				require.NoError(t, err)
				require.True(t, applied || d == lostcommits.GoBack)
			}

			all, err := store.List(ctx, db.Pool, lostcommits.Filter{Consumer: "billing", Closed: true})
			require.NoError(t, err)
			require.Len(t, all, 1)
			require.Equal(t, "billing", all[0].Consumer)
			require.True(t, since.Equal(all[0].Since))
			require.Equal(t, tt.want, all[0].Decision)
			require.Equal(t, tt.open, all[0].IsOpen())
			require.Equal(t, tt.pauses, all[0].Pauses())
			open, err := store.List(ctx, db.Pool, lostcommits.Filter{})
			require.NoError(t, err)
			require.Equal(t, tt.open, len(open) == 1)
			others, err := store.List(ctx, db.Pool, lostcommits.Filter{Consumer: "shipping", Closed: true})
			require.NoError(t, err)
			require.Empty(t, others)
		})
	}
}
