package main

import (
	"cmp"
	"context"
	"log/slog"
	"time"

	"github.com/semel-go/semel/cmd/semel/internal/input"
	"github.com/semel-go/semel/cmd/semel/internal/kafkaconn"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

// A relay publishes the events of the outbox. Several relays divide the events into shards, and each
// reserves its shards for a limited time, the lease. An attempt to publish must end within that lease.

const relayNote = `The relay writes JSON logs to standard error, with durations in nanoseconds.

Timeouts and shutdown:

Increase -attempt-timeout if publishing times out because of large events, a quota or a distant
broker. The timeout cannot exceed half of -lease, because each attempt must finish while the relay
still holds the lease on its events.

On SIGTERM, the relay finishes publishing its in-flight events and leaves the rest to other
relays. During an outage, each shutdown stage can take up to the time shown:

  1. Finish the attempts in progress: -attempt-timeout.
  2. Record the acknowledged events in the database: 20 seconds.
  3. Release the leases: 10 seconds.
  4. Close the broker connection: 5 seconds.

If the relay is killed with SIGKILL, its events wait until the lease expires (see -lease). Some of
them are then published a second time, with the same id.

`

// target is the broker or HTTP endpoint that a relay publishes to.
type target struct {
	// name appears in the log.
	name string

	publisher handler.Publisher
	close     func(ctx context.Context) error
}

// The default and the minimum of -attempt-timeout. The default is lowered to half of a short lease.
const (
	defaultAttemptTimeout = 5 * time.Second
	minAttemptTimeout     = 100 * time.Millisecond
)

// closeTimeout bounds closing the connection to the broker.
const closeTimeout = 5 * time.Second

// relay publishes events until its context ends.
func relay(c *invocation) runFunc {
	c.needsDatabase()
	kafka := declareProducer(c)
	rabbitmq := declareRabbitMQ(c)
	http := declareHTTP(c)
	archive := declareArchive(c)
	cfg := outbox.RelayConfig{}
	c.flags.StringVar(&cfg.Name, "name", "", "`name` of this relay in logs and status output (default: the host name and process id)")
	c.flags.IntVar(&cfg.Batch, "batch", 100, "number of events to read and publish at a time")
	c.flags.IntVar(&cfg.MaxBlocked, "max-blocked", 1000, "maximum number of aggregates of one type that can be blocked by failed events; once a type reaches this limit, the relay retries its failed events but publishes no others of that type")
	lease := c.flags.Duration("lease", 0, "how long events wait for another relay to take over if this relay is killed; the default is 12s, rises to 1m under overload or if -attempt-timeout exceeds 5s, and is always at least twice -attempt-timeout")
	c.flags.DurationVar(&cfg.AttemptTimeout, "attempt-timeout", 0, "timeout for each publish attempt; cannot exceed half of -lease (default 5s, or 25s for HTTP)")
	fromLog := c.flags.Bool("replication", false, "read events from the WAL using logical replication, and fall back to polling only while replication is unavailable")
	retention := age(7 * 24 * time.Hour)
	c.flags.Var(&retention, "retention", "purge events when they reach this `age`, measured from publication, such as 36h or 14d; use 0 to keep all events")
	monitor := declareMonitor(c)
	return func(ctx context.Context) error {
		cfg.Retention = time.Duration(retention)
		if retention == 0 {
			cfg.Retention = outbox.KeepForever
		}
		// The timeouts are checked against cfg.Lease. Without -lease, use a stand-in that is long enough for them:
		// an attempt may take half of the lease, and an HTTP request two fifths.
		cfg.Lease = max(time.Minute, 2*cfg.AttemptTimeout, http.timeout*5/2)
		if c.givenFlags()["lease"] {
			cfg.Lease = *lease
		}
		if err := checkRelayTimes(c, cfg); err != nil {
			return err
		}
		if *fromLog {
			cfg.Engine = replication.Engine{}
		}
		cfg.Schema, cfg.Archive, cfg.ArchiveRetention = c.schema, archive.store(), time.Duration(archive.retain)
		cfg.Logger = slog.New(slog.NewJSONHandler(c.stderr, nil))
		t, err := chooseTarget(c, kafka, rabbitmq, http, &cfg)
		if err != nil {
			return err
		}
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
			defer cancel()
			if err := t.close(ctx); err != nil {
				cfg.Logger.WarnContext(ctx, "relay could not close its connection to the broker", slog.Any("error", err))
			}
		}()
		stopMonitor, err := monitor.start(ctx, c)
		if err != nil {
			return err
		}
		defer stopMonitor()
		pool, err := c.openPool(ctx)
		if err != nil {
			return err
		}
		defer pool.Close()
		cfg.Lease = *lease // Drop the stand-in. Without the flag this is 0, and the relay chooses.
		r, err := outbox.NewRelay(pool, t.publisher, cfg)
		if err != nil {
			return c.usage("%s", err)
		}
		monitor.watchRelay(r, c.schema)
		cfg.Logger.InfoContext(ctx, "relay starting", slog.String("broker", t.name), slog.String("schema", c.schema))
		if err := r.Run(ctx); err != nil {
			return err
		}
		attrs := []any{}
		for kind, k := range r.Stats().Kinds {
			attrs = append(attrs, slog.Group(kind, slog.Int64("sent", k.Sent), slog.Int64("failed", k.Failed), slog.Int64("quarantined", k.Quarantined)))
		}
		cfg.Logger.InfoContext(ctx, "relay stopped", slog.Group("events", attrs...))
		return nil
	}
}

// checkRelayTimes checks -lease and -attempt-timeout.
func checkRelayTimes(c *invocation, cfg outbox.RelayConfig) error {
	switch {
	case cfg.Lease < time.Second:
		return c.usage("-lease must be at least 1s")
	case cfg.AttemptTimeout != 0 && cfg.AttemptTimeout < minAttemptTimeout:
		return c.usage("-attempt-timeout is %s; it must be at least %s", cfg.AttemptTimeout, minAttemptTimeout)
	case cfg.AttemptTimeout > cfg.Lease/2:
		return c.usage("-attempt-timeout is %s and -lease is %s; an attempt must end within half of the lease: raise -lease to %s or more",
			cfg.AttemptTimeout, cfg.Lease, 2*cfg.AttemptTimeout)
	}
	return nil
}

// brokerTimeout returns the limit for one write to a broker, or for its answer. The
// clients' default of 10 s would end a longer attempt early. Kafka's client allows 15 minutes.
func brokerTimeout(cfg outbox.RelayConfig) time.Duration {
	return min(max(cfg.AttemptTimeout, 10*time.Second), 15*time.Minute)
}

// chooseTarget selects the target from the flags or, without any, from the
// environment. It gives cfg the target's default for the attempt timeout.
func chooseTarget(c *invocation, kafka *producerFlags, rabbitmq *rabbitMQFlags, http *httpFlags, cfg *outbox.RelayConfig) (*target, error) {
	toKafka, toRabbitMQ, toHTTP := kafka.given(), rabbitmq.given(), http.given()
	if !toKafka && !toRabbitMQ && !toHTTP {
		toKafka, toRabbitMQ = input.HasAddress(kafkaconn.BrokersVariable), input.HasAddress(amqpVariable)
		toHTTP = !toKafka && !toRabbitMQ && input.HasAddress(webhookVariable) // other programs use this variable too
	}
	if !toHTTP {
		cfg.AttemptTimeout = cmp.Or(cfg.AttemptTimeout, min(defaultAttemptTimeout, cfg.Lease/2))
	}
	switch {
	case toKafka && toRabbitMQ, toKafka && toHTTP, toRabbitMQ && toHTTP:
		return nil, c.usage("a relay publishes to one broker: give -kafka, -amqp or -http, without flags of the others")
	case toKafka:
		return kafkaTarget(c, kafka, *cfg)
	case toRabbitMQ:
		return rabbitMQTarget(c, rabbitmq, *cfg)
	case toHTTP:
		return httpTarget(c, http, cfg)
	}
	return nil, c.usage("no broker: give -kafka or set $%s, or give -amqp or set $%s, or give -http or set $%s", kafkaconn.BrokersVariable, amqpVariable, webhookVariable)
}
