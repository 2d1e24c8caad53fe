// Package linemodel_test compares waiting in a line with waiting in memory. It plays one history on
// a consumer with HeldInMemory and on one with the default, through the exported API.
//
//	random_test.go    the seeds
//	fixed_test.go     histories with known traps
//	history_test.go   a history as plain data
//	draw_test.go      from a seed to a history
//	play_test.go      plays a history on both sides
//	side_test.go      the replicas and partitions of one side
//	handler_test.go   the application, with its client and breakers
//	provider_test.go  the provider and its episode
//	journal_test.go   the fate of each message
//	counts_test.go    the result of one side
//	checker_test.go     the promises and their tolerances
//
// The tests are not parallel, because one history can use 60 connections.
package linemodel_test

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const (
	// seedVariable names the first seed, and seedsVariable the number of consecutive seeds.
	seedVariable  = "SEMEL_TEST_SEED"
	seedsVariable = "SEMEL_TEST_SEEDS"

	freshSeeds = 20
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

func TestRandom_FreshSeeds(t *testing.T) {
	services.Long(t)

	first := numberIn(t, seedVariable, uint64(rand.Uint32()))
	for i := range numberIn(t, seedsVariable, freshSeeds) {
		seed := first + i
		t.Run(fmt.Sprint("Seed", seed), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("seed %d failed. It does not fix the scheduling, so repeat it several times:\n"+
						"%s=long %s=%[1]d %[4]s=1 go test -v -count=5 -run FreshSeeds ./suites/linemodel",
						seed, services.TestsVariable, seedVariable, seedsVariable)
				}
			})
			h := draw(seed)
			h.MayDrainSlowly = true
			compare(t, h)
		})
	}
}

// numberIn returns the number in an environment variable, or fallback if the variable is empty.
func numberIn(t *testing.T, variable string, fallback uint64) uint64 {
	text := os.Getenv(variable)
	if text == "" {
		return fallback
	}
	n, err := strconv.ParseUint(text, 10, 64)
	require.NoError(t, err, variable)
	return n
}
