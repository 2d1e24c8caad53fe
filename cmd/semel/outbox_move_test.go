package main_test

import (
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// awaitJoined waits until a relay has recorded its start.
func awaitJoined(t *testing.T, db *pgtest.DB, name string) {
	t.Helper()
	testkit.Await(t, "relay "+name+" joins", func() (joined bool) {
		const sql = `SELECT count(*) > 0 FROM relays JOIN activity_processes AS p USING (id) WHERE p.name = $1`
		require.NoError(t, db.Pool.QueryRow(t.Context(), sql, name).Scan(&joined))
		return joined
	})
}

// requireRefused waits for the end of a relay that has the wrong destination, and returns its output.
func (p *relayProcess) requireRefused(t *testing.T) string {
	t.Helper()
	p.awaitLog(t, "each would get only a part of the events")
	<-p.ended
	require.Equal(t, 1, p.cmd.ProcessState.ExitCode())
	return p.stderr.String()
}

// An operator replaces the relays to one endpoint by relays to another, one at a time. The new ones start only
// after the command, and the old ones can restart until the move is finished. No output shows a URL's secret.
func TestOutboxMove_RollingDeploy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	from, to := newReceiver(t, signingSecret, nil), newReceiver(t, signingSecret, nil)
	start := func(name string, e *receiver) *relayProcess {
		return startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, "-name", name, "-http", e.URL+"/s3cret?token=s3cret")
	}
	join := func(name string, e *receiver) *relayProcess {
		p := start(name, e)
		awaitJoined(t, db, name)
		return p
	}
	publish := func(prefix string) {
		require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
			return outbox.NewWriter(db.Schema).Write(t.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: prefix, Type: "Paid", Payload: []byte(`{}`)})
		}))
		testkit.Await(t, "all published", func() bool { return waiting(t, db) == 0 })
	}
	old := join("old", from)
	publish("before")
	refusal := start("early", to).requireRefused(t)

	// The refusal has a command that works in a shell, and means the same as one with the URL.
	command := regexp.MustCompile(`semel (outbox move .* -yes)`).FindStringSubmatch(refusal)[1]
	began, err := exec.Command("sh", "-c", `"$0" `+command+` -by ana -database "$1"`, briefBinary, db.URL).CombinedOutput()
	require.NoError(t, err, string(began))
	require.Equal(t, string(began), mustRun(t, db, "outbox", "move", "http", to.URL+"/s3cret?token=s3cret", "-yes"))

	join("new", to)
	old.stop(t, syscall.SIGTERM)
	old = join("restarted", from)
	start("third", newReceiver(t, signingSecret, nil)).requireRefused(t)
	publish("during")
	require.Contains(t, semel(t, db.URL, "doctor", "-schema", db.Schema, "-json").stdout, "semel outbox move -finish")
	early := semel(t, db.URL, "outbox", "move", "-finish", "-yes", "-schema", db.Schema)
	require.Equal(t, 1, early.code)
	require.Contains(t, early.stderr, `relay "restarted" is still publishing`)

	old.stop(t, syscall.SIGTERM)
	finished := mustRun(t, db, "outbox", "move", "-finish", "-yes", "-by", "bob")
	start("late", from).requireRefused(t)
	publish("after")

	require.Len(t, from.requests("before"), 1)
	require.Equal(t, 1, len(from.requests("during"))+len(to.requests("during")))
	require.Len(t, to.requests("after"), 1)
	require.NotContains(t, semel(t, db.URL, "doctor", "-schema", db.Schema, "-json").stdout, "outbox move")
	decisions := mustRun(t, db, "audit", "list")
	require.Regexp(t, `^ID.*\n.*bob +move_outbox +the outbox .*finish the move from http .*\n.*ana +move_outbox +the outbox .*begin the move from http .*\n$`, decisions)
	require.NotContains(t, refusal+string(began)+early.stderr+finished+decisions, "s3cret")
}

// Each step starts from the result of the one before.
func TestOutboxMove_Steps(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	steps := []struct {
		name, args, want string
		code             int
	}{
		{name: "NothingToFinish", args: "-finish -yes", want: " > "},
		{name: "First", args: "kafka orders -finish -yes", want: "kafka orders > "},
		{name: "Preview", args: "kafka ordres", want: "kafka orders > ", code: 1},
		{name: "Begin", args: "kafka ordres -yes", want: "kafka orders > kafka ordres"},
		{name: "Correct", args: "sqs https://sqs.example/111/orders -yes", want: "kafka orders > sqs 111/orders"},
		{name: "PreviewFinish", args: "-finish", want: "kafka orders > sqs 111/orders", code: 1},
		{name: "Cancel", args: "kafka orders -yes", want: "kafka orders > "},
		{name: "NoDestination", args: "-yes", want: "kafka orders > ", code: 2},
		{name: "UnknownSystem", args: "kafak orders -finish -yes", want: "kafka orders > ", code: 2},
		{name: "BrokersAddress", args: "rabbitmq amqp://user:s3cret@localhost -yes", want: "kafka orders > ", code: 2},
		{name: "URLWithoutScheme", args: "http localhost/s3cret -yes", want: "kafka orders > ", code: 2},
		{name: "OnlyASystem", args: "jetstream -finish -yes", want: "jetstream > "},
	}
	for _, step := range steps {
		r := semel(t, db.URL, strings.Fields(fmt.Sprintf("outbox move %s -schema %s", step.args, db.Schema))...)

		require.Equal(t, step.code, r.code, "%s: %s", step.name, r.stderr)
		require.NotContains(t, r.stdout+r.stderr, "s3cret", step.name)
		var row string
		require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT concat(max(destination), ' > ', max(moving_to)) FROM outbox_destination`).Scan(&row))
		require.Equal(t, step.want, row, step.name)
	}
	require.Equal(t, 5, strings.Count(mustRun(t, db, "audit", "list"), "move_outbox"))
	require.JSONEq(t, `{"changed": true, "destination": "jetstream", "moving_to": "kafka"}`, mustRun(t, db, "outbox", "move", "kafka", "-yes", "-json"))
}
