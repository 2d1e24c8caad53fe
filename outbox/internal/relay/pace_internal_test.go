package relay

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// After a read reaches the byte limit, the number of requested events drops and
// then grows again.
func TestPace_Limit(t *testing.T) {
	t.Parallel()

	const capacity = 400
	var p cursorPace
	read := func(n int, truncated bool) {
		p.adapt(page{events: make([]*event, n), truncated: truncated}, p.limit(capacity), capacity)
	}
	require.Equal(t, capacity, p.limit(capacity))

	read(3, true)
	require.Equal(t, 3, p.limit(capacity))
	read(2, false)
	require.Equal(t, 3, p.limit(capacity), "a short read does not raise the limit")
	read(3, false)
	require.Equal(t, 6, p.limit(capacity))
	for range 8 {
		read(p.limit(capacity), false)
	}
	require.Equal(t, capacity, p.limit(capacity))
}

// Without a cap, one read of seven seconds would delay other topics for more
// than a minute.
func TestPace_SkipDelayIsBounded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, onlyType := range []bool{true, false} {
		delayAfter := func(took time.Duration) time.Duration {
			return (&cursorPace{took: took}).skipDelay(onlyType, time.Second)
		}
		require.LessOrEqual(t, delayAfter(time.Millisecond), 50*time.Millisecond)
		require.LessOrEqual(t, delayAfter(500*time.Millisecond), time.Second)
		require.LessOrEqual(t, delayAfter(7*time.Second), 7*time.Second)
	}
}

// A relay starts behind the backlog of a topic that is down. It has nothing else to do, so it
// must not sleep between the scans that lead to the other types.
func TestAdvance_SleepsOnlyInABusyRelay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	sleeps := func() bool {
		c := &cursor{pace: &cursorPace{took: time.Hour}}
		b.reader.advance(c, &plan{}, progress{more: true})
		return time.Until(c.pace.due) > 0
	}
	require.False(t, sleeps())

	b.reader.publishedAt = time.Now().Add(time.Hour)
	require.True(t, sleeps())
}
