package main_test

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// relayProcess is a running semel relay.
type relayProcess struct {
	cmd    *exec.Cmd
	stderr *testkit.Log
	ended  chan struct{}
}

// startRelay starts the program, with further variables in its environment.
// A failed test prints the program's log.
func startRelay(t *testing.T, db *pgtest.DB, env []string, args ...string) *relayProcess {
	t.Helper()
	p := &relayProcess{cmd: program(context.WithoutCancel(t.Context()), db.URL, append([]string{"relay", "-schema", db.Schema}, args...)...), stderr: &testkit.Log{}, ended: make(chan struct{})}
	p.cmd.Env = append(p.cmd.Env, env...)
	p.cmd.Stderr = p.stderr
	require.NoError(t, p.cmd.Start())
	go func() {
		_ = p.cmd.Wait()
		close(p.ended)
	}()
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill()
		<-p.ended
		if t.Failed() {
			t.Logf("the relay's log:\n%s", p.stderr)
		}
	})
	return p
}

// stop ends the relay as a supervisor does.
func (p *relayProcess) stop(t *testing.T, signal syscall.Signal) {
	t.Helper()
	require.NoError(t, p.cmd.Process.Signal(signal))
	p.requireEnded(t)
}

// requireEnded requires a clean exit and a log of JSON lines.
func (p *relayProcess) requireEnded(t *testing.T) {
	t.Helper()
	select {
	case <-p.ended:
	case <-time.After(deadline):
		require.FailNow(t, "the relay does not end", p.stderr.String())
	}
	require.Zero(t, p.cmd.ProcessState.ExitCode(), p.stderr.String())
	var last map[string]any
	for line := range strings.Lines(p.stderr.String()) {
		last = nil
		require.NoError(t, json.Unmarshal([]byte(line), &last), line)
	}
	require.Equal(t, "relay stopped", last["msg"])
}

// waiting returns the number of unpublished events.
func waiting(t *testing.T, db *pgtest.DB) int64 {
	t.Helper()
	st, err := outboxstore.New(db.Schema).Status(t.Context(), db.Pool)
	require.NoError(t, err)
	total := st.Total()
	return total.Pending + total.Waiting + total.Quarantined
}

const (
	relayedEvents     = 200
	relayedAggregates = 20
)

// publishInTwoRuns stops a relay while events are being written. A second relay
// publishes the rest.
func publishInTwoRuns(t *testing.T, db *pgtest.DB, env []string, args ...string) {
	t.Helper()
	write := func(n int) {
		require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
			kind := []string{"order", "invoice"}[n%2]
			id, version := n%relayedAggregates, n/relayedAggregates+1
			return outbox.NewWriter(db.Schema).Write(t.Context(), tx, outbox.Event{
				AggregateType: kind, AggregateID: fmt.Sprint(id), Type: kind + ".changed", Version: int64(version), Payload: fmt.Appendf(nil, "%d/%d", id, version),
			})
		}))
	}
	n := 0
	for ; n < relayedEvents/2; n++ {
		write(n)
	}
	first := startRelay(t, db, env, args...)
	testkit.AwaitEvery(t, "the first published event", deadline, time.Millisecond, func() bool { return waiting(t, db) < relayedEvents/2 })
	require.NoError(t, first.cmd.Process.Signal(syscall.SIGTERM))
	for ; n < relayedEvents*3/4; n++ { // while it drains
		write(n)
	}
	first.requireEnded(t)
	for ; n < relayedEvents; n++ {
		write(n)
	}
	t.Logf("%d of %d events were left to the second run", waiting(t, db), relayedEvents)

	second := startRelay(t, db, env, args...)
	testkit.Await(t, "the publication of the remaining events", func() bool { return waiting(t, db) == 0 })
	second.stop(t, syscall.SIGINT)
}

// requireRelayed requires that the payloads are those of publishInTwoRuns, each
// once and in the order of its aggregate.
func requireRelayed(t *testing.T, payloads []string) {
	t.Helper()
	require.Len(t, payloads, relayedEvents)
	versions := map[int]int{}
	for _, payload := range payloads {
		var id, version int
		_, err := fmt.Sscanf(payload, "%d/%d", &id, &version)
		require.NoError(t, err)
		versions[id]++
		require.Equal(t, versions[id], version, "aggregate %d", id)
	}
}

func TestRelay_Kafka(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	brokers := services.Kafka(t)
	db := pgtest.New(t)
	prefix := "semel-test-" + strings.ToLower(rand.Text()[:12]) + "."
	topics := []string{prefix + "order", prefix + "invoice"}
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics(topics...))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	for _, topic := range topics {
		require.NoError(t, brokertest.CreateTopic(t.Context(), admin, topic, 3, nil))
	}
	t.Cleanup(func() { _, _ = admin.DeleteTopics(context.WithoutCancel(t.Context()), topics...) })

	publishInTwoRuns(t, db, nil, "-kafka", strings.Join(brokers, ","), "-topic-prefix", prefix, "-batch", "7", "-name", "mine", "-lease", "10s")

	var ends kadm.ListedOffsets
	testkit.Await(t, "the end offsets of all topics", func() bool { // the client's metadata may be stale
		ends, err = admin.ListEndOffsets(t.Context(), topics...)
		return err == nil && ends.Error() == nil
	})
	var written int64
	ends.Each(func(o kadm.ListedOffset) { written += o.Offset })
	require.Equal(t, int64(relayedEvents), written, "each once: both runs shut down cleanly")
	var payloads []string
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	for len(payloads) < relayedEvents {
		fetches := client.PollFetches(ctx)
		require.NoError(t, fetches.Err0())
		fetches.EachRecord(func(r *kgo.Record) { payloads = append(payloads, string(r.Value)) })
	}
	requireRelayed(t, payloads)
}

func TestRelay_RabbitMQ(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	url := services.RabbitMQ(t)
	db := pgtest.New(t)
	name := "semel-test-" + strings.ToLower(rand.Text()[:12])
	conn, err := amqp.Dial(url)
	require.NoError(t, err)
	defer conn.Close() //nolint:errcheck // test cleanup
	ch, err := conn.Channel()
	require.NoError(t, err)
	require.NoError(t, ch.ExchangeDeclare(name, amqp.ExchangeTopic, false, true, false, false, nil))
	_, err = ch.QueueDeclare(name, true, true, false, false, nil)
	require.NoError(t, err)
	for _, key := range []string{"order.changed", "invoice.*"} {
		require.NoError(t, ch.QueueBind(name, key, name, false, nil))
	}

	publishInTwoRuns(t, db, []string{"AMQP_URL=" + url}, "-exchange", name)

	queue, err := ch.QueueDeclarePassive(name, false, true, false, false, nil)
	require.NoError(t, err)
	require.Equal(t, relayedEvents, queue.Messages, "each once: both runs shut down cleanly")
	deliveries, err := ch.Consume(name, "", true, true, false, false, nil)
	require.NoError(t, err)
	var payloads []string
	for len(payloads) < relayedEvents {
		select {
		case d := <-deliveries:
			payloads = append(payloads, string(d.Body))
		case <-time.After(deadline):
			require.FailNow(t, "no delivery", "after %d", len(payloads))
		}
	}
	requireRelayed(t, payloads)
}

// An event without a matching binding does not count as published.
func TestRelay_RabbitMQ_Unroutable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	url := services.RabbitMQ(t)
	db := pgtest.New(t)
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(db.Schema).Write(t.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "semel.no.such.queue"})
	}))
	p := startRelay(t, db, []string{"AMQP_URL=" + url, "KAFKA_BROKERS=127.0.0.1:1"}, "-exchange", "amq.direct")

	testkit.Await(t, "one failed event", func() bool {
		st, err := outboxstore.New(db.Schema).Status(t.Context(), db.Pool)
		require.NoError(t, err)
		return st.Total().Waiting+st.Total().Quarantined == 1
	})
	p.stop(t, syscall.SIGTERM)
}

// The relay publishes to one topic of a cluster that requires SASL.
func TestRelay_KafkaLogin(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const secret = "hunter2"
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "relay", secret), kfake.SeedTopics(1, "all"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	db := pgtest.New(t)
	write := func(id string) {
		require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
			return outbox.NewWriter(db.Schema).Write(t.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: id, Type: "t"})
		}))
	}
	write("1")
	brokers := "KAFKA_BROKERS=" + strings.Join(cluster.ListenAddrs(), ",")

	wrong := startRelay(t, db, []string{brokers, "KAFKA_USERNAME=relay", "KAFKA_PASSWORD=" + secret + "x"}, "-topic", "all", "-kafka-login", "scram-sha-256")
	require.Eventually(t, func() bool { return strings.Contains(wrong.stderr.String(), "relay could not publish") }, deadline, 10*time.Millisecond)
	wrong.stop(t, syscall.SIGTERM)
	require.NotContains(t, wrong.stderr.String(), secret)
	require.Equal(t, int64(1), waiting(t, db))

	right := startRelay(t, db, []string{brokers, "KAFKA_USERNAME=relay", "KAFKA_PASSWORD=" + secret}, "-topic", "all", "-kafka-login", "scram-sha-256")
	testkit.Await(t, "the publication of all events", func() bool { return waiting(t, db) == 0 })
	right.stop(t, syscall.SIGTERM)
	require.NotContains(t, right.stderr.String(), secret)
}

// PgBouncer in transaction mode drops notifications and shares prepared
// statements between clients. The relay polls and prepares no statements.
func TestRelay_PgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "all"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	db := pgtest.New(t)
	through := &pgtest.DB{Schema: db.Schema, URL: db.PgBouncer(t)}
	for run := range 2 {
		p := startRelay(t, through, nil, "-kafka", strings.Join(cluster.ListenAddrs(), ","), "-topic", "all")
		require.Eventually(t, func() bool { return strings.Contains(p.stderr.String(), "relay is polling") }, deadline, 10*time.Millisecond, p.stderr)
		for n := range 20 {
			require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
				return outbox.NewWriter(db.Schema).Write(t.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: fmt.Sprint(n), Type: "t", Version: int64(run + 1)})
			}))
		}
		testkit.Await(t, "the publication of all events", func() bool { return waiting(t, db) == 0 })
		p.stop(t, syscall.SIGTERM)
		require.NotContains(t, p.stderr.String(), "prepared statement")
	}
}

// While the broker is unavailable, the relay logs that, spends no attempt and
// still shuts down cleanly.
func TestRelay_BrokerUnavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, args := range map[string][]string{
		"Kafka":    {"-kafka", "127.0.0.1:1"},
		"RabbitMQ": {"-amqp", "amqp://user:hunter2@127.0.0.1:1/"},
		"HTTP":     {"-http", "http://user:hunter2@127.0.0.1:1/?hunter2"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
				return outbox.NewWriter(db.Schema).Write(t.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: "1", Type: "t"})
			}))
			p := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, append(args, "-lease", "3s")...)
			require.Eventually(t, func() bool { return strings.Contains(p.stderr.String(), "not counted as an attempt") }, deadline, 10*time.Millisecond)

			p.stop(t, syscall.SIGTERM)

			require.NotContains(t, p.stderr.String(), "hunter2")
			records, err := outboxstore.New(db.Schema).List(t.Context(), db.Pool, outboxstore.Filter{})
			require.NoError(t, err)
			require.Equal(t, []any{1, outboxstore.StatePending, 0}, []any{len(records), records[0].State, records[0].Attempts})
		})
	}
}

func TestRelay_Refused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	few := db.URL + map[bool]string{true: "&", false: " "}[strings.Contains(db.URL, "://")] + "pool_max_conns=2"
	tests := []struct {
		name string
		url  string
		env  []string
		args []string
		code int
		want string
	}{
		{name: "NoBroker", code: 2, want: "no broker: give -kafka or set $KAFKA_BROKERS, or give -amqp or set $AMQP_URL, or give -http or set $WEBHOOK_URL"},
		{name: "TwoBrokers", env: []string{"KAFKA_BROKERS=a:1", "AMQP_URL=amqp://a"}, code: 2, want: "a relay publishes to one broker"},
		{name: "TwoBrokersByFlags", args: []string{"-kafka", "a:1", "-exchange", "x"}, code: 2, want: "a relay publishes to one broker"},
		{name: "BrokerAndEndpoint", args: []string{"-kafka", "a:1", "-http", "https://a/"}, code: 2, want: "a relay publishes to one broker: give -kafka, -amqp or -http"},
		{name: "BrokerBesideWebhook", env: []string{"KAFKA_BROKERS=a:1", "WEBHOOK_URL=https://hooks.example.com/"}, args: []string{"-batch", "-1"}, code: 2, want: "Batch is -1"},
		{name: "NoEndpoint", args: []string{"-http-at-once", "1"}, code: 2, want: "no endpoint: give -http or set $WEBHOOK_URL"},
		{name: "EndpointWithoutSecret", args: []string{"-http", "https://user:hunter2@a/"}, code: 2, want: "no signing secret: set $WEBHOOK_SECRET"},
		{name: "EndpointWithBadSecret", args: []string{"-http", "https://a/"}, env: []string{"WEBHOOK_SECRET=hunter2"}, code: 2, want: "secret 1 must begin with whsec_"},
		{name: "EndpointWithBadURL", env: []string{"WEBHOOK_URL=user:hunter2@a", "WEBHOOK_SECRET=" + signingSecret}, code: 2, want: "the URL in $WEBHOOK_URL with the secrets in $WEBHOOK_SECRET: create webhook publisher: URL must be like https://host/path"},
		{name: "EndpointWithoutTLS", args: []string{"-http", "http://user:hunter2@example.com/"}, env: []string{"WEBHOOK_SECRET=" + signingSecret}, code: 2, want: "URL uses example.com without TLS"},
		{name: "EndpointTimeout", args: []string{"-http", "https://a/", "-http-timeout", "10s", "-lease", "20s"}, env: []string{"WEBHOOK_SECRET=" + signingSecret}, code: 2, want: "-http-timeout is 10s; it must be from 1ms to two fifths of -lease, 8s"},
		{name: "EndpointAtOnce", args: []string{"-http", "https://a/", "-http-at-once", "-1"}, env: []string{"WEBHOOK_SECRET=" + signingSecret}, code: 2, want: "-http-at-once is -1; it must be from 1 to 10000"},
		{name: "TopicWithoutBrokers", args: []string{"-topic", "x"}, code: 2, want: "no Kafka broker: give -kafka or set $KAFKA_BROKERS"},
		{name: "TwoTopics", args: []string{"-kafka", "a:1", "-topic", "x", "-topic-prefix", "y"}, code: 2, want: "are mutually exclusive"},
		{name: "LoginWithoutSecret", args: []string{"-kafka", "a:1", "-kafka-login", "plain"}, code: 2, want: "-kafka-login needs $KAFKA_USERNAME and $KAFKA_PASSWORD"},
		{name: "UnknownLogin", args: []string{"-kafka", "a:1", "-kafka-login", "magic"}, env: []string{"KAFKA_USERNAME=u", "KAFKA_PASSWORD=hunter2"}, code: 2, want: `-kafka-login "magic": must be plain,`},
		{name: "UnknownCompression", args: []string{"-kafka", "a:1", "-kafka-compression", "zip"}, code: 2, want: `-kafka-compression "zip": must be none,`},
		{name: "SmallKafkaBatch", args: []string{"-kafka", "a:1", "-kafka-batch-bytes", "8"}, code: 2, want: "-kafka-batch-bytes is 8; it must be from 1024"},
		{name: "HugeKafkaBatch", args: []string{"-kafka", "a:1", "-kafka-batch-bytes", "2000000000"}, code: 2, want: "to 1000000000"},
		{name: "KeyAsPath", args: []string{"-kafka", "a:1", "-kafka-cert", "hunter2"}, code: 2, want: "read the file of -kafka-cert: no such file"},
		{name: "ScopesWithoutLogin", args: []string{"-kafka", "a:1", "-kafka-oauth-scopes", "x"}, code: 2, want: "need -kafka-login oauthbearer"},
		{name: "NegativeAttempt", args: []string{"-kafka", "a:1", "-attempt-timeout", "-1s"}, code: 2, want: "-attempt-timeout is -1s; it must be at least 100ms"},
		{name: "AttemptBeyondLease", args: []string{"-amqp", "amqp://a", "-attempt-timeout", "31s", "-lease", "1m"}, code: 2, want: "-attempt-timeout is 31s and -lease is 1m0s; an attempt must end within half of the lease: raise -lease to 1m2s"},
		{name: "RequestBeyondAttempt", args: []string{"-http", "https://a/", "-http-timeout", "10s", "-attempt-timeout", "10s"}, env: []string{"WEBHOOK_SECRET=" + signingSecret}, code: 2, want: "at most four fifths of -attempt-timeout, 8s"},
		{name: "ExchangeWithoutURL", args: []string{"-exchange", "x"}, code: 2, want: "no RabbitMQ: give -amqp or set $AMQP_URL"},
		{name: "TwoExchanges", args: []string{"-amqp", "amqp://a", "-exchange", "x", "-exchange-prefix", "y"}, code: 2, want: "are mutually exclusive"},
		{name: "UnknownRoutingKey", args: []string{"-amqp", "amqp://a", "-routing-key", "x"}, code: 2, want: `-routing-key "x": must be type, aggregate-type or aggregate-id`},
		{name: "RoutingKeyWithoutURL", args: []string{"-routing-key", "type"}, code: 2, want: "no RabbitMQ: give -amqp or set $AMQP_URL"},
		{name: "BadURL", env: []string{"AMQP_URL=amqp://user:hunter2@host:port/"}, code: 2, want: "read the URL in $AMQP_URL"},
		{name: "BadScheme", args: []string{"-amqp", "https://user:hunter2@host/"}, code: 2, want: "read the URL in -amqp"},
		{name: "LongExchange", args: []string{"-amqp", "amqp://a", "-exchange", strings.Repeat("x", 256)}, code: 2, want: "-exchange has 256 bytes, AMQP allows 255"},
		{name: "BadBatch", args: []string{"-kafka", "a:1", "-batch", "-1"}, code: 2, want: "Batch is -1; it must be from 1 to 10000"},
		{name: "ShortRetention", args: []string{"-kafka", "a:1", "-retention", "1s"}, code: 2, want: "Retention is 1s; it must be at least 1m0s"},
		{name: "ShortLease", args: []string{"-kafka", "a:1", "-lease", "1ms"}, code: 2, want: "-lease must be at least 1s"},
		{name: "SmallPool", url: few, args: []string{"-kafka", "a:1"}, code: 2, want: "the pool has 2 connections; the relay needs 4 (raise pool_max_conns)"},
		{name: "Unreachable", url: "postgres://user:hunter2@127.0.0.1:1/db", args: []string{"-kafka", "a:1"}, code: 1, want: `connect to database "db" on 127.0.0.1:1 as "user" (from $DATABASE_URL): `},
		{name: "NoConnectionString", url: "postgres://user:hunter2@[bad/db", args: []string{"-kafka", "a:1"}, code: 2, want: "read the connection string in $DATABASE_URL"},
		{name: "NoTables", args: []string{"-kafka", "a:1", "-schema", "missing"}, code: 1, want: "run `semel migrate up -schema \"missing\"`"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			url := tt.url
			if url == "" {
				url = db.URL
			}
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()
			cmd := program(ctx, url, append([]string{"relay"}, tt.args...)...)
			cmd.Env = append(cmd.Env, tt.env...)
			out, _ := cmd.CombinedOutput()

			require.Equal(t, tt.code, cmd.ProcessState.ExitCode(), "%s", out)
			require.Contains(t, string(out), tt.want)
			require.NotContains(t, string(out), "hunter2")
		})
	}
}

// The command must leave the default lease to the relay, and keep one that is given.
func TestRelay_Lease(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for flag, want := range map[string]int{"-batch=100": 12, "-lease=1m": 60, "-attempt-timeout=30s": 60, "-attempt-timeout=45s": 90} {
		t.Run(flag, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			startRelay(t, db, nil, "-kafka", strings.Join(services.Kafka(t), ","), flag)

			testkit.Await(t, "a lease of that length", func() (found bool) {
				const renewed = `SELECT EXISTS (SELECT FROM relays WHERE extract(epoch FROM alive_until - now()) BETWEEN $1::int - 4 AND $1::int)`
				require.NoError(t, db.Pool.QueryRow(t.Context(), renewed, want).Scan(&found))
				return found
			})
		})
	}
}
