package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/examples/edifact"
	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/internal/testkit/slottest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

var debeziumFlag = flag.String("debezium", "", "the class path that scripts/debezium.sh prints")

const heartbeatTopic = "__debezium-heartbeat.semel"

// Debezium replaces the relay, configured from docs/guides/debezium.md. Only the
// names of slot, schema and topics differ, because the servers are shared.
//
// The manual started the connector before the relay, so version 2 overtook
// version 1. With its present steps, the versions arrive in order.
func TestDebezium(t *testing.T) {
	if *debeziumFlag == "" {
		t.Skip("needs Debezium: run '.ci/run test-debezium'")
	}
	const interchanges, ordersEach, events = 100, 100, 10_000
	d := setupDebezium(t)
	i := intake{parser: edifact.Parser{MaxBytes: maxFile}, events: outbox.NewWriter(d.Schema)}
	in, err := inbox.New(d.Pool, intakeName, i.receive, inbox.Config{Schema: d.Schema, ID: interchangeID, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	var files []file
	receive := func(until int) {
		for n := len(files); n < until; n++ {
			data := []byte(generate(senderOf(n), fmt.Sprintf("G%06d", n), fmt.Sprintf("PO-%d", n), ordersEach))
			files = append(files, file{data: data})
			_, err := in.Process(t.Context(), &handler.Message{Payload: data})
			require.NoError(t, err)
		}
	}

	kill := d.takeOver(t)
	kill()
	receive(interchanges / 4)
	output, err := d.semel(t, "outbox", "purge", "-older", "1us", "-published-by", d.db.Name, "-slot-wait", "1s", "-yes")
	require.Error(t, err)
	require.Contains(t, output, "has not confirmed")
	kill = d.start(t)
	receive(interchanges / 2)
	d.await(t, "the first record", func() bool { return d.written(t, d.Topic) > 0 })
	kill()
	receive(interchanges * 3 / 4)
	d.start(t)
	receive(interchanges)

	ctx, stop := context.WithCancel(t.Context())
	var consumers sync.WaitGroup
	defer consumers.Wait()
	defer stop()
	for _, name := range topicConsumers() {
		consumers.Go(func() {
			if err := runConsumer(ctx, childConfig{Services: d.Services(name)}); err != nil {
				t.Error(err)
			}
		})
	}
	output, err = d.semel(t, "check", "-max-pending-age", "1us", "-published-by", d.db.Name)
	require.NoError(t, err, output)
	d.await(t, "the settlement of all orders", func() bool {
		settled, err := d.Settled(t.Context())
		return err == nil && settled
	})
	input, err := countInput(t.Context(), d.Pool, files, false)
	require.NoError(t, err)
	res, err := countOrders(t.Context(), d.Pool, d.Schema, input)
	require.NoError(t, err)
	require.Equal(t, result{interchanges: interchanges, accepted: interchanges, orders: events, erp: events, warehouse: events, notified: events}, res)
	t.Logf("%s records=%d", res, d.written(t, d.Topic))

	// Marks and deletes must not stop the connector: later events still arrive.
	output, err = d.semel(t, "outbox", "purge", "-older", "1us", "-yes", "-json")
	require.NoError(t, err, output)
	require.JSONEq(t, `{"deleted": 10003}`, output)
	d.requireUnchanged(t,
		outbox.Event{Payload: []byte{0, 0xff, '"', 0x80}, ContentType: "application/octet-stream", Version: 300, CorrelationID: "7", CausationID: "true"},
		outbox.Event{Payload: []byte(`{"b": null,  "a": []}`), ContentType: "application/json"},
		outbox.Event{}, // a tombstone
	)
	output, err = d.semel(t, "outbox", "purge", "-older", "1us", "-published-by", d.db.Name, "-since-connect", "-yes", "-json")
	require.NoError(t, err, output)
	require.JSONEq(t, `{"marked": 3, "deleted": 3}`, output)
	require.NotContains(t, d.log(), "outbox.EventRouter", "the router warns about each update that it sees")
}

// debezium is a run of the example with a connector in place of its relay.
type debezium struct {
	*example.Run
	db          *slottest.DB
	dir, suffix string
}

func setupDebezium(t *testing.T) *debezium {
	t.Helper()
	services.RealKafka(t)
	d := &debezium{db: slottest.New(t), dir: t.TempDir()}
	out, err := exec.Command("go", "build", "-C", "../..", "-o", d.dir, "./cmd/semel").CombinedOutput()
	require.NoError(t, err, "%s", out)
	t.Setenv("DATABASE_URL", d.db.URL)
	d.Run, err = example.Open(t.Context(), t.Output(), example.Setup{Name: "orders", Tables: tablesSQL, Connections: 3, Topic: orderAggregate, Consumers: topicConsumers()})
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, d.Close(context.Background())) })
	d.suffix = strings.TrimPrefix(d.Topic, orderAggregate)
	for _, topic := range []string{"Sample", "Setup", heartbeatTopic, "semel.message"} {
		require.NoError(t, d.Kafka.CreateTopic(t.Context(), topic+d.suffix, 1))
		t.Cleanup(func() { require.NoError(t, d.Kafka.DeleteTopic(context.Background(), topic+d.suffix)) })
	}

	d.db.Exec(t, d.documented(t, "`(CREATE PUBLICATION.*?)`"))
	server := d.db.Pool.Config().ConnConfig
	properties := d.documented(t, "(?s)```properties\n(.*?)```") + fmt.Sprintf(`name=orders
database.hostname=%s
database.port=%d
database.user=%s
database.password=%s
database.dbname=%s
offset.storage.file.filename=%s
offset.flush.interval.ms=1000
`, server.Host, server.Port, server.User, server.Password, server.Database, filepath.Join(d.dir, "offsets"))
	require.NoError(t, os.WriteFile(filepath.Join(d.dir, "connector.properties"), []byte(properties), 0o600))
	return d
}

// takeOver follows the manual's steps, and requires that three versions arrive in order.
func (d *debezium) takeOver(t *testing.T) (kill func()) {
	t.Helper()
	topic := "Setup" + d.suffix
	write := func(version string) {
		d.db.Exec(t, `SELECT `+d.Schema+`.outbox_write('Setup', '1', 'Changed', $1::text::jsonb)`, version)
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(d.Kafka.Brokers...), kgo.ConsumeTopics(topic), kgo.DefaultProduceTopic(topic))
	require.NoError(t, err)
	defer client.Close()
	publishPending := func() {
		publisher := kafka.NewPublisher(client).Route(func(*handler.Message) string { return topic })
		relay, err := outbox.NewRelay(d.db.Pool, publisher, outbox.RelayConfig{Schema: d.Schema, Logger: slog.New(slog.DiscardHandler)})
		require.NoError(t, err)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		done := make(chan error, 1)
		go func() { done <- relay.Run(ctx) }()
		d.await(t, "the publication of the pending events", func() bool {
			status, err := outboxstore.New(d.Schema).Status(t.Context(), d.Pool)
			return err == nil && len(status.Kinds) == 0
		})
		stop()
		require.NoError(t, <-done)
	}

	write("1")
	d.db.Exec(t, d.documented(t, "`(SELECT pg_create_logical_replication_slot.*?)`"))
	publishPending()
	write("2") // the relay lags: only the slot keeps this event before the next one
	kill = d.start(t)
	d.await(t, "a heartbeat", func() bool { return d.written(t, heartbeatTopic+d.suffix) > 0 })
	write("3")
	d.db.Exec(t, d.documented(t, "(SELECT pg_stat_reset[^;]*);"))

	var versions []string
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	for !slices.Contains(versions, "3") {
		fetches := client.PollFetches(ctx)
		require.NoError(t, fetches.Err())
		fetches.EachRecord(func(r *kgo.Record) { versions = append(versions, string(r.Value)) })
	}
	require.Equal(t, []string{"1", "2", "3"}, versions)
	publishPending()
	return kill
}

// documented returns a part of docs/guides/debezium.md, with the names of this run.
func (d *debezium) documented(t *testing.T, pattern string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/guides/debezium.md")
	require.NoError(t, err)
	match := regexp.MustCompile(pattern).FindStringSubmatch(string(page))
	require.NotNil(t, match, pattern)
	text := regexp.MustCompile(`([ ='])debezium\b`).ReplaceAllString(match[1], "${1}"+d.db.Name)
	return strings.ReplaceAll(text, "semel.outbox", d.Schema+".outbox")
}

// written returns the number of records in a topic, or 0 after an error.
func (d *debezium) written(t *testing.T, topic string) int64 {
	records, _ := d.Kafka.Written(t.Context(), topic)
	return records
}

// start runs the connector until kill is called or the test ends.
func (d *debezium) start(t *testing.T) (kill func()) {
	t.Helper()
	log, err := os.OpenFile(filepath.Join(d.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	require.NoError(t, err)
	java := exec.Command("java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", *debeziumFlag,
		"Publish", filepath.Join(d.dir, "connector.properties"), strings.Join(d.Kafka.Brokers, ","), d.suffix)
	java.Stdout, java.Stderr = log, log
	stdin, err := java.StdinPipe() // the connector exits when this process dies
	require.NoError(t, err)
	require.NoError(t, java.Start())
	kill = sync.OnceFunc(func() {
		_ = java.Process.Kill()
		_ = java.Wait()
		_, _ = stdin.Close(), log.Close()
		if t.Failed() {
			t.Log(d.log())
		}
	})
	t.Cleanup(kill)
	return kill
}

func (d *debezium) log() string {
	text, _ := os.ReadFile(filepath.Join(d.dir, "log"))
	return string(text)
}

// await waits for a state, unless the connector exits.
func (d *debezium) await(t *testing.T, what string, state func() bool) {
	t.Helper()
	exited := func() bool { return strings.Contains(d.log(), "connector exited") }
	testkit.AwaitEvery(t, what, 5*time.Minute, 250*time.Millisecond, func() bool { return exited() || state() })
	require.False(t, exited())
}

// semel runs the command. It returns the standard error only after a failure.
func (d *debezium) semel(t *testing.T, args ...string) (string, error) {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), filepath.Join(d.dir, "semel"), append(args, "-schema", d.Schema)...).Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		out = append(out, exit.Stderr...)
	}
	return string(out), err
}

// requireUnchanged writes events and compares them with the messages of a consumer.
func (d *debezium) requireUnchanged(t *testing.T, events ...outbox.Event) {
	t.Helper()
	for i := range events {
		e := &events[i]
		e.ID, e.AggregateType, e.AggregateID, e.Type = fmt.Sprintf("0191e2a0-0000-7abc-8000-%012d", i), "Sample", "Ölçü 1", "Measured"
	}
	require.NoError(t, pgx.BeginFunc(t.Context(), d.Pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(d.Schema).Write(t.Context(), tx, events...)
	}))
	received := make(chan outbox.Event, len(events))
	in, err := inbox.New(d.Pool, "sample", func(_ context.Context, _ pgx.Tx, m *handler.Message) error {
		received <- outbox.Event{
			ID: m.ID, AggregateType: "Sample", AggregateID: string(m.Key), Type: m.Type, Version: m.Version, Payload: bytes.Clone(m.Payload),
			ContentType: m.ContentType, CorrelationID: m.CorrelationID, CausationID: m.CausationID,
		}
		return nil
	}, inbox.Config{Schema: d.Schema, Workers: 1, Ordering: inbox.Strict, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done, topic := make(chan error, 1), "Sample"+d.suffix
	go func() {
		done <- in.Run(ctx, kafka.NewSource(kafka.SourceConfig{Group: topic, Topics: []string{topic}}, kgo.SeedBrokers(d.Kafka.Brokers...)))
	}()
	defer func() {
		stop()
		require.NoError(t, <-done)
		d.Kafka.DeleteGroup(t.Context(), topic)
	}()
	d.await(t, "the arrival of all events", func() bool { return len(received) == len(events) })
	for _, want := range events {
		require.Equal(t, want, <-received)
	}
}
