package changes_test

import (
	"context"
	"log/slog"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

func TestMain(m *testing.M) {
	replicaRole.Main(runScheduled)
	testkit.VerifyTestMain(m)
}

// The cases share one build of the command.
func TestChanges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	command := release.BuildCurrent(t, "../../cmd/semel")
	for name, test := range map[string]func(*testing.T, *bundle){
		"ForwardsAndBack": forwardsAndBack, "Rename": rename, "ScheduleThroughKills": scheduleThroughKills, "StoppedSchedule": stoppedSchedule,
		"RenamedTopic": renamedTopic,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			test(t, setup(t, command))
		})
	}
}

// bundle is a database, the command for it, and the log of all its replicas.
type bundle struct {
	*inboxkit.Bundle
	command string
	log     testkit.Log
}

func setup(t *testing.T, command string) *bundle {
	t.Helper()
	b := &bundle{Bundle: inboxkit.Setup(t), command: command}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%.5000s", &b.log)
		}
	})
	return b
}

// start runs a replica until stop is called or the test ends.
func (b *bundle) start(t *testing.T, pool *pgxpool.Pool, consumers ...semel.Consumer) (stop func()) {
	t.Helper()
	for i := range consumers {
		consumers[i].Config.Schema = b.Schema
	}
	service, err := semel.New(pool, semel.Config{Consumers: consumers, Logger: b.log.Logger(slog.LevelWarn)})
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- service.Run(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		require.NoError(t, <-ended)
	})
	t.Cleanup(stop)
	return stop
}

func sourceOf(topic *brokertest.Topic) handler.Source {
	return topic.Source(kafka.SourceConfig{Logger: slog.New(slog.DiscardHandler)}, kgo.HeartbeatInterval(100*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond))
}

func (b *bundle) run(t *testing.T, args string) (output string, status int) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), b.command, append(strings.Fields(args), "-schema", b.Schema)...)
	cmd.Env = append(cmd.Environ(), "DATABASE_URL="+b.URL)
	out, _ := cmd.CombinedOutput() // the status tells of an error
	return strings.Join(strings.Fields(string(out)), " "), cmd.ProcessState.ExitCode()
}

func (b *bundle) semel(t *testing.T, args string) {
	t.Helper()
	output, status := b.run(t, args)
	require.Zero(t, status, output)
}

// awaitCheck waits until semel check needs a person and names the cause. For the cause "", it must pass.
func (b *bundle) awaitCheck(t *testing.T, cause string) {
	t.Helper()
	var output string
	defer func() { t.Log("semel check:", output) }()
	testkit.Await(t, "the verdict "+cause, func() bool {
		var status int
		output, status = b.run(t, "check")
		if cause == "" {
			return status == 0
		}
		return status == 2 && regexp.MustCompile(cause).MatchString(output)
	})
}

func (b *bundle) rows(t *testing.T, from string) int {
	t.Helper()
	return b.Count(t, `SELECT count(*) FROM `+from)
}

func (b *bundle) awaitRows(t *testing.T, atLeast int, from string) {
	t.Helper()
	testkit.Await(t, from, func() bool { return b.rows(t, from) >= atLeast })
}

func (b *bundle) awaitMore(t *testing.T, n int, from string) {
	t.Helper()
	b.awaitRows(t, b.rows(t, from)+n, from)
}

func (b *bundle) awaitNone(t *testing.T, from string) {
	t.Helper()
	testkit.Await(t, "no "+from, func() bool { return b.rows(t, from) == 0 })
}

// ageStored lets the stored messages look ten minutes older.
func (b *bundle) ageStored(t *testing.T) {
	t.Helper()
	b.Exec(t, `UPDATE inbox_messages SET stored_at = stored_at - interval '10 min' WHERE seq IN (SELECT seq FROM inbox_messages FOR UPDATE SKIP LOCKED)`)
}
