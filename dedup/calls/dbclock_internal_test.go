package calls

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestDBClock(t *testing.T) {
	t.Parallel()

	const ms = time.Millisecond
	began, c := time.Now(), &dbClock{}
	note := func(db, earliest, latest time.Duration) [2]time.Duration {
		r := c.note(reading{1_000*time.Hour + db, began.Add(earliest), began.Add(latest)})
		return [2]time.Duration{r.earliest.Sub(began).Round(ms), r.latest.Sub(began).Round(ms)}
	}

	require.Equal(t, [2]time.Duration{0, 2 * ms}, note(0, 0, 2*ms))
	require.Equal(t, [2]time.Duration{100 * ms, 102 * ms}, note(100*ms, 20*ms, 200*ms), "a slow trip")
	require.Equal(t, [2]time.Duration{50_090 * ms, 50_112 * ms}, note(50_100*ms, 50_000*ms, 50_200*ms), "the clocks may have drifted")
	require.Equal(t, [2]time.Duration{51_000 * ms, 51_080 * ms}, note(time.Hour, 51_000*ms, 51_080*ms), "the database's clock has jumped")
}
