package outbox_test

import (
	"context"
	"flag"
	"log/slog"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/commitlog"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

var replicationFlag = flag.Bool("replication", false, "make the relays of all tests follow the log")

// The relay's tests run again with the replication engine. They need many slots, so
// a child process runs them on a server of their own.
func TestEngine_Conformance(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	server := pgserver.New(t, "max_replication_slots = 100\nmax_wal_senders = 100\nmax_connections = 500")
	sample := []string{
		`Relay_LateCommit\b`, `Relay_TwoRelaysKeepOrder\b`, `Relay_FailureHoldsItsAggregate\b`, `Relay_Quarantine\b`,
		`Relay_Outage\b`, `Relay_ContinueKeepsOrder\b`, `Relay_DoneDelete\b`, `Destination_Race\b`,
	}
	all := []string{`Relay`, `Decisions_`, `Functions_KeepOrder`, `Purge_WhileRelaysWork`, `Destination_Race`, `Destination_Typo`}
	names := services.Size(sample, all)
	pattern := "^Test(" + strings.Join(names, "|") + ")"
	const ofPolling = `^TestRelay_(CommitBehindARead)$` // these tests wait for a particular read of the table
	child := exec.CommandContext(t.Context(), os.Args[0], "-replication", "-test.v", "-test.parallel=4", "-test.run="+pattern, "-test.skip="+ofPolling)
	child.Env = append(os.Environ(), services.PostgresVariable+"="+server.URL())

	out, err := child.CombinedOutput()

	require.NoError(t, err, "%s", out)
	for _, name := range names {
		require.Regexp(t, "(?m)^--- PASS: Test"+name, string(out), "a test was renamed or skipped")
	}
	fromLog := 0
	for _, match := range regexp.MustCompile(`events from the log: (\d+)`).FindAllSubmatch(out, -1) {
		n, err := strconv.Atoi(string(match[1]))
		require.NoError(t, err)
		fromLog += n
	}
	require.Positive(t, fromLog, "no relay followed the log")
	t.Logf("%d tests passed, %d events came from the log", len(regexp.MustCompile(`(?m)^--- PASS`).FindAll(out, -1)), fromLog)
}

// useEngine sets the engine if -replication asks for it. The result waits for the
// engine's slot, but not for long: an open transaction of the test delays the slot.
func useEngine(cfg *outbox.RelayConfig) (await func()) {
	if !*replicationFlag {
		return func() {}
	}
	e := observedEngine{connected: make(chan struct{}, 1)}
	cfg.Engine = e
	return func() {
		select {
		case <-e.connected:
		case <-time.After(3 * time.Second):
		}
	}
}

func reportEngine(t *testing.T, relay *outbox.Relay) {
	t.Helper()
	if n := relay.Stats().FromLog; n > 0 {
		t.Logf("events from the log: %d", n)
	}
}

// observedEngine signals the first log line of the engine, which reports its slot or
// an obstacle.
type observedEngine struct{ connected chan struct{} }

func (e observedEngine) Follow(ctx context.Context, source commitlog.Source) {
	source.Logger = slog.New(slog.NewTextHandler(e, nil))
	replication.Engine{}.Follow(ctx, source)
}

func (e observedEngine) Write(line []byte) (int, error) {
	select {
	case e.connected <- struct{}{}:
	default:
	}
	return len(line), nil
}
