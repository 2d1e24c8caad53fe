package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

// target is the broker or HTTP endpoint that a relay publishes to.
type target struct {
	// name appears in the log.
	name string

	publisher handler.Publisher
	close     func(ctx context.Context) error
}

// attemptTimeout bounds a publish attempt. A short lease lowers it.
const attemptTimeout = 5 * time.Second

// closeTimeout bounds closing the connection to the broker.
const closeTimeout = 5 * time.Second

// relay publishes events until its context ends.
func relay(ctx context.Context, c *invocation) error {
	c.needsDatabase()
	kafka := c.kafkaFlags()
	rabbitmq := c.rabbitMQFlags()
	http := c.httpFlags()
	archive := c.archiveFlags()
	cfg := outbox.RelayConfig{}
	c.flags.StringVar(&cfg.Name, "name", "", "`name` of this relay in logs and status output (default host and process id)")
	c.flags.IntVar(&cfg.Batch, "batch", 100, "how many events to read and publish at once")
	c.flags.DurationVar(&cfg.Lease, "lease", time.Minute, "how long the shards of a killed relay stay reserved")
	fromLog := c.flags.Bool("replication", false, "follow PostgreSQL's log by logical replication, and poll only while it is unavailable")
	retention := age(7 * 24 * time.Hour)
	c.flags.Var(&retention, "retention", "purge events published more than this `age` ago: 36h, 14d; 0 keeps everything")
	monitor := c.monitorFlag()
	if err := c.parseNoArguments(); err != nil {
		return err
	}
	cfg.Retention = time.Duration(retention)
	if retention == 0 {
		cfg.Retention = outbox.KeepForever
	}
	if cfg.Lease < time.Second {
		return c.usage("-lease must be at least 1s")
	}
	if *fromLog {
		cfg.Engine = replication.Engine{}
	}
	cfg.Schema, cfg.Archive, cfg.ArchiveRetention = c.schema, archive.store(), time.Duration(archive.retain)
	cfg.Logger = slog.New(slog.NewJSONHandler(c.stderr, nil))
	cfg.AttemptTimeout = min(attemptTimeout, cfg.Lease/2)
	t, err := c.chooseTarget(kafka, rabbitmq, http, &cfg)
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

// chooseTarget selects the target from the flags or, without any, from the
// environment.
func (c *invocation) chooseTarget(kafka *kafkaFlags, rabbitmq *rabbitMQFlags, http *httpFlags, cfg *outbox.RelayConfig) (*target, error) {
	toKafka, toRabbitMQ, toHTTP := kafka.given(), rabbitmq.given(), http.given()
	if !toKafka && !toRabbitMQ && !toHTTP {
		toKafka, toRabbitMQ = hasAddress(kafkaVariable), hasAddress(amqpVariable)
		toHTTP = !toKafka && !toRabbitMQ && hasAddress(webhookVariable) // other programs use this variable too
	}
	switch {
	case toKafka && toRabbitMQ, toKafka && toHTTP, toRabbitMQ && toHTTP:
		return nil, c.usage("a relay publishes to one broker: give -kafka, -amqp or -http, without flags of the others")
	case toKafka:
		return c.kafkaTarget(kafka, *cfg)
	case toRabbitMQ:
		return c.rabbitMQTarget(rabbitmq, *cfg)
	case toHTTP:
		return c.httpTarget(http, cfg)
	}
	return nil, c.usage("no broker: give -kafka or set $%s, or give -amqp or set $%s, or give -http or set $%s", kafkaVariable, amqpVariable, webhookVariable)
}
