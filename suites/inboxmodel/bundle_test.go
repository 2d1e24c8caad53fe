package inboxmodel_test

import (
	"testing"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

func TestMain(m *testing.M) {
	playerRole.Main(playAsChild)
	testkit.VerifyTestMain(m)
}

// testBundle lets this package add methods of its own.
type testBundle struct{ *inboxkit.Bundle }

func setup(t *testing.T) *testBundle { return &testBundle{inboxkit.Setup(t)} }

const deadline, tick, route = inboxkit.Deadline, inboxkit.Tick, inboxkit.Route

var (
	effect, message                   = inboxkit.Effect, inboxkit.Message
	distinctKeys, processAll, inBatch = inboxkit.DistinctKeys, inboxkit.ProcessAll, inboxkit.InBatch
)
