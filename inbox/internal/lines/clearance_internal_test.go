package lines

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// fakeInbox answers the reads of a clearance.
type fakeInbox struct {
	*clearance
	reads   int
	hasRows bool
	err     error

	// during runs within each read.
	during func()
}

func newFakeInbox(deliveries int) *fakeInbox {
	f := &fakeInbox{during: func() {}}
	f.clearance = newClearance(func(context.Context) (bool, durable.Server, error) {
		f.reads++
		f.during()
		return !f.hasRows, durable.Server{Started: time.Unix(1, 0)}, f.err
	})
	f.arrive(deliveries)
	return f
}

func (f *fakeInbox) arrive(deliveries int) {
	for range deliveries {
		f.Arrive()
	}
}

func (f *fakeInbox) clears(t *testing.T, delivery uint64) bool {
	return !f.Clear(t.Context(), delivery, []byte("k")).Started.IsZero()
}

func TestClearance_NeedsABacklog(t *testing.T) {
	t.Parallel()

	f := newFakeInbox(minBacklog)
	require.False(t, f.clears(t, 1))
	require.Zero(t, f.reads)

	f.arrive(1)
	require.True(t, f.clears(t, 1))
	require.True(t, f.clears(t, minBacklog+1))
	require.Equal(t, 1, f.reads)
}

// The snapshot of a read may be older than all that happens while the read runs.
func TestClearance_DuringTheRead(t *testing.T) {
	t.Parallel()

	t.Run("Arrivals", func(t *testing.T) {
		t.Parallel()

		f := newFakeInbox(minBacklog + 1)
		f.during = func() {
			f.during = func() {}
			f.arrive(minBacklog + 1)
			require.False(t, f.clears(t, minBacklog+2), "one read at a time")
		}
		require.True(t, f.clears(t, 1))
		require.False(t, f.clears(t, minBacklog+3))
	})
	t.Run("Doubt", func(t *testing.T) {
		t.Parallel()

		f := newFakeInbox(minBacklog + 1)
		f.during = func() { f.Attempted([]byte("k"), result.Result{Kind: result.Committed, Outcome: handler.Stored}) }
		require.False(t, f.clears(t, 1))
	})
}

func TestClearance_Doubts(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		res     result.Result
		isDoubt bool
	}{
		{name: "Processed", res: result.Result{Kind: result.Committed, Outcome: handler.Processed}},
		{name: "Superseded", res: result.Result{Kind: result.Committed, Outcome: handler.Superseded}},
		{name: "Skipped", res: result.Result{Kind: result.Committed, Outcome: handler.Skipped}},
		{name: "Stored", res: result.Result{Kind: result.Committed, Outcome: handler.Stored}, isDoubt: true},
		{name: "Dead", res: result.Result{Kind: result.Committed, Outcome: handler.Dead}, isDoubt: true},
		{name: "Duplicate", res: result.Result{Kind: result.Recorded, Outcome: handler.Processed}, isDoubt: true},
		{name: "CommitWithoutAnswer", res: result.Result{Kind: result.CommitFailed}, isDoubt: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			f := newFakeInbox(minBacklog + 1)
			require.True(t, f.clears(t, 1))
			f.Attempted([]byte("k"), tt.res)
			require.Equal(t, !tt.isDoubt, f.clears(t, 2))

			f.ReadWithoutBacklog()
			f.arrive(1)
			require.True(t, f.clears(t, minBacklog+2), "a later read ends the doubt")
		})
	}
}

// A consumer whose inbox is never empty must not pay a read for each message.
func TestClearance_ReadWithoutAProof(t *testing.T) {
	t.Parallel()

	const deliveries = 10 * minBacklog
	withRows, failing := newFakeInbox(deliveries), newFakeInbox(deliveries)
	withRows.hasRows, failing.err = true, errors.New("timeout")
	for _, f := range []*fakeInbox{withRows, failing} {
		for delivery := range uint64(deliveries) {
			require.False(t, f.clears(t, delivery+1))
		}
		require.Equal(t, 1, f.reads)
	}
}

// An old snapshot has made the read slow. A consumer with one worker spent most of its time on further reads.
func TestClearance_SlowRead(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		f := newFakeInbox(minBacklog + 1)
		f.during = func() { time.Sleep(time.Second) }
		require.True(t, f.clears(t, 1))
		f.arrive(minBacklog + 1)

		time.Sleep((readDelayFactor - 1) * time.Second)
		require.False(t, f.clears(t, minBacklog+2))
		time.Sleep(time.Second)
		require.True(t, f.clears(t, minBacklog+2))
	})
}
