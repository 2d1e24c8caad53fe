package stored

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/durable"
)

// Polls under an open snapshot begin at a floor. That floor must follow the writers
// and the rows that are left, and it is valid only for one server and a steady clock.
func TestCursor(t *testing.T) {
	t.Parallel()

	second := func(n int64) time.Time { return time.Unix(n, 0) }
	const start = 0 // the next poll reads from the start
	tests := []struct {
		name    string
		last    func(*poll) // last changes the third of three polls, at the seconds 1, 2 and 3.
		now     int64
		want    int64
		invalid bool
	}{
		{name: "FollowsTheLastPoll", last: func(*poll) {}, now: 4, want: 2},
		{name: "WaitsForAWriter", last: func(p *poll) { p.writers.oldest = 19 }, now: 4, want: 1},
		{name: "StaysAtALeftRow", last: func(p *poll) { p.earliestLeft = pgtype.Timestamptz{Time: second(1), Valid: true} }, now: 4, want: 1},
		{name: "ReturnsToTheStart", last: func(*poll) {}, now: 62, want: start},
		{name: "OtherServer", last: func(p *poll) { p.server = durable.Server{Started: second(3)} }, now: 4, want: start, invalid: true},
		{name: "ClockWentBack", last: func(p *poll) { p.writers.at = second(1) }, now: 4, want: start, invalid: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var c cursor
			var valid bool
			for n := int64(1); n <= 3; n++ {
				p := c.begin(second(n))
				p.writers, p.entries = writers{at: second(n), oldest: 10 * n, next: 10 * n}, 1e9
				if n == 3 {
					tt.last(p)
				}
				valid = c.end(p, second(n))
			}

			require.Equal(t, !tt.invalid, valid)
			if p := c.begin(second(tt.now)); tt.want == start {
				require.True(t, p.isFromStart())
			} else {
				require.Equal(t, second(tt.want), p.from.Time)
			}
		})
	}
}

// Without a long snapshot, a read from the start is cheap. Every poll then finds every row.
func TestCursor_CheapReadsNeedNoFloor(t *testing.T) {
	t.Parallel()

	var c cursor
	for n := range int64(5) {
		p := c.begin(time.Unix(1, 0))
		require.True(t, p.isFromStart())
		p.writers, p.entries = writers{at: time.Unix(n+1, 0), oldest: n, next: n}, maxCheapEntries
		c.end(p, time.Unix(1, 0))
	}
}
