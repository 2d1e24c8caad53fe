package position_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

var (
	shared = position.Cursor{}
	orders = position.Cursor{Own: true, Kind: "order"}
	leases = lease.SetOf(0)
)

// readTo returns a position whose shared cursor has read up to seq.
func readTo(t *testing.T, seq int64) *position.Position {
	t.Helper()
	var p position.Position
	require.True(t, p.Begin(leases), "new leases may have a backlog")
	p.Advance(shared, seq, false, time.Now())
	require.False(t, p.Begin(leases))
	return &p
}

func TestPosition_SkippedEventComesFirst(t *testing.T) {
	t.Parallel()

	p := readTo(t, 100)
	require.True(t, p.Offer(shared, "order", 101, true))
	require.False(t, p.Offer(shared, "order", 102, false))
	require.False(t, p.Offer(shared, "order", 103, true), "it would overtake 102")
	require.True(t, p.Offer(shared, "invoice", 104, true), "other types go on")
	p.Advance(shared, 104, false, time.Now())

	require.True(t, p.Begin(leases))
	require.EqualValues(t, 101, p.Start(orders))
	require.True(t, p.Offer(orders, "order", 102, true))
	require.True(t, p.Offer(orders, "order", 103, true))
	require.False(t, p.Offer(orders, "invoice", 104, true))
	p.Advance(orders, 104, false, time.Now())

	require.False(t, p.AnyDetached())
	require.EqualValues(t, 104, p.Start(shared))
}

// The sender gives an event back while its type's cursor is reading.
func TestPosition_SkipDuringARead(t *testing.T) {
	t.Parallel()

	p := readTo(t, 100)
	p.Skip("order", 50)
	p.Begin(leases)
	p.Start(orders)

	p.Skip("order", 40)

	require.False(t, p.Offer(orders, "order", 50, true))
	p.Advance(orders, 100, false, time.Now())
	require.EqualValues(t, 39, p.Start(orders))
}

// A type was detached at event 900 while the shared cursor was back at 100. Its own
// cursor began at 900, so an event could overtake an unread one of its aggregate.
func TestPosition_DetachedTypeStartsAtTheSharedCursor(t *testing.T) {
	t.Parallel()

	p := readTo(t, 100)
	p.Skip("order", 900)
	p.Begin(leases)
	require.EqualValues(t, 100, p.Start(orders))

	p.Advance(orders, 500, true, time.Now())
	p.Begin(leases)
	require.EqualValues(t, 500, p.Start(orders), "it is moved back only once")

	p.Advance(orders, 600, false, time.Now())
	p.Skip("order", 900)
	p.Begin(leases)
	require.EqualValues(t, 100, p.Start(orders), "it has caught up and was detached again within one poll")
}

func TestPosition_StartsOver(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name   string
		change func(*position.Position) lease.Set
	}{
		{"OtherLeases", func(*position.Position) lease.Set { return lease.SetOf(0, 4) }},
		{"Invalidated", func(p *position.Position) lease.Set { p.Invalidate(); return leases }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			p := readTo(t, 100)
			p.Skip("order", 90)
			p.Begin(leases)

			require.True(t, p.Begin(tt.change(p)))

			require.Zero(t, p.Start(shared))
			require.Zero(t, p.Start(orders))
			require.True(t, p.Offer(orders, "order", 1, true))
		})
	}
}

func TestPosition_InvalidTakesNothing(t *testing.T) {
	t.Parallel()

	p := readTo(t, 100)
	p.Invalidate()

	require.False(t, p.Offer(shared, "order", 101, true))
}

func TestPosition_Revisit(t *testing.T) {
	t.Parallel()

	p := readTo(t, 100)
	p.Revisit("invoice", 60)
	require.True(t, p.Begin(leases), "the log does not announce those events again")
	require.EqualValues(t, 59, p.Start(shared))

	p.Skip("order", 50)
	p.Revisit("order", 20)
	require.EqualValues(t, 19, p.Start(orders))
	require.EqualValues(t, 59, p.Start(shared), "a detached type does not move the others")
}

func TestPosition_Sweeps(t *testing.T) {
	t.Parallel()

	p, now := readTo(t, 100), time.Now()
	startsAfter := func(d time.Duration) int64 {
		now = now.Add(d)
		p.SweepIfDue(now)
		return p.Start(shared)
	}
	require.Zero(t, startsAfter(0))
	p.Advance(shared, 50, true, now)
	require.EqualValues(t, 50, startsAfter(time.Second), "the sweep is not complete")

	p.Advance(shared, 100, true, now)
	require.Zero(t, startsAfter(time.Second), "one slow sweep may have waited for an outage")

	now = now.Add(time.Second)
	p.Advance(shared, 100, true, now)
	require.EqualValues(t, 100, startsAfter(10*time.Second), "slow sweeps are repeated less often")
	require.Zero(t, startsAfter(10*time.Second))

	p.Advance(shared, 100, false, now)
	require.Zero(t, startsAfter(time.Second), "a quick sweep ends the long pauses")

	p.Advance(shared, 100, false, now)
	p.Skip("order", 90)
	require.EqualValues(t, 100, startsAfter(time.Hour), "a type is detached")
}
