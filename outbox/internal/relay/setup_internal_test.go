package relay

import (
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
)

// owned is the grant that the run of a test has, and former is an earlier one of its lease.
var (
	owned  = lease.Grant{Lease: 0, Epoch: 5}
	former = lease.Grant{Lease: 0, Epoch: 4}
)

// noPublisher is never called.
type noPublisher struct{ handler.Publisher }

// testBundle is a run whose components are not started, so a test can take their steps.
type testBundle struct {
	*run
	state *state
	db    *pgtest.DB
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	db := pgtest.New(t)
	relay := New(db.NewPool(t, 4), noPublisher{}, Config{
		Schema: db.Schema, Name: "test", Batch: 100, Window: 1000, MaxBlocked: 1000,
		Lease: time.Minute, ShortLease: 12 * time.Second, AttemptTimeout: 5 * time.Second, StatementTimeout: 10 * time.Second, Poll: time.Second,
		RetryDelay: time.Second, RetryMaxDelay: 30 * time.Second, MaxAge: 24 * time.Hour, Logger: slog.New(slog.DiscardHandler),
	})
	outbox, err := openTable(t.Context(), relay.env)
	require.NoError(t, err)
	run := relay.newRun(outbox, relay.newMember())
	b := &testBundle{run: run, state: run.reader.state, db: db}
	_, err = db.Pool.Exec(t.Context(), `UPDATE relay_leases SET owner = $1, epoch = 5, expires_at = clock_timestamp() + interval '1 h' WHERE lo = 0`, run.keeper.owner)
	require.NoError(t, err)
	b.hold(owned, time.Hour)
	return b
}

// hold makes the run believe that it has a readable lease for this long.
func (b *testBundle) hold(grant lease.Grant, d time.Duration) {
	var grants lease.Grants
	grants.Add(grant)
	b.state.leases.Add(&grants, time.Now().Add(d))
	b.state.leases.MarkLoaded(grants.Leases())
}

func orderEvent(id string, seq int64, grant lease.Grant) *event {
	return &event{seq: seq, grant: grant, aggregate: blocked.Aggregate{Kind: "order", ID: id}, msg: &handler.Message{}}
}
