// Package relaymodel_test plays random histories against the outbox relay, through its exported
// API. It predicts no state of the relay. Its checker sees only writers, broker and table.
//
//	random_test.go   the seeds
//	history_test.go  a history as plain data
//	draw_test.go     from a seed to a history
//	world_test.go    plays a history, and waits for its backlog
//	writer_test.go   the application's transactions and savepoints
//	process_test.go  one relay, which can be slow, frozen or restarted
//	mistyped_test.go a relay whose destination does not exist
//	lease_test.go    the two ways to lose a lease
//	broker_test.go   the publisher and its results
//	rabbitmq_test.go the real publisher behind it, for some seeds
//	checker_test.go  the promises
//	mutant_test.go   counts the seeds that find a known bug
package relaymodel_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

var seedFlag = flag.String("seed", "", "the only seed that TestRandom plays")

const (
	// repeats is how often the seed of -seed is played. A seed fixes the steps, but not the timing of the relays.
	repeats = 12

	freshSeeds = 40
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

// fixedSeeds returns the seeds of TestRandom. TestDraw_FixedSeedsCoverEverything checks the choice.
func fixedSeeds() []uint64 { return []uint64{3, 4, 5, 7, 14} }

func TestRandom(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	seeds := fixedSeeds()
	if *seedFlag != "" {
		seed, err := strconv.ParseUint(*seedFlag, 10, 64)
		require.NoError(t, err, "-seed")
		seeds = slices.Repeat([]uint64{seed}, repeats)
	}
	playSeeds(t, seeds)
}

func TestRandom_FreshSeeds(t *testing.T) {
	t.Parallel()
	services.Long(t)

	seeds := make([]uint64, freshSeeds)
	for i := range seeds {
		seeds[i] = rand.Uint64()
	}
	playSeeds(t, seeds)
}

// playSeeds gives each seed a server of its own, because a new replication slot waits
// for the open writers of the whole server.
func playSeeds(t *testing.T, seeds []uint64) {
	template := migratedTemplate(t)
	for _, seed := range seeds {
		t.Run(fmt.Sprint("Seed", seed), func(t *testing.T) {
			t.Parallel()

			h := draw(seed)
			t.Cleanup(func() {
				if t.Failed() {
					t.Logf("seed %d failed with %+v\nrepeat it: "+
						"SEMEL_TESTS=slow go -C suites test ./relaymodel -count=1 -run '^TestRandom$' -seed %[1]d", seed, h.settings)
				}
			})
			server, err := template.Copy(t.Context())
			require.NoError(t, err)
			t.Cleanup(func() { require.NoError(t, server.Close()) })
			require.NoError(t, server.Start(t.Context()))

			newWorld(t, server.URL(), h.settings).play(h.steps)
		})
	}
}

// migratedTemplate returns a stopped server. A copy of it is much cheaper than a new one.
func migratedTemplate(t *testing.T) *pgserver.Server {
	server := pgserver.New(t, "")
	conn, err := pgx.Connect(t.Context(), server.URL())
	require.NoError(t, err)
	_, err = schema.Up(t.Context(), conn, schema.Default, 0)
	require.NoError(t, err)
	require.NoError(t, conn.Close(t.Context()))
	server.Stop()
	return server
}
