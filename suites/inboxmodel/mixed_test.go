package inboxmodel_test

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/overlay"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The mixed test switches on a random subset of the engine's features, and plays a random
// history with them. Unlike TestModel it predicts no state. Its checker sees only the outside.
//
//	mixed_history_test.go   the features, and a history as plain data
//	mixed_draw_test.go      from a seed to a history
//	mixed_world_test.go     plays a history: broker, faults and time
//	mixed_consumer_test.go  one process of the service, with its handler
//	mixed_route_test.go     its filter, its validation and its Prepared handler
//	mixed_operator_test.go  the operator's decisions
//	mixed_pause_test.go     the operator's pause
//	mixed_timer_test.go     timers, and their promises
//	mixed_exclusion_test.go one handler of a key at a time
//	mixed_limit_test.go     rate limits and backlogs
//	mixed_serial_test.go    Serial, and its order across keys
//	mixed_webhook_test.go   Store as the only way in, with callers that hang up
//	mixed_restore_test.go   backup and restore, and their promises
//	mixed_kafka_test.go     Kafka with AutoRecover, in place of the queue
//	mixed_seen_test.go      the observations of broker, handler and operator
//	mixed_checker_test.go   the promises that those observations must keep
//	mixed_shadow_test.go    the checker itself, with a shadow copy in either order
//	mixed_rest_test.go      the checker itself, with a timer that runs after the rest
//	mixed_shrink_test.go    from a failing history to a short one
//	progress_test.go        the seeds that ask whether a correct program keeps moving

var (
	seedFlag     = flag.String("seed", "", "the only seed that TestMixed plays")
	mixedForFlag = flag.Duration("mixed-for", 5*time.Minute, "how long TestMixed_FreshSeeds draws new seeds")
	checkerFlag  = flag.String("checker", "", "the checker of progress that all new seeds must have")
	mutantFlag   = flag.String("mutant", "", "the mutant that the mixed test plays its histories against")
)

// playerRole plays one history. That history can be too long for a variable, so the child reads it from its input.
const playerRole child.Role[struct{}] = "player"

// stageCount is the number of histories that are played at once. A history mostly waits.
const stageCount = 12

// longestHistory ends a history that hangs in a call, or that moves without end.
const longestHistory = 10 * time.Minute

// TestMixed plays a few fixed seeds. The order of concurrent events differs from run to
// run, so it plays the seed that -seed names many times.
func TestMixed(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	seeds := []uint64{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, serialEvery, 2 * serialEvery}
	if *seedFlag != "" {
		seed, err := strconv.ParseUint(*seedFlag, 10, 64)
		require.NoError(t, err, "-seed")
		seeds = slices.Repeat([]uint64{seed}, 3*stageCount)
	}
	newTheatre(t, stageCount).search(t, func(played int) (uint64, bool) {
		return seeds[played%len(seeds)], played < len(seeds)
	})
}

// The first message of a key becomes a dead letter, and is replayed while timers of that key are due.
// Its successors must follow it.
func TestMixed_Order(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := &drawer{}
	first, second := d.plainMessage("a"), d.plainMessage("a")
	first.Failures, second.SetsTimer, second.NamesTimer = mixedAttempts, true, true

	v := newTheatre(t, 1).play(history{features{strict, twoProcesses}, []step{
		{Do: send, Messages: []sent{first, second, d.plainMessage("a")}},
		{Do: setTimer, Key: "a"},
		{Do: settle},
		{Do: replay, All: true},
	}})

	require.Zero(t, v, "PROMISE BROKEN")
}

// After a rewind, reads prove the duplicates. A message that reuses an id must still get its dead letter.
func TestMixed_Shortcut(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d, th := &drawer{}, newTheatre(t, 1)
	first, reuses := d.plainMessage("a"), d.plainMessage("a")
	reuses.ID = first.ID

	v := th.play(history{features{shortcut}, []step{
		{Do: send, Messages: []sent{first, d.plainMessage("a"), d.plainMessage("b")}},
		{Do: settle},
		{Do: redeliver, All: true},
		{Do: settle},
		{Do: send, Messages: []sent{reuses}},
	}})

	require.Zero(t, v, "PROMISE BROKEN")
	require.Positive(t, th.shortcuts.Load())
}

// Without Config.ID, a replayed copy is a new message, and Config.Prepare calls the provider again.
// The checker knew that only from an effect, which a superseded message does not have.
func TestMixed_SupersededWithoutID(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	d := &drawer{}
	newer, older := d.plainMessage("a"), d.plainMessage("a")
	newer.Version, older.Version, older.ID = 2, 1, ""

	v := newTheatre(t, 1).play(history{features{ledger, naturalIDs, versionGuard}, []step{
		{Do: send, Messages: []sent{newer, older}},
		{Do: settle},
		{Do: reconfigure, Settings: features{ledger}},
		{Do: redeliver, All: true},
	}})

	require.Zero(t, v, "PROMISE BROKEN")
}

// TestMixed_FreshSeeds plays new seeds until one fails or the time is over.
func TestMixed_FreshSeeds(t *testing.T) { //nolint:paralleltest // it uses all processors
	services.Long(t)

	checker := feature(*checkerFlag)
	require.True(t, checker == "" || progressCheckers.has(checker), "-checker must be one of %q", progressCheckers)
	th := newTheatre(t, stageCount)
	end := time.Now().Add(*mixedForFlag)
	th.search(t, func(int) (uint64, bool) {
		seed := rand.Uint64()
		for checker != "" && checkerOf(seed) != checker {
			seed = rand.Uint64()
		}
		return seed, time.Now().Before(end)
	})
}

// verdict is the result of a history. It is zero if all promises held.
type verdict struct {
	// Broken names the promise, and Detail the messages that broke it.
	Broken, Detail string
}

// theatre plays histories, each on a schema that no other uses meanwhile.
type theatre struct {
	stages chan *testBundle

	// program is this test's binary, or one with a mutant.
	program string

	// shortcuts counts the duplicates of all histories that needed no claim.
	shortcuts atomic.Int64
}

func newTheatre(t *testing.T, stages int) *theatre {
	t.Helper()
	th := &theatre{stages: make(chan *testBundle, stages), program: os.Args[0]}
	if *mutantFlag != "" {
		withMutant, err := overlay.Flag(t.Context(), *mutantFlag, t.TempDir())
		require.NoError(t, err)
		th.program = filepath.Join(t.TempDir(), "mutated")
		out, err := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", withMutant, "-o", th.program, ".").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	for range stages {
		b := setup(t)
		b.Exec(t, userTables)
		b.Exec(t, timerTables)
		b.Exec(t, accountTable)
		th.stages <- b
	}
	return th
}

// search plays seeds until next returns false. It fails the test with the first history that
// breaks a promise, after shrinking it.
func (th *theatre) search(t *testing.T, next func(played int) (seed uint64, ok bool)) {
	t.Helper()
	type finding struct {
		seed  uint64
		after time.Duration
		verdict
	}
	var first atomic.Pointer[finding]
	var drawn, played atomic.Int64
	var players sync.WaitGroup
	began := time.Now()
	for range stageCount {
		players.Go(func() {
			for first.Load() == nil {
				seed, ok := next(int(drawn.Add(1)) - 1)
				if !ok {
					return
				}
				if v := th.play(drawHistory(seed)); v.Broken != "" {
					first.CompareAndSwap(nil, &finding{seed: seed, after: time.Since(began), verdict: v})
				}
				played.Add(1)
			}
		})
	}
	players.Wait()
	found := first.Load()
	if found == nil {
		t.Logf("MIXED histories=%d seconds=%.0f shortcuts=%d broken=0", played.Load(), time.Since(began).Seconds(), th.shortcuts.Load())
		return
	}
	t.Logf("MIXED histories=%d seconds=%.0f broken=%q seed=%d", played.Load(), found.after.Seconds(), found.Broken, found.seed)
	shrunk, v := th.shrink(drawHistory(found.seed), found.verdict)
	t.Fatalf("PROMISE BROKEN: %s\n%s\n\nThe history, shrunk:\n%s\nTo repeat it: %s", v.Broken, v.Detail, shrunk, repeatCommand(found.seed))
}

func repeatCommand(seed uint64) string {
	return fmt.Sprintf("SEMEL_TESTS=slow go -C suites test ./inboxmodel -count=1 -run '^TestMixed$' -seed %d", seed)
}

// request tells a child which history to play, and where.
type request struct {
	URL, Schema string
	History     history
}

// answer is a child's report on its history.
type answer struct {
	Verdict   verdict
	Shortcuts int64
}

// play plays a history in a child process, so that a panic of the engine is a verdict too.
func (th *theatre) play(h history) verdict {
	stage := <-th.stages
	defer func() { th.stages <- stage }()

	var stderr bytes.Buffer
	cmd := playerRole.Command(context.Background(), struct{}{}) // the child ends with its parent
	cmd.Path, cmd.Stderr = th.program, &stderr
	p, err := child.Start(cmd)
	if err != nil {
		return verdict{Broken: harnessFailed, Detail: err.Error()}
	}
	defer p.Kill()
	var a answer
	err = p.Send(request{URL: stage.URL, Schema: stage.Schema, History: h})
	if err == nil {
		err = p.Receive(&a)
	}
	if exit := p.Wait(); err != nil || exit != nil { // the race detector fails a child when it exits
		return verdict{Broken: processDied, Detail: fmt.Sprintf("%s\n%.6000s", p.Status(), stderr.String())}
	}
	th.shortcuts.Add(a.Shortcuts)
	return a.Verdict
}

// playAsChild reads a request, and writes the verdict of its history.
func playAsChild(ctx context.Context, _ struct{}) error {
	var r request
	if err := json.NewDecoder(os.Stdin).Decode(&r); err != nil {
		return err
	}
	child.ExitWithParent()
	time.AfterFunc(longestHistory, func() { // the stacks show a call that never returns
		stacks := make([]byte, 1<<20)
		_, _ = os.Stderr.Write(stacks[:runtime.Stack(stacks, true)])
		os.Exit(1)
	})
	return json.NewEncoder(os.Stdout).Encode(playHistory(ctx, r))
}
