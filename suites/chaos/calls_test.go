package main_test

import (
	"testing"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/campaign"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// A provider client is killed twice at each point of a call. Meanwhile the
// provider times out after its work, resets connections, responds twice, and
// crashes. Only some messages use idempotency keys. For the others, each call
// creates an invoice. The client uses MaxRate, Login and StepIf. The flags -kills,
// -point and -mutant work as in TestChaos.
func TestChaos_Calls(t *testing.T) {
	t.Parallel()
	services.Long(t)

	runCampaign(t, campaign.Config{Brokers: []wire.Broker{wire.Calls}}, wire.CallPoints())
}

// The same kills and faults meet a client that declares its calls with package provider.
// More than half of its messages reach their call through a kind of package jobs.
func TestChaos_TypedCalls(t *testing.T) {
	t.Parallel()
	services.Long(t)

	runCampaign(t, campaign.Config{Brokers: []wire.Broker{wire.TypedCalls}}, wire.CallPoints())
}
