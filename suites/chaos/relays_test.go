package main_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/campaign"
	"github.com/semel-go/semel/suites/chaos/wire"
)

// Relays are killed twice at each point, on Kafka. The flags -point, -broker
// and -mutant work as in TestChaos.
//
// A relay is killed between the broker's confirmation and the mark.
// The event is published again with the same id.
//
// This is scaled down: make chaos has 16 relays and 100,000 events.
func TestChaos_Relays(t *testing.T) {
	t.Parallel()
	services.Long(t)

	killRelays(t, campaign.FleetConfig{Relays: 6, Events: 3000, Kills: 2})
}

// The same with relays that follow the log.
func TestChaos_Replication(t *testing.T) {
	t.Parallel()
	services.Long(t)

	killRelays(t, campaign.FleetConfig{Relays: 6, Events: 3000, Kills: 2, Replication: true})
}

func killRelays(t *testing.T, config campaign.FleetConfig) {
	t.Helper()
	config.Mutant, config.Progress = *mutantFlag, t.Output()
	var err error
	config.Points, err = wire.Select(*pointFlag, wire.RelayPoints())
	require.NoError(t, err)
	config.Broker = wire.Broker(*brokerFlag)
	services.Postgres(t)
	if config.Broker == wire.RabbitMQ {
		services.RabbitMQ(t)
	} else {
		services.RealKafka(t)
	}

	result, err := campaign.RunRelays(t.Context(), config)

	require.NoError(t, err)
	var lines bytes.Buffer
	result.Write(&lines)
	t.Log("\n" + lines.String())
	require.NotRegexp(t, `(lost|doubled|reordered|phantom)=[1-9]`, lines.String(), "PROMISE BROKEN")
	require.NoError(t, result.Failure())
}
