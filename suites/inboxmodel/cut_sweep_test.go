package inboxmodel_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
)

// cutScenario is one operation of the engine and its result without a cut. The
// method run adjusts the expected result for a cut.
type cutScenario struct {
	name      string
	typ       string // message type; see handle
	cfg       inbox.Config
	cold      bool                                                                                      // start without connections, start checks or a registered consumer
	prepare   func(t *testing.T, b *cutBundle, id string)                                               // runs first, without cuts
	act       func(ctx context.Context, t *testing.T, b *cutBundle, id string) (handler.Outcome, error) // the operation to cut; nil means Process
	outcome   handler.Outcome
	attempts  int // failed attempts
	rowCounts rowCounts
	// inDoubt, if set, replaces rowCounts when the reply to a successful COMMIT is
	// lost. An update of a dead letter is then repeated, so its counters can be
	// too high.
	inDoubt rowCounts
}

// cutPoint says where a connection is cut. If at is 0, there is no cut.
type cutPoint struct {
	side   faultproxy.Side
	moment faultproxy.Moment
	at     int
}

// equalsNext reports a cut after a message within a round trip. It equals a cut before the next.
func (p cutPoint) equalsNext(kinds string) bool {
	return p.moment == faultproxy.After && !strings.Contains("SQ^p", kinds[p.at-1:p.at])
}

// requireCut checks that the proxy has cut the intended one of kinds.
func (r *recording) requireCut(t *testing.T, p cutPoint, kinds string) {
	t.Helper()
	select {
	case <-r.Sprung():
	case <-time.After(deadline): // the proxy reports a cut after the client has seen it
		require.FailNow(t, "nothing was cut: the test proves nothing", "%s, message %d of %s", p.moment, p.at, kinds)
	}
	require.Equal(t, kinds[:p.at], r.kinds[:p.at], "the wrong message was cut")
}

// count runs the scenario without a cut and returns the protocol message types.
func (s *cutScenario) count(t *testing.T, b *cutBundle, side faultproxy.Side) string {
	t.Helper()
	var kinds [3]string
	for i := range kinds { // the first prepares the statements
		kinds[i] = s.run(t, b, fmt.Sprintf("count %d.%d", side, i), cutPoint{side: side}, false).kinds
	}
	require.NotEmpty(t, kinds[1])
	require.Equal(t, kinds[1], kinds[2], "the scenario is not deterministic")
	return kinds[1]
}

// sweep runs the scenario once per protocol message and cuts there.
func (s *cutScenario) sweep(t *testing.T, b *cutBundle, side faultproxy.Side, moment faultproxy.Moment, kinds string) (cuts int) {
	t.Helper()
	for at := 1; at <= len(kinds); at++ {
		p := cutPoint{side, moment, at}
		if p.equalsNext(kinds) {
			continue
		}
		id := fmt.Sprintf("%d.%s.%d", side, moment, at)
		if !s.cold { // a new connection must prepare its statements
			s.run(t, b, "warm "+id, cutPoint{side: side}, false)
		}
		inDoubt := moment == faultproxy.After && at == len(kinds) || side == faultproxy.FromServer && at > len(kinds)-len("CZ")
		s.run(t, b, "cut "+id, p, inDoubt).requireCut(t, p, kinds)
		cuts++
	}
	return cuts
}

// run runs the scenario with a new message and checks the result. inDoubt means
// that the cut loses only the reply to the last COMMIT.
func (s *cutScenario) run(t *testing.T, b *cutBundle, id string, p cutPoint, inDoubt bool) *recording {
	t.Helper()
	if s.cold {
		b.open(t, "consumer of "+id, s.cfg)
		defer b.pool.Close()
	}
	if s.prepare != nil {
		s.prepare(t, b, id)
	}
	notified, failed := b.notified(id), b.in.Stats().FailedAttempts

	r := b.armCut(p)
	outcome, err := s.act(t.Context(), t, b, id)
	if err != nil { // not settled: redeliver
		require.ErrorIs(t, err, inbox.ErrOutage)
		require.NotZero(t, p.at, "outage without a cut: %s", err)
		outcome, err = s.act(t.Context(), t, b, id)
	}
	b.proxy.Lift()

	where := fmt.Sprintf("cut at %d of %s, %s", p.at, r.kinds, p.moment)
	require.NoError(t, err, where)
	require.Equal(t, s.outcome, outcome, where)
	want, attempts := s.rowCounts, s.attempts
	if inDoubt && s.inDoubt != (rowCounts{}) {
		want = s.inDoubt
	}
	if p.at > 0 && r.handling[p.at-1] && s.typ != failsAlways { // failsAlways spends all attempts anyway
		attempts++
		if s.rowCounts.letters > 0 {
			want.attempts++
		}
	}
	require.Equal(t, want, b.rowCounts(t, id), where)
	require.Equal(t, int64(attempts), b.in.Stats().FailedAttempts-failed, where)
	require.Equal(t, want.letters, b.notified(id)-notified, where)
	if p.at > 0 {
		b.requireNothingLeaked(t, where)
	}
	return r
}
