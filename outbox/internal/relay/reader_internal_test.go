package relay

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// A lease is lost while the reader loads its blocks. They must be dropped, or
// the relay would request the blocking event in every poll and accept nothing
// else.
func TestReloadSpan_LeaseLostMeanwhile(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertEvents(t, 1)
	_, err := b.db.Pool.Exec(t.Context(), `UPDATE outbox SET next_attempt_at = now()`)
	require.NoError(t, err)
	grants := b.state.leases.Kept()
	span := grants.Leases().Spans()[0]

	err = b.reader.reloader.reloadSpan(t.Context(), span, grants)
	require.NoError(t, err)
	require.Equal(t, 1, b.state.blocked.Count())

	b.state.giveUp(span.Leases)
	require.Zero(t, b.state.blocked.Count())
	err = b.reader.reloader.reloadSpan(t.Context(), span, grants)
	require.NoError(t, err)
	require.Zero(t, b.state.blocked.Count())
}

// A due head waits while an earlier event of its aggregate is in progress, as after an
// operator has parked it. It also waits while its lease is unreadable.
func TestPlan_HeadsThatMustWait(t *testing.T) {
	t.Parallel()

	b := setup(t)
	head := orderEvent("a", 3, owned).ref()
	b.state.blocked.Fail(head, nil)
	b.state.blocked.SetRetry(head, 1, time.Now().Add(-time.Second))
	retries := func() []blocked.Event { return b.reader.plan(false).retries }
	require.Equal(t, []blocked.Event{head}, retries())

	earlier := orderEvent("a", 2, owned)
	b.state.memory.add(earlier)
	require.Empty(t, retries())
	b.state.memory.drop(earlier)
	require.Len(t, retries(), 1)

	b.state.leases.LeaveOutside(lease.SetOf())
	require.Empty(t, retries())
}

// A blocked backlog is skipped without its payloads, even if only a few fit
// into a read. Otherwise it would delay later events.
func TestProgress_IsSparse(t *testing.T) {
	t.Parallel()

	const batch = 100
	require.True(t, progress{heldBack: 50, taken: 49}.isSparse(batch))
	require.False(t, progress{heldBack: 49}.isSparse(batch), "too few events to justify a scan")
	require.True(t, progress{heldBack: 8, truncated: true}.isSparse(batch))
	require.False(t, progress{heldBack: 8, taken: 8, truncated: true}.isSparse(batch))
}

// The spans share a cursor, which must not pass the unread events of any.
func TestProgress_Add(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		spans []progress
		want  progress
	}{
		{"Empty", []progress{{}, {}}, progress{last: 10}},
		{"AllRead", []progress{{last: 30}, {last: 20}}, progress{last: 30}},
		{"LaterSpanHasMore", []progress{{last: 30}, {last: 20, more: true}}, progress{last: 20, more: true}},
		{"EarlierSpanHasMore", []progress{{last: 20, more: true}, {last: 30}}, progress{last: 20, more: true}},
		{"BothHaveMore", []progress{{last: 20, more: true}, {last: 30, more: true}}, progress{last: 20, more: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			got := progress{last: 10}
			for _, span := range tt.spans {
				got.add(span)
			}
			require.Equal(t, tt.want, got)
		})
	}
}
