package main_test

import (
	"bytes"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/suites/chaos/campaign"
	"github.com/semel-go/semel/suites/chaos/wire"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

// Consumers are killed twice at each point on each broker. CHAOS_KILLS,
// CHAOS_POINT and CHAOS_BROKER narrow the run. CHAOS_MUTANT injects a bug (see
// suites/mutants).
func TestChaos(t *testing.T) {
	t.Parallel()
	services.Long(t)

	config := campaign.Config{}
	var err error
	config.Brokers, err = wire.Select(os.Getenv("CHAOS_BROKER"), wire.Brokers())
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
	config.Mutant, config.Progress = os.Getenv("CHAOS_MUTANT"), t.Output()
	var err error
	config.Points, err = wire.Select(os.Getenv("CHAOS_POINT"), points)
	require.NoError(t, err)
	config.Kills = 2 * config.Groups()
	if kills := os.Getenv("CHAOS_KILLS"); kills != "" {
		config.Kills, err = strconv.Atoi(kills)
		require.NoError(t, err)
	}

	summary, err := campaign.Run(t.Context(), config)

	require.NoError(t, err)
	var lines bytes.Buffer
	summary.Write(&lines)
	t.Log("\n" + lines.String())
	require.NotRegexp(t, `(lost|doubled|reordered|early|phantom)=[1-9]`, lines.String(), "PROMISE BROKEN")
	require.NoError(t, summary.Err())
}
