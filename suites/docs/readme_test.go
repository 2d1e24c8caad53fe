package docs_test

import (
	"flag"
	"go/format"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
)

const (
	paymentOf42 = `{"order_id": 42, "cents": 1999}`
	paymentOf43 = `{"order_id": 43, "cents": 500}`

	// bookedPayments lists each row, so a payment that was booked twice appears twice.
	bookedPayments = `SELECT coalesce(string_agg(order_id || ':' || cents, ' ' ORDER BY order_id), '') FROM payments`
)

// The README's program runs on an empty database, and prints what the README shows.
// A second run finds only duplicates, so the payment stays booked once.
func TestReadme_Program(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	database, program := newDatabase(t), buildProgram(t, readmeProgram(t))
	run := func() string {
		cmd, log := command(t, database, program), &testkit.Log{}
		cmd.Stderr = log
		out, err := cmd.Output()
		require.NoError(t, err, "%s", log)
		return string(out)
	}

	require.Equal(t, blocks(section(t, read(t, "README.md"), "Your first program"), "text"), []string{run()})
	require.Equal(t, "delivery 1: duplicate\ndelivery 2: duplicate\n", run(), "second run")

	var booked string
	require.NoError(t, connect(t, database).QueryRow(t.Context(), bookedPayments).Scan(&booked))
	require.Equal(t, "42:1999", booked)
}

// With the README's change for Kafka, the program skips a duplicate and handles a record without an id.
// Its topic and group are fixed, so it gets its own cluster.
func TestReadme_Kafka(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	cluster, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, "payments"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	client, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("payments"))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	key, id := []byte("customer"), []kgo.RecordHeader{{Key: "message-id", Value: []byte("evt_1")}}
	require.NoError(t, client.ProduceSync(t.Context(),
		&kgo.Record{Key: key, Value: []byte(paymentOf42), Headers: id},
		&kgo.Record{Key: key, Value: []byte(paymentOf42), Headers: id},
		&kgo.Record{Key: key, Value: []byte(paymentOf43)},
	).FirstErr())
	source := replaceOnce(t, readmeProgramFor(t, "kafka"), "localhost:9092", cluster.ListenAddrs()[0])

	require.Equal(t, "42:1999 43:500", runUntilOrder43(t, source))
}

// With the README's change for RabbitMQ, the program skips a duplicate on a real broker.
func TestReadme_RabbitMQ(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	queue := brokertest.NewQueue(t, brokertest.QueueConfig{})
	key := amqp.Table{"message-key": "customer"}
	for _, msg := range []amqp.Publishing{
		{Headers: key, Body: []byte(paymentOf42), MessageId: "evt_1"},
		{Headers: key, Body: []byte(paymentOf42), MessageId: "evt_1"},
		{Headers: key, Body: []byte(paymentOf43), MessageId: "evt_2"},
	} {
		require.NoError(t, queue.Channel.PublishWithContext(t.Context(), "", queue.Name, false, false, msg))
	}
	source := replaceOnce(t, readmeProgramFor(t, "rabbitmq"), `Queue: "payments"`, "Queue: "+strconv.Quote(queue.Name))

	require.Equal(t, "42:1999 43:500", runUntilOrder43(t, source, "AMQP_URL="+queue.URL))
}

// runUntilOrder43 runs a program on an empty database until it has booked order 43, and returns the booked
// payments. The tests give their messages one key, so that order is the last. The program must exit cleanly on SIGTERM.
func runUntilOrder43(t *testing.T, source string, env ...string) (booked string) {
	t.Helper()
	database := newDatabase(t)
	db, cmd := connect(t, database), command(t, database, buildProgram(t, source))
	cmd.Env = append(cmd.Env, env...)
	cmd.Stderr = os.Stderr
	require.NoError(t, cmd.Start())

	testkit.Await(t, "the payment of order 43", func() bool {
		err := db.QueryRow(t.Context(), bookedPayments).Scan(&booked) // fails until the program has created its table
		return err == nil && strings.Contains(booked, "43:")
	})

	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, cmd.Wait())
	require.NoError(t, db.QueryRow(t.Context(), bookedPayments).Scan(&booked))
	return booked
}

func readmeProgram(t *testing.T) string {
	t.Helper()
	snippets := blocks(read(t, "README.md"), "go")
	require.NotEmpty(t, snippets)
	return snippets[0]
}

// readmeProgramFor returns the README's program after the change that connects it to a broker, such as "kafka".
func readmeProgramFor(t *testing.T, transport string) string {
	t.Helper()
	diffs := blocks(read(t, "README.md"), "diff")
	i := slices.IndexFunc(diffs, func(diff string) bool { return strings.Contains(diff, "/transports/"+transport) })
	require.NotEqual(t, -1, i, "the README has no change for %s", transport)
	source := applyDiff(t, readmeProgram(t), diffs[i])
	formatted, err := format.Source([]byte(source))
	require.NoError(t, err)
	require.Equal(t, string(formatted), source, "the program is not formatted")
	return source
}

func replaceOnce(t *testing.T, source, text, replacement string) string {
	t.Helper()
	require.Equal(t, 1, strings.Count(source, text), "occurrences of %s", text)
	return strings.Replace(source, text, replacement, 1)
}

// scripts/install.sh sets this flag to a module that has installed Semel.
var moduleFlag = flag.String("module", ".", "the folder of the module in which the manual's programs are built")

func buildProgram(t *testing.T, source string) string {
	t.Helper()
	program := filepath.Join(t.TempDir(), "program")
	require.NoError(t, os.WriteFile(program+".go", []byte(source), 0o600))
	out, err := command(t, "", "go", "build", "-C", *moduleFlag, "-o", program, program+".go").CombinedOutput()
	require.NoError(t, err, "%s", out)
	return program
}
