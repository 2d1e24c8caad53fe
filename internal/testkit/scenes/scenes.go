// Package scenes stages incidents with real consumers and relays. The page, semel check, semel
// doctor and the alerts must agree on each of them. Where time must pass, a scene ages its rows.
package scenes

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

// Consumer is the name of the consumer in every scene that has one.
const Consumer = "shipping"

// Scene is one state of an installation.
type Scene struct {
	Name string

	// Stage produces the state in an empty schema. Its processes run until the test ends.
	Stage func(*testing.T, *pgtest.DB)

	// Kinds lists the concerns that need a person, the most urgent first.
	Kinds []health.Kind

	// Shows lists texts that an operator must see, such as errors.
	Shows []string
}

// All returns the incidents and a healthy service.
func All() []Scene {
	return []Scene{
		{"EveryMessageFails", EveryMessageFails, []health.Kind{health.Failing}, []string{noCarrier}},
		{"StoppedSinceYesterday", StoppedSinceYesterday, []health.Kind{health.Stopped}, []string{"unknown", "740"}},
		{"FailingEvents", FailingEvents, []health.Kind{health.FailingEvents, health.Quarantine}, []string{noTopic, tooLarge}},
		{"OneBlockingKey", OneBlockingKey, []health.Kind{health.BlockedKeys, health.DeadLetters}, []string{BlockingKey, "50 messages"}},
		{"MessagesHaveNoType", MessagesHaveNoType, []health.Kind{health.Untyped}, []string{"have no type"}},
		{"MessagesHaveNoKey", MessagesHaveNoKey, []health.Kind{health.Unordered}, []string{"Strict ordering has no effect"}},
		{"EveryWebhookRefused", EveryWebhookRefused, []health.Kind{health.Refused}, []string{"stripe", "signature is wrong"}},
		{"OneLimitedAccount", OneLimitedAccount, []health.Kind{health.Held}, []string{LimitedAccount}},
		{"Healthy", Healthy, nil, nil},
	}
}

// The errors of the scenes.
const (
	noCarrier = "column carrier does not exist"
	noTopic   = "UNKNOWN_TOPIC_OR_PARTITION"
	tooLarge  = "MESSAGE_TOO_LARGE"
)

// EveryMessageFails is a bad deploy of 4 minutes ago. The consumer has the default retries.
func EveryMessageFails(t *testing.T, db *pgtest.DB) {
	t.Helper()
	in := NewInbox(t, db, inbox.Config{}, func(*handler.Message) error { return errors.New(noCarrier) })
	Deliver(t, in, Orders(20)...)
	AgeFailures(t, db, 4*time.Minute)
}

// StoppedSinceYesterday is a consumer that shut down a day ago, while 740 messages waited in its broker.
func StoppedSinceYesterday(t *testing.T, db *pgtest.DB) {
	t.Helper()
	in := NewInbox(t, db, inbox.Config{}, func(*handler.Message) error { return nil })
	stop := Run(t, func(ctx context.Context) error {
		return in.Run(ctx, lagging{memory.NewSource(memory.NewQueue("orders"))})
	})
	testkit.Await(t, "a sample of the broker", func() bool {
		require.NoError(t, in.FlushActivity(t.Context()))
		return count(t, db, `SELECT count(*) FROM activity_figures WHERE in_broker = 740`) > 0
	})
	stop()
	exec(t, db, `
		UPDATE activity_processes SET started_at = started_at - interval '1 day', seen_at = seen_at - interval '1 day', stopped_at = stopped_at - interval '1 day';
		UPDATE activity_figures SET minute = minute - interval '1 day'`)
}

// lagging is a source whose broker has a backlog.
type lagging struct{ *memory.Source }

func (lagging) Backlog(context.Context) (map[string]int64, error) {
	return map[string]int64{"orders": 740}, nil
}

// FailingEvents is one quarantined event with another behind it, and 30 events whose topic has
// been missing for an hour.
func FailingEvents(t *testing.T, db *pgtest.DB) {
	t.Helper()
	exec(t, db, `
		SELECT outbox_write('order', 'order-1', 'OrderPacked', '{}') FROM generate_series(1, 2);
		SELECT outbox_write('invoice', 'invoice-' || n, 'InvoiceSent', '{}') FROM generate_series(1, 30) AS n`)
	relay, err := outbox.NewRelay(db.NewPool(t, 4), refusing{}, outbox.RelayConfig{Schema: db.Schema, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	Run(t, relay.Run)
	testkit.Await(t, "31 failed events", func() bool { return count(t, db, `SELECT count(last_error) FROM outbox`) == 31 })
	testkit.Await(t, "aged events", func() bool { // the relay may hold some rows, so waiting could deadlock
		exec(t, db, `
			UPDATE outbox SET created_at = created_at - interval '1 h', first_failed_at = first_failed_at - interval '1 h'
			WHERE id IN (SELECT id FROM outbox WHERE created_at > now() - interval '30 min' FOR UPDATE SKIP LOCKED)`)
		return count(t, db, `SELECT count(*) FROM outbox WHERE created_at > now() - interval '30 min'`) == 0
	})
}

// refusing is a broker that takes no event.
type refusing struct{}

func (refusing) Publish(_ context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	for i, msg := range msgs {
		errs[i] = errors.New(noTopic + ": topic invoice does not exist")
		if msg.Type == "OrderPacked" {
			errs[i] = handler.Permanent(errors.New(tooLarge + ": the request is larger than the broker allows"))
		}
	}
	return errs
}

// BlockingKey is the key that holds up messages in [OneBlockingKey].
const BlockingKey = "account-7"

// OneBlockingKey is a Strict consumer with 129 parked messages. The youngest holds up 50 others.
func OneBlockingKey(t *testing.T, db *pgtest.DB) {
	t.Helper()
	in := NewInbox(t, db, inbox.Config{Ordering: inbox.Strict}, func(*handler.Message) error {
		return handler.Permanent(errors.New("account is closed"))
	})
	msgs := Orders(128 + 51)
	for _, msg := range msgs[128:] {
		msg.Key = []byte(BlockingKey)
	}
	Deliver(t, in, msgs...)
	testkit.AwaitCount(t, "129 parked messages", 129, func() int { return count(t, db, `SELECT count(parked_at) FROM inbox_messages`) })
	exec(t, db, `UPDATE inbox_messages SET parked_at = parked_at - CASE key WHEN $1::bytea THEN interval '10 min' ELSE interval '1 h' END`, []byte(BlockingKey))
}

// Healthy is a consumer whose failures pass. Of 300 messages, two failed all quick attempts and
// then succeeded. A third has waited for 10 minutes, because its provider asked for a long delay.
func Healthy(t *testing.T, db *pgtest.DB) {
	t.Helper()
	attempts := map[string]*atomic.Int32{"evt-200": {}, "evt-300": {}}
	in := NewInbox(t, db, inbox.Config{}, func(msg *handler.Message) error {
		switch {
		case msg.ID == "evt-100":
			return handler.RetryAfter(time.Hour, errors.New("429 Too Many Requests"))
		case attempts[msg.ID] != nil && attempts[msg.ID].Add(1) <= 3:
			return errors.New("connection reset by peer")
		}
		return nil
	})
	Deliver(t, in, Orders(300)...)
	testkit.Await(t, "one waiting message", func() bool { return count(t, db, `SELECT count(*) FROM inbox_messages`) == 1 })
	require.NoError(t, in.FlushActivity(t.Context()))
	AgeFailures(t, db, 10*time.Minute)
}

// NewInbox returns the consumer [Consumer] with a pool of its own.
func NewInbox(t *testing.T, db *pgtest.DB, cfg inbox.Config, handle func(*handler.Message) error) *inbox.Inbox {
	t.Helper()
	cfg.Schema, cfg.Logger, cfg.Workers = db.Schema, slog.New(slog.DiscardHandler), 2
	in, err := inbox.New(db.NewPool(t, 4), Consumer, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error { return handle(msg) }, cfg)
	require.NoError(t, err)
	return in
}

// Orders returns n messages with different keys.
func Orders(n int) []*handler.Message {
	msgs := make([]*handler.Message, n)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: fmt.Sprintf("evt-%d", i+1), Type: "order.paid", Key: fmt.Appendf(nil, "order-%d", i+1), Payload: []byte(`{}`)}
	}
	return msgs
}

// Deliver runs a consumer until the test ends, and returns when it has acknowledged the messages.
func Deliver(t *testing.T, in *inbox.Inbox, msgs ...*handler.Message) {
	t.Helper()
	queue := memory.NewQueue("orders")
	require.NoError(t, errors.Join(queue.Publish(t.Context(), msgs)...))
	Run(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	require.NoError(t, queue.Wait(ctx))
	require.NoError(t, in.FlushActivity(ctx))
}

// Run calls run until the test ends, or until the caller calls stop.
func Run(t *testing.T, run func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		ended <- run(ctx)
	}()
	stop = func() {
		cancel()
		require.NoError(t, <-ended)
	}
	t.Cleanup(stop)
	return stop
}

// AgeFailures moves the past of all stored messages back by d. It waits for those that a
// worker holds, because the worker would write their true age again.
func AgeFailures(t *testing.T, db *pgtest.DB, d time.Duration) {
	t.Helper()
	var limit time.Time
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT min(stored_at) FROM inbox_messages`).Scan(&limit))
	testkit.Await(t, "aged messages", func() bool {
		exec(t, db, `
			UPDATE inbox_messages
			SET stored_at = stored_at - $1::interval, first_failed_at = first_failed_at - $1, last_failed_at = last_failed_at - $1
			WHERE seq IN (SELECT seq FROM inbox_messages WHERE lease_owner IS NULL AND stored_at >= $2 FOR UPDATE SKIP LOCKED)`, d, limit)
		return count(t, db, `SELECT count(*) FROM inbox_messages WHERE stored_at >= $1`, limit) == 0
	})
}

func exec(t *testing.T, db *pgtest.DB, sql string, args ...any) {
	t.Helper()
	_, err := db.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

func count(t *testing.T, db *pgtest.DB, sql string, args ...any) (n int) {
	t.Helper()
	require.NoError(t, db.Pool.QueryRow(t.Context(), sql, args...).Scan(&n))
	return n
}
