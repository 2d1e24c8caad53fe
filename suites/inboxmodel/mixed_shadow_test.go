package inboxmodel_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A process with Shadow receives a message, and then a process without it receives a copy. If the
// later copy commits first, shadow mode runs the earlier one as a duplicate, as the manual says.
// The checker took the first handover for the original, and called those two effects doubled.
func TestChecker_ShadowAndPlainCopyInEitherOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name               string
		shadowCommitsFirst bool
		wantEffects        int
	}{
		{name: "ShadowCommitsFirst", shadowCommitsFirst: true, wantEffects: 1},
		{name: "PlainCommitsFirst", wantEffects: 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			plain, inShadow := b.Inbox(t, effect, inbox.Config{}), b.Inbox(t, effect, inbox.Config{Shadow: true})
			if tt.shadowCommitsFirst {
				b.storeInOrder(t, inShadow, plain)
			} else {
				b.storeInOrder(t, plain, inShadow)
			}
			b.workOff(t, plain)

			require.Equal(t, tt.wantEffects, b.Effects(t, "m1"))
			require.Zero(t, checkShadowThenPlain(period{1, 5}, period{4, 5}, tt.wantEffects))
		})
	}
}

func TestChecker_ShadowExcusesOnlyItsOwnCopy(t *testing.T) {
	t.Parallel()

	require.Equal(t, doubled, checkShadowThenPlain(period{1, 5}, period{4, 5}, 3).Broken)
	require.Equal(t, doubled, checkShadowThenPlain(period{1, 2}, period{4, 5}, 2).Broken,
		"the process without Shadow must recognise a message that was acknowledged before its copy came")
}

// storeInOrder gives m1 to StoreTx of both inboxes. The second waits for the commit of the first.
func (b *testBundle) storeInOrder(t *testing.T, first, second *inbox.Inbox) {
	t.Helper()
	store := func(in *inbox.Inbox, tx pgx.Tx) error {
		msg := message("m1")
		msg.Origin = handler.Origin{Redelivered: true}
		_, err := in.StoreTx(t.Context(), tx, msg)
		return err
	}
	secondDone := make(chan error, 1)
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		require.NoError(t, store(first, tx))
		go func() {
			secondDone <- pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error { return store(second, tx) })
		}()
		testkit.Await(t, "the wait of the second copy", func() bool {
			return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event = 'transactionid'`, b.Schema) == 1
		})
		return nil
	}))
	require.NoError(t, <-secondDone)
}

// workOff handles the stored messages.
func (b *testBundle) workOff(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	done := make(chan error, 1)
	go func() { done <- in.Work(ctx) }()
	testkit.Await(t, "an empty inbox", func() bool { return b.Count(t, `SELECT count(*) FROM inbox_messages`) == 0 })
	stop()
	require.NoError(t, <-done)
}

// checkShadowThenPlain checks a message that was handed to a process with Shadow, and then to
// one without. Each period lasts from a handover to the next acknowledgement.
func checkShadowThenPlain(toShadow, toPlain period, effects int) verdict {
	inShadow, plain := &life{period{to: never}, features{shadow}}, &life{period{to: never}, nil}
	m := &fate{sent: sent{Name: "m1", ID: "m1"}, handovers: []handover{
		{at: toShadow.from, until: toShadow.to, to: inShadow, redelivered: true},
		{at: toPlain.from, until: toPlain.to, to: plain, redelivered: true},
	}}
	c := &checker{observations: &observations{fates: []*fate{m}, lives: []*life{inShadow, plain}}, effects: map[string][]took{}}
	for range effects {
		c.effects[m.Name] = append(c.effects[m.Name], took{Name: m.Name, Moment: toPlain.to})
	}
	return c.verdict()
}
