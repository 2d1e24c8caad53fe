package calls_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/callstore"
)

// requireShownAs requires that all of an operator's reads agree on the state of the call.
func (b *testBundle) requireShownAs(t *testing.T, want callstore.State) {
	t.Helper()
	loaded, err := b.store().Load(t.Context(), b.Pool, b.ref())
	require.NoError(t, err)
	require.Equal(t, want, loaded.State)
	listed := map[callstore.State]int{}
	for _, state := range []callstore.State{callstore.Started, callstore.Unknown, callstore.Done} {
		records, err := b.store().List(t.Context(), b.Pool, callstore.Filter{State: state})
		require.NoError(t, err)
		for i := range records {
			require.Equal(t, state, records[i].State)
			listed[state]++
		}
	}
	require.Equal(t, map[callstore.State]int{want: 1}, listed)
	unknown, err := b.store().CountUnknown(t.Context(), b.Pool)
	require.NoError(t, err)
	require.EqualValues(t, listed[callstore.Unknown], unknown)
}

// The answer to a call was lost, and middleware skipped the message on its retry. No attempt
// would ever finish the call, and no operator was told that money may have moved.
func TestStep_SkippedAfterALostAnswer(t *testing.T) {
	t.Parallel()

	b := setupEngine(t)
	b.provider.works, b.provider.fails = true, []error{errReset}
	send := func(ctx context.Context, key string, _ invoice) ([]byte, error) { return b.provider.call(ctx, key) }
	route := handler.Prepared(calls.Step(b.ledger, step, send, calls.Options{KeyTTL: hour}),
		func(context.Context, pgx.Tx, invoice, []byte, *handler.Message) error { return nil })
	skipRetries := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if len(b.provider.requests()) > 0 {
			return nil
		}
		return route(ctx, tx, msg)
	}

	b.process(t, skipRetries, inbox.Config{}, b.msg.ID)

	b.requireShownAs(t, callstore.Unknown)
	b.age(t, time.Hour)
	require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.WasDone, By: "ann"}), 1)
	b.requireShownAs(t, callstore.Done)
}

func TestStore_StartedCallOfAMessageWithAnOutcome(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		outcome handler.Outcome
		leased  bool
		want    callstore.State
	}{
		{name: "Superseded", outcome: handler.Superseded, want: callstore.Unknown},
		{name: "Skipped", outcome: handler.Skipped, want: callstore.Unknown},
		{name: "StillInProgress", outcome: handler.Superseded, leased: true, want: callstore.Started},
		{name: "WaitsForARetry", outcome: handler.Stored, want: callstore.Started},
		{name: "WaitsForAReplay", outcome: handler.Dead, want: callstore.Started},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.lost(t, calls.Options{KeyTTL: hour})
			b.requireShownAs(t, callstore.Started)
			if tt.leased {
				b.exec(t, `UPDATE calls SET lease_until = now() + interval '1 day'`)
			}

			b.settled(t, tt.outcome)

			b.requireShownAs(t, tt.want)
		})
	}
}
