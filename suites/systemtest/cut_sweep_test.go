package systemtest_test

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
)

const (
	cutMessages = 20

	// cutWorkers is the number of workers of each consumer.
	cutWorkers = 2

	// cutAtOnce consumers run at a time, because they mostly wait.
	cutAtOnce = 6
)

// cutSweep repeatedly consumes a few messages, each time cutting a new
// consumer's connection at a different frame.
type cutSweep struct {
	framing faultproxy.Framing

	// addr is the broker's address.
	addr string

	// kind names a frame, or returns "" to ignore it.
	kind func(frame []byte) string
	// running and stopping list, per side, the frame kinds that must be cut
	// before and during shutdown.
	running, stopping map[faultproxy.Side][]string
	// last also cuts the last frame of a kind that came before the stop.
	last bool
	// commits means that a new connection can acknowledge earlier deliveries. A
	// shutdown must then leave only the unstarted messages.
	commits bool

	// varying means that the number of frames of any kind can differ between runs.
	varying bool

	// timed is a frame kind that is sent periodically and at shutdown.
	timed string

	// grouped is a frame kind that can cover several messages, so its count
	// varies.
	grouped string

	// destination creates one consumer's destination, filled with the messages.
	destination func(t *testing.T, name string) cutDestination

	db   *testBundle
	pool *pgxpool.Pool
}

// cutDestination is a queue, or a topic and a group, of one consumer.
type cutDestination interface {
	source(addr string) handler.Source

	// left counts the unacknowledged messages. It is exact once there is no consumer.
	left() (int, error)

	hasNoConsumer() (bool, error)
}

// cutPoint is a frame: the n-th of its kind, from the beginning or after the stop.
type cutPoint struct {
	side   faultproxy.Side
	moment faultproxy.Moment
	kind   string
	n      int

	// late counts the frames from the stop instead of from the beginning.
	late bool
}

func (p cutPoint) String() string {
	when := map[bool]string{true: "at the end"}[p.late]
	return fmt.Sprintf("cut %s %s %d of side %d %s", p.moment, p.kind, p.n, p.side, when)
}

// run sweeps over all frames that a consumer sees with no cut.
func (s *cutSweep) run(t *testing.T, name string) {
	t.Helper()
	s.db = setupDatabase(t)
	s.pool = s.db.NewPool(t, cutAtOnce*(cutWorkers+1))
	var points []cutPoint
	for side := range s.running {
		early, late := s.countFrames(t, side)
		require.Subset(t, slices.Collect(maps.Keys(early)), s.running[side], "before the stop")
		require.Subset(t, slices.Collect(maps.Keys(late)), s.stopping[side], "after the stop")
		points = append(append(points, s.points(side, early, false)...), s.points(side, late, true)...)
	}

	consumers := make([]*cutConsumer, len(points))
	for i, p := range points {
		consumers[i] = s.consumer(t, fmt.Sprintf("%s-%d", name, i), p)
	}
	errs := make([]error, len(points))
	var all sync.WaitGroup
	slots := make(chan struct{}, cutAtOnce)
	for i, c := range consumers {
		slots <- struct{}{}
		all.Go(func() {
			defer func() { <-slots }()
			if err := c.consumeAll(t.Context()); err != nil {
				errs[i] = fmt.Errorf("%s: %w", c.point, err)
			}
		})
	}
	all.Wait()
	require.NoError(t, errors.Join(errs...))

	before, after, stopped, runs := 0, 0, 0, 0
	for _, c := range consumers {
		runs += c.runs
		if c.seen[c.point.kind] < c.point.n {
			continue // an optional frame did not occur
		}
		if c.point.late {
			stopped++
		}
		if c.point.moment == faultproxy.Before {
			before++
		} else {
			after++
		}
	}
	t.Logf("CUT scenario=%s frames=%d before=%d after=%d while_stopping=%d started_again=%d lost=0 doubled=0",
		name, before+after, before, after, stopped, runs-len(points))
}

// countFrames consumes with no cut and returns how many frames of each kind
// there were before the stop and after it.
func (s *cutSweep) countFrames(t *testing.T, side faultproxy.Side) (early, late map[string]int) {
	t.Helper()
	var seen [2]map[string]int
	for i := range seen {
		c := s.consumer(t, fmt.Sprintf("look-%d-%d", side, i), cutPoint{side: side, late: i == 1})
		require.NoError(t, c.consumeAll(t.Context()))
		seen[i] = c.seen
	}
	return seen[0], seen[1]
}

// points selects the first two frames of each kind, and optionally the last.
// The others behave the same.
func (s *cutSweep) points(side faultproxy.Side, seen map[string]int, late bool) []cutPoint {
	var points []cutPoint
	for _, kind := range slices.Sorted(maps.Keys(seen)) {
		if late && !slices.Contains(s.stopping[side], kind) {
			continue // incidental: returned messages may be redelivered during shutdown
		}
		picked := []int{1, 2}
		if late && (s.timed == kind || s.grouped == kind) {
			picked = picked[:1] // a second frame does not occur in every run
		}
		if s.last && !late && s.grouped != kind {
			picked = append(picked, seen[kind])
		}
		for _, n := range slices.Compact(picked) {
			if n > seen[kind] {
				continue
			}
			points = append(points, cutPoint{side, faultproxy.Before, kind, n, late})
			if side == faultproxy.FromClient {
				points = append(points, cutPoint{side, faultproxy.After, kind, n, late})
			}
		}
	}
	return points
}
