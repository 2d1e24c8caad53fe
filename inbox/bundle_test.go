package inbox_test

import (
	"testing"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

func TestMain(m *testing.M) {
	consumerRole.Main(childMain)
	testkit.VerifyTestMain(m)
}

// testBundle lets this package add methods of its own.
type testBundle struct{ *inboxkit.Bundle }

func setup(t *testing.T) *testBundle {
	t.Helper()
	b := inboxkit.Setup(t)
	b.Adjust = withoutTimers
	return &testBundle{b}
}

// withoutTimers is [inboxkit.Quiet]. It also lifts the time limits of batches and shared reads,
// which a busy machine would exceed.
func withoutTimers(in *inbox.Inbox) {
	inboxkit.Quiet(in)
	inbox.BatchTime(in, inboxkit.Century)
	inbox.TrustReadFor(in, inboxkit.Century)
}

const deadline, tick, route, day = inboxkit.Deadline, inboxkit.Tick, inboxkit.Route, inboxkit.Day

var (
	effect, message, keyed   = inboxkit.Effect, inboxkit.Message, inboxkit.Keyed
	distinctKeys, processAll = inboxkit.DistinctKeys, inboxkit.ProcessAll
	works, runs, start       = inboxkit.Works, inboxkit.Runs, inboxkit.Start
	newScripted              = inboxkit.NewScripted
	requireOutcome           = inboxkit.RequireOutcome
)

type recorder = inboxkit.Recorder
