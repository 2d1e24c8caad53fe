package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/cmd/semel/internal/kafkaconn"
	"github.com/semel-go/semel/cmd/semel/internal/output"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/brokers/amqpnodes"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/misread"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/operator/doctor/brokers"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/tables/buckets"
)

// semel doctor looks for settings that could lose or duplicate messages. The checks are in package doctor,
// and each returns findings. This file reads the flags, opens the connections and prints those findings.

const doctorNote = `The doctor classifies its findings as problems or warnings. Issues that "semel check" reports,
such as open dead letters, are only warnings here, so that they do not block the deployment that
fixes them. The exception is lost database commits, which count as a problem.

If a running consumer has a backlog of at least 1,000 messages, the doctor reports settings that
limit its throughput: a pool with fewer than 10 connections, or a MaxBatch of 1. Among other
things, the doctor also detects RabbitMQ queues that are streams, and unsafe values for
client_encoding and standard_conforming_strings.

In the following cases, the doctor reports "not checked" without affecting the exit code:

  - The doctor cannot find a consumer's Kafka group. A consumer records its group when it is first
    assigned a partition, unless it runs in shadow mode or you use your own consume loop. If no
    group is recorded, the doctor looks for a group named after the consumer, and skips the check
    if that group has no offsets. You can ignore this result if the consumer does not read from
    Kafka. It is not reported for a webhook consumer whose preset has recorded the retention
    period that the provider requires.
  - A consumer has recorded a Kafka group, but you have not specified any Kafka brokers.
  - A consumer's recorded activity shows that it has read from a RabbitMQ queue that is not listed
    in -queues.

Set -topics to the topics that your consumers read from, not the topics that a relay publishes to.
For details of the Kafka TLS and login flags, see "semel help relay".`

// managementVariable is the alternative to -amqp-management for a URL with a password. Other users of the
// machine can read a command line.
const managementVariable = "AMQP_MANAGEMENT_URL"

// kafkaTimeout bounds all Kafka checks of the doctor together, and each Kafka step of semel consumer split.
const kafkaTimeout = 30 * time.Second

// errProblem means that semel doctor or semel check found a problem. The details are already printed.
var errProblem = errors.New("there is a problem")

// errIncomplete means that doctor found no problem, but a requested check
// failed to run.
var errIncomplete = errors.New("some requested checks could not run: see the findings marked \"not checked\"")

// doctorCommand is semel doctor with its command line.
type doctorCommand struct {
	*invocation
	consumer, topics, group   string
	management, vhost, queues string
	retention                 age
	kafka                     kafkaconn.Flags
	cluster                   *kafkaconn.Cluster
	otherDatabases            []string
	asJSON                    bool
}

// examine is semel doctor.
func examine(c *invocation) runFunc {
	d := &doctorCommand{invocation: c}
	c.needsDatabase()
	c.flags.StringVar(&d.consumer, "consumer", "", "check only the consumer with this `name`, even if it has never run (default: all consumers)")
	c.flags.Var(&d.retention, "retention", "assume that processed ids are kept until this `age`, such as 14d (default: the retention period that each consumer recorded at startup)")
	c.flags.Func("other-database", "connection `string` for another database used by this service; the doctor checks that each bucket belongs to exactly one database, and that different calls do not share an idempotency key; can be repeated", func(value string) error {
		d.otherDatabases = append(d.otherDatabases, value)
		return nil
	})
	d.kafka.Declare(c.flags, "also check Kafka topics")
	c.offer("kafka-login", kafkaconn.Logins()...)
	c.flags.StringVar(&d.topics, "topics", "", "Kafka: comma-separated `topics` that the consumers read from (default: the topics that the consumer group has read)")
	c.flags.StringVar(&d.group, "group", "", "Kafka: consumer group `name` (default: the group that the consumer uses)")
	c.flags.StringVar(&d.management, "amqp-management", "", "also check RabbitMQ queues, using the management API at this `URL`, such as http://user@host:15672; if the URL contains a password, set $"+managementVariable+" instead")
	c.flags.StringVar(&d.vhost, "vhost", "/", "RabbitMQ: virtual host `name`")
	c.flags.StringVar(&d.queues, "queues", "", "RabbitMQ: comma-separated `queues` to check")
	c.flags.BoolVar(&d.asJSON, "json", false, "print JSON")
	return d.run
}

func (d *doctorCommand) run(ctx context.Context) error {
	withManagement := d.queues != "" // $AMQP_MANAGEMENT_URL alone does not enable the check of RabbitMQ
	// The flag wins over the variable. The ignored result only names which of them gave the address.
	d.management, _ = input.Address("amqp-management", d.management, managementVariable)
	withKafka := d.kafka.Given() || input.HasAddress(kafkaconn.BrokersVariable)
	given := d.givenFlags()
	switch {
	case d.topics != "" && d.group != "":
		return d.usage("-topics and -group are mutually exclusive")
	case !withKafka && (d.topics != "" || d.group != ""):
		return d.usage("no Kafka broker: give -kafka or set $%s, for example localhost:9092", kafkaconn.BrokersVariable)
	case withManagement && d.management == "":
		return d.usage("-queues needs -amqp-management or $%s, for example http://user@localhost:15672", managementVariable)
	case given["amqp-management"] && !withManagement:
		return d.usage("name the queues to check with -queues")
	case d.topics != "" && len(input.Names(d.topics)) == 0, withManagement && len(input.Names(d.queues)) == 0:
		return d.usage("-topics and -queues take comma-separated names, such as a,b")
	case slices.Contains(d.otherDatabases, ""):
		return d.usage("-other-database is empty")
	case given["retention"] && d.retention == 0:
		return d.usage("-retention must be more than 0")
	case d.consumer != "" && dedup.CheckConsumer(d.consumer) != nil:
		return d.usage("-consumer: %s", dedup.CheckConsumer(d.consumer))
	}
	var management *brokers.Management
	var kafka *kgo.Client
	if withManagement {
		var err error
		management, err = newManagement(d.management)
		if err != nil {
			return d.usage("read the URL of the management API: %s", err)
		}
	}
	if withKafka {
		var err error
		d.cluster, err = d.kafka.Cluster()
		if err != nil {
			return d.usage("%s", err)
		}
		kafka, err = d.cluster.NewClient(kgo.ClientID("semel-doctor"), kgo.RequestRetries(3), kgo.RetryTimeout(kafkaTimeout/4))
		if err != nil {
			return d.usage("%s", err)
		}
		defer kafka.Close()
	}

	findings, consumers, err := d.examineDatabase(ctx)
	if err != nil {
		return err
	}
	if kafka != nil {
		findings = append(findings, d.examineKafka(ctx, kafka, consumers)...)
	} else {
		findings = append(findings, brokers.UncheckedTopics(consumers)...)
	}
	findings = append(findings, brokers.UncheckedQueues(input.Names(d.queues), consumers)...)
	if management != nil {
		findings = append(findings, brokers.Queues(ctx, management, d.vhost, input.Names(d.queues), consumers)...)
	}
	if err := context.Cause(ctx); err != nil {
		return err
	}
	doctor.Sort(findings)
	return d.report(findings)
}

// newManagement checks the URL of RabbitMQ's management API, and returns a client for the nodes that it lists.
func newManagement(url string) (*brokers.Management, error) {
	nodes, err := amqpnodes.Split(url)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(nodes, misread.BrokerURL) {
		return nil, errors.New("expected the form http://user:password@host:15672" + misread.Advice)
	}
	return brokers.NewManagement(nodes...)
}

// examineDatabase runs all checks that need no broker. It returns an error only
// if none of them can run.
func (d *doctorCommand) examineDatabase(ctx context.Context) (findings []doctor.Finding, consumers []doctor.Consumer, err error) {
	pooler, found, err := d.examinePooler(ctx)
	if err != nil {
		return nil, nil, err
	}
	config, _, err := d.config()
	if err != nil {
		return nil, nil, err
	}
	cmd := doctor.Command{Config: config, Pooled: pooler.Present, Consumer: d.consumer, Retention: time.Duration(d.retention)}
	// A later check of a broker may need the consumer groups or queues that the consumers have recorded.
	// SourcesFor names the check that is reported if they cannot be read.
	switch {
	case d.cluster != nil && d.topics == "" && d.group == "":
		cmd.SourcesFor = "group"
	case d.queues != "":
		cmd.SourcesFor = "queue"
	}
	err = d.withDatabase(ctx, func(conn *pgx.Conn) error {
		cmd.Buckets = func() []doctor.Finding { return d.examineBuckets(ctx, conn) }
		cmd.CallKeys = func() []doctor.Finding { return d.examineCallKeys(ctx, conn) }
		cmd.Overview = func() (*health.Overview, error) { return readOverview(ctx, d.invocation) }
		findings, consumers = doctor.ForCommand(ctx, conn, d.schema, cmd)
		return nil
	})
	return append([]doctor.Finding{found}, findings...), consumers, err
}

// examineBuckets checks that each bucket, a fixed share of a topic's messages, belongs to exactly one
// database. It judges only if all databases answer, because the buckets of a silent one would seem to have
// no owner.
func (d *doctorCommand) examineBuckets(ctx context.Context, conn *pgx.Conn) []doctor.Finding {
	var owners []doctor.Owner
	read := func(conn *pgx.Conn) error {
		ranges, err := buckets.NewStore(d.schema).List(ctx, conn)
		owners = append(owners, doctor.Owner{Name: databaseName(conn), Ranges: ranges})
		return err
	}
	if err := read(conn); err != nil {
		return []doctor.Finding{doctor.QueryFailed(doctor.BucketCheck, "", err)}
	}
	for _, other := range d.otherDatabases {
		if err := d.otherDatabase("other-database", other).withSchema(ctx, read); err != nil {
			return []doctor.Finding{doctor.CheckFailed(doctor.BucketCheck, "", err, "check -other-database, and that its role has the operator privileges")}
		}
	}
	return doctor.Buckets(owners, d.consumer)
}

// examineCallKeys checks on a sample that different calls to providers do not share an idempotency key.
func (d *doctorCommand) examineCallKeys(ctx context.Context, conn *pgx.Conn) []doctor.Finding {
	sample, err := doctor.SampleCallKeys(ctx, conn, d.schema)
	if err != nil {
		return []doctor.Finding{doctor.QueryFailed(doctor.CallKeyCheck, "", err)}
	}
	// The empty name means the sample's own database, whose other schemas are compared.
	findings := sample.Compare(ctx, conn, "")
	for _, other := range d.otherDatabases {
		err := d.otherDatabase("other-database", other).withDatabase(ctx, func(conn *pgx.Conn) error {
			findings = append(findings, sample.Compare(ctx, conn, databaseName(conn))...)
			return nil
		})
		if err != nil {
			findings = append(findings, doctor.CheckFailed(doctor.CallKeyCheck, "", err, "check -other-database"))
		}
	}
	return findings
}

func databaseName(conn *pgx.Conn) string {
	config := conn.Config()
	return fmt.Sprintf("%s:%d/%s", config.Host, config.Port, config.Database)
}

// examinePooler looks for a connection pooler such as PgBouncer. It opens two connections of its own,
// because the check may leave them unusable.
func (d *doctorCommand) examinePooler(ctx context.Context) (doctor.Pooler, doctor.Finding, error) {
	config, _, err := d.config()
	if err != nil {
		return doctor.Pooler{}, doctor.Finding{}, err
	}
	var pooler doctor.Pooler
	var checkErr error
	err = d.withDatabase(ctx, func(first *pgx.Conn) error {
		checkErr = d.withDatabase(ctx, func(second *pgx.Conn) (err error) {
			pooler, err = doctor.FindPooler(ctx, first, second)
			return err
		})
		return nil
	})
	if err != nil {
		return pooler, doctor.Finding{}, err
	}
	if checkErr != nil {
		return pooler, doctor.QueryFailed("pooler", "", checkErr), nil
	}
	return pooler, pooler.Check(config.ConnConfig.DefaultQueryExecMode), nil
}

func (d *doctorCommand) examineKafka(ctx context.Context, client *kgo.Client, consumers []doctor.Consumer) []doctor.Finding {
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		advice := cmp.Or(kafkaconn.Advice(err), "check that the brokers are running and that -kafka names them")
		return []doctor.Finding{doctor.CheckFailed("topic", "", fmt.Errorf("query Kafka at %s: %w", d.cluster, err), advice)}
	}
	admin := kadm.NewClient(client)
	if d.topics != "" {
		return brokers.Topics(ctx, admin, input.Names(d.topics), consumers)
	}
	return append(brokers.GroupTopics(ctx, admin, d.group, consumers), brokers.GroupBacklogs(ctx, admin, d.group, consumers)...)
}

// report prints the findings and returns the error that sets the exit code.
func (d *doctorCommand) report(findings []doctor.Finding) error {
	if d.asJSON {
		if err := output.JSON(d.stdout, findingObjects(findings)); err != nil {
			return err
		}
	} else {
		d.print(findings)
	}
	if doctor.Count(findings, doctor.Problem) > 0 {
		return errProblem
	}
	for i := range findings {
		if findings[i].Failed {
			return errIncomplete
		}
	}
	return nil
}

func findingObjects(findings []doctor.Finding) []output.Object {
	objects := make([]output.Object, 0, len(findings))
	for i := range findings {
		f := &findings[i]
		o := output.Object{"check": f.Check, "level": strings.ReplaceAll(f.Level.String(), " ", "_")}
		o.PutText("object", f.Object)
		o.PutText("consumer", f.Consumer)
		o.PutText("found", f.Found)
		o.PutText("why", f.Why)
		o.PutText("do", f.Do)
		objects = append(objects, o)
	}
	return objects
}

// Layout of the text output, in columns.
const (
	// findingIndent leaves room for the longest level, "not checked".
	findingIndent = 13

	adviceIndent = findingIndent + 5
)

func (d *doctorCommand) print(findings []doctor.Finding) {
	for i := range findings {
		f := &findings[i]
		head := f.Check
		if f.Object != "" {
			head += " " + f.Object
		}
		if f.Consumer != "" {
			head += fmt.Sprintf(", consumer %q", f.Consumer)
		}
		output.Wrap(d.stdout, fmt.Sprintf("%-*s", findingIndent, f.Level), head+": "+f.Found)
		if f.Why != "" {
			output.Wrap(d.stdout, fmt.Sprintf("%*s", adviceIndent, "why: "), f.Why)
		}
		if f.Do != "" {
			output.Wrap(d.stdout, fmt.Sprintf("%*s", adviceIndent, "do:  "), f.Do)
		}
	}
	fmt.Fprintf(d.stdout, "\n%s, %s, %d not checked, %d ok\n", display.Count(doctor.Count(findings, doctor.Problem), "problem"),
		display.Count(doctor.Count(findings, doctor.Warning), "warning"), doctor.Count(findings, doctor.NotChecked), doctor.Count(findings, doctor.OK))
}
