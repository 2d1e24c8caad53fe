package main_test

import (
	"testing"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/campaign"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// Two processes purge and archive. Kills hit every point between the
// commit of a batch and the deletion of its rows, twice each. At each kill,
// every event is in the table or the archive. At the end it is in exactly one
// object. Pending and quarantined events stay in the table.
func TestChaos_Archive(t *testing.T) {
	t.Parallel()
	services.Long(t)

	runCampaign(t, campaign.Config{Brokers: []wire.Broker{wire.Archive}}, wire.ArchivePoints())
}
