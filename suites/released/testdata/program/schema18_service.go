package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

// addedToService holds the additions of later releases to the service.
var addedToService struct {
	topics   []string
	groups   []string // the groups that read those topics
	webhooks []func() []notice

	// configs change the configuration. Each returns a check, which runs once the service is built.
	configs []func(broker, *semel.Config) (verify func())

	// checks run before verify starts the service.
	checks []func(context.Context, *pgxpool.Pool, broker)
}

// allNotices returns the webhooks that "payments" handles in seed.
func allNotices() []notice {
	all := notices()
	for _, more := range addedToService.webhooks {
		all = append(all, more()...)
	}
	return all
}

// newService returns the consumers of Kafka and of webhooks. An operator pauses "refunds".
// Only "renewals" has the default retention, so it gets no messages.
func newService(pool *pgxpool.Pool, b broker) *semel.Service {
	forever := inbox.Config{Retention: inbox.KeepForever}
	consumers := []semel.Consumer{
		{Name: "payments", Handler: postWebhook, Config: forever},
		{Name: "refunds", Handler: postWebhook, Config: forever},
		{Name: "renewals", Handler: handler.Skip},
	}
	for _, name := range readers {
		consumers = append(consumers, semel.Consumer{
			Name: name, Handler: handler.Queued(queuePosting), Source: b.source(name),
			Config: inbox.Config{Retention: inbox.KeepForever, MaxBatch: 10},
		})
	}
	cfg := semel.Config{Consumers: consumers}
	for _, configure := range addedToService.configs {
		verify := configure(b, &cfg)
		defer verify()
	}
	return get(semel.New(pool, cfg))
}

func startService(ctx context.Context, service *semel.Service) (stop func()) {
	return start(ctx, func(ctx context.Context) error { return service.Run(ctx) })
}

// queuePosting is post as a queued handler.
func queuePosting(ctx context.Context, b *pgx.Batch, msg *handler.Message) error {
	b.Queue(insertPosting, msg.ID, string(msg.Key), string(msg.Payload))
	outbox.QueueLock(b, "account", string(msg.Key))
	return outbox.Queue(ctx, b, posted(msg))
}

// seedService runs the service twice. In between, the database loses commits and an operator pauses a consumer.
func seedService(ctx context.Context, pool *pgxpool.Pool) {
	b := newBroker(slices.Concat(addedToService.topics, readers)...)
	defer b.close()

	b.produce(ctx, 0)
	service := newService(pool, b)
	get(webhook.NewHandler(service.Inbox("renewals"), webhook.Paddle(secret), webhook.Config{}))
	for _, n := range allNotices() {
		n.send(ctx, service.Inbox("payments"), webhook.Config{})
	}
	stop := startService(ctx, service)
	awaitOffset(ctx, pool, 1, readers...)
	awaitOffset(ctx, pool, 1, addedToService.groups...)
	awaitEmpty(ctx, pool, "payments")
	stop()

	b.produce(ctx, 1)
	b.lose(ctx, pool)
	get(stored.Pause(ctx, pool, "payments", "ann", "a test"))
	get(stored.Resume(ctx, pool, "payments", "ben"))
	get(stored.Pause(ctx, pool, "refunds", "ann", "the bank is migrating"))

	service = newService(pool, b)
	refund().send(ctx, service.Inbox("refunds"), webhook.Config{})
	stop = startService(ctx, service)
	awaitOffset(ctx, pool, 2, "shipping")
	awaitOffset(ctx, pool, 2, addedToService.groups...)
	for _, name := range losers {
		awaitGap(ctx, service, name)
	}
	stop()

	seedLosses(ctx, pool)
	seedRetirement(ctx, pool)
}

// awaitGap waits until a consumer knows that it has lost its second record.
func awaitGap(ctx context.Context, service *semel.Service, name string) {
	poll(ctx, "the gap of "+name, func() bool {
		return slices.ContainsFunc(service.Inbox(name).Stats().Losses, func(l inbox.Loss) bool {
			return l.Source == name && l.Topic == name && l.FromOffset == 1 && l.ToOffset == 2
		})
	})
}

// seedLosses decides two of the gaps, and adds the loss of a source that cannot go back.
// A consumer notices such a loss only after a restart of the server, so SQL writes it.
func seedLosses(ctx context.Context, pool *pgxpool.Pool) {
	command(ctx, 0, "recover", "-consumer", "accepted", "-accept", "-by", "ann")
	command(ctx, 0, "recover", "-consumer", "returning", "-yes", "-by", "ben")
	get(pool.Exec(ctx, `INSERT INTO semel.losses (consumer_id, source, lost_since, lost_until)
		VALUES (semel.consumer_id('payments'), '', now() - interval '5 minutes', now())`))
}

// seedRetirement deletes the activity of "shipping", as a purge does after a week, and retires it.
func seedRetirement(ctx context.Context, pool *pgxpool.Pool) {
	get(pool.Exec(ctx, `DELETE FROM semel.activity_processes WHERE consumer_id = semel.consumer_id('shipping')`))
	get(pool.Exec(ctx, `DELETE FROM semel.activity_figures WHERE consumer_id = semel.consumer_id('shipping')`))
	command(ctx, 0, "consumer", "retire", "shipping", "-yes", "-by", "cleo")
}

func verifyService(ctx context.Context, pool *pgxpool.Pool) {
	webhooks := allNotices()
	for _, n := range append(webhooks, refund()) {
		added.effects[n.id] = booking(n.kind, n.key)
	}

	b := newBroker(slices.Concat(addedToService.topics, readers)...)
	defer b.close()
	b.rebuild(ctx, pool)
	for _, verify := range addedToService.checks {
		verify(ctx, pool, b)
	}
	check(isRetired(ctx, "shipping"), "the consumer shipping is no longer retired")

	get(pool.Exec(ctx, `UPDATE semel.consumers SET settings = NULL WHERE name = 'renewals'`)) // the start must compute them again
	service := newService(pool, b)
	stop := startService(ctx, service)
	verifyWebhooks(ctx, service.Inbox("payments"), webhooks)
	awaitOffset(ctx, pool, 3, "shipping", "accepted", "returning")
	awaitOffset(ctx, pool, 3, addedToService.groups...)
	awaitGap(ctx, service, "undecided")
	command(ctx, 0, "recover", "-consumer", "undecided", "-yes", "-by", "ann")
	awaitOffset(ctx, pool, 3, "undecided")

	_, err := stored.Load(ctx, pool, "refunds", refund().id)
	check(!errors.Is(err, inboxstore.ErrNotFound), "the paused consumer has handled its message")
	must(err)
	check(get(stored.Resume(ctx, pool, "refunds", "ben")), "the consumer refunds is no longer paused")
	awaitEmpty(ctx, pool, "refunds")
	stop()

	command(ctx, 1, "recover") // the loss of "payments" is still open
	command(ctx, 0, "recover", "-consumer", "payments", "-accept", "-by", "ann")
	command(ctx, 0, "recover")
	check(!isRetired(ctx, "shipping"), "the consumer shipping has run, and is still retired")
	verifyRetention(ctx, pool)
}

// isRetired asks for a preview of the retirement.
func isRetired(ctx context.Context, consumer string) bool {
	return decode[struct{ Retired bool }](command(ctx, 1, "consumer", "retire", consumer, "-json")).Retired
}

// verifyRetention checks that a process without a webhook handler has started with Paddle's retention.
func verifyRetention(ctx context.Context, pool *pgxpool.Pool) {
	all := get(dedupstore.New("").LoadSettings(ctx, pool))
	i := slices.IndexFunc(all, func(c dedupstore.ConsumerSettings) bool { return c.Consumer == "renewals" })
	check(i >= 0, "the consumer renewals is missing")
	check(all[i].Settings.Retention == 92*24*time.Hour, "the consumer renewals has the retention %s, want 92 days", all[i].Settings.Retention)
}
