// Package backlogmodel_test compares waiting in a backlog with waiting in memory. It plays one history on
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
//	checker_test.go   the promises and their tolerances
//
// The tests are not parallel, because one history can use 60 connections.
package backlogmodel_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

var (
	seedFlag  = flag.String("seed", "", "the first seed that TestRandom_FreshSeeds plays (default random)")
	seedsFlag = flag.Uint64("seeds", 20, "the number of consecutive seeds that it plays")
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

func TestRandom_FreshSeeds(t *testing.T) {
	services.Long(t)

	first := uint64(rand.Uint32())
	if *seedFlag != "" {
		var err error
		first, err = strconv.ParseUint(*seedFlag, 10, 64)
		require.NoError(t, err, "-seed")
	}
	for i := range *seedsFlag {
		seed := first + i
		t.Run(fmt.Sprint("Seed", seed), func(t *testing.T) {
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("seed %d failed. It does not fix the scheduling, so repeat it several times:\n"+
						"SEMEL_TESTS=long go -C suites test ./backlogmodel -v -count=5 -run FreshSeeds -seed %[1]d -seeds 1", seed)
				}
			})
			h := draw(seed)
			h.MayDrainSlowly = true
			compare(t, h)
		})
	}
}
