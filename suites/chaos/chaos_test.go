package main_test

import (
	"bytes"
	"cmp"
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/campaign"
	"github.com/semel-go/semel/suites/chaos/wire"
)

var (
	killsFlag  = flag.Int("kills", 0, "the number of kills (default two for each point and broker)")
	pointFlag  = flag.String("point", "", "kill only at these comma-separated points")
	brokerFlag = flag.String("broker", "", "use only these comma-separated brokers")
	mutantFlag = flag.String("mutant", "", "build the child processes with this mutant")
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

// Consumers are killed twice at each point on each broker. The flags -kills, -point and -broker
// narrow the run, and -mutant injects a known bug (see suites/mutants).
func TestChaos(t *testing.T) {
	t.Parallel()
	services.Long(t)

	config := campaign.Config{}
	var err error
	config.Brokers, err = wire.Select(*brokerFlag, wire.Brokers())
	require.NoError(t, err)
	for _, broker := range config.Brokers {
		switch broker {
		case wire.Kafka:
			services.RealKafka(t)
		case wire.RabbitMQ:
			services.RabbitMQ(t)
		}
	}
	services.EachBatchSize(t, func(t *testing.T, maxBatch int) {
		config.MaxBatch = maxBatch
		runCampaign(t, config, wire.Points())
	})
}

// runCampaign runs a campaign, by default with two kills per group, and
// requires that it passes.
func runCampaign(t *testing.T, config campaign.Config, points []wire.Point) {
	t.Helper()
	services.Postgres(t)
	config.Mutant, config.Progress = *mutantFlag, t.Output()
	var err error
	config.Points, err = wire.Select(*pointFlag, points)
	require.NoError(t, err)
	config.Kills = cmp.Or(*killsFlag, 2*config.Groups())

	summary, err := campaign.Run(t.Context(), config)

	require.NoError(t, err)
	var lines bytes.Buffer
	summary.Write(&lines)
	t.Log("\n" + lines.String())
	require.NotRegexp(t, `(lost|doubled|reordered|early|phantom)=[1-9]`, lines.String(), "PROMISE BROKEN")
	require.NoError(t, summary.Err())
}
