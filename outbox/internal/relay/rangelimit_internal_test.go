package relay

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// Thirty million dead rows follow a billion unused seqs, and a million of them take a second.
// The reads reach the end. Once the rows are gone, a read covers the whole table again.
func TestRangeLimit_CrossesDeadRows(t *testing.T) {
	t.Parallel()

	const firstDead, horizon = 1_000_000_000, 1_030_000_000
	var r rangeLimit
	sweep := func(perRow time.Duration) {
		for after, reads := int64(0), 0; after < horizon; reads++ {
			require.Less(t, reads, 300)
			c := &cursor{after: after, upTo: horizon, pace: &cursorPace{}}
			r.apply(c, 10*time.Second)
			c.pace.took = time.Duration(max(c.upTo-max(after, firstDead), 0)) * perRow
			var err error
			if c.cancelAfter > 0 && c.pace.took > c.cancelAfter {
				err = &pgconn.PgError{Code: sqlstate.Cancelled}
			}
			got, err := r.adapt(c, progress{last: after}, err)
			require.NoError(t, err)
			after = got.last
		}
	}

	r.noteError(context.DeadlineExceeded)
	sweep(time.Microsecond)
	require.True(t, r.isLimited())

	sweep(0)
	sweep(0)
	if r.isLimited() {
		sweep(0)
	}
	require.False(t, r.isLimited())
}
