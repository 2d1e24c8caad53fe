// Package inboxkit has the database, handlers, sources and messages for tests of the inbox.
// Package inbox, its parts and its model test share them.
package inboxkit

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Bundle is a database with tables for effects. Effects are plain inserts
// and a sum, so no unique constraint can hide a doubled effect.
type Bundle struct {
	*pgtest.DB
	Events *Recorder

	// Adjust, if set, is called with each new inbox.
	Adjust func(*inbox.Inbox)
}

// Setup returns a bundle in a schema of its own, which ends with the test.
func Setup(t *testing.T) *Bundle {
	t.Helper()
	b := &Bundle{DB: pgtest.New(t), Events: &Recorder{}}
	b.Exec(t, `CREATE TABLE effects (message_id text NOT NULL, attempt int NOT NULL DEFAULT 1)`)
	b.Exec(t, `CREATE TABLE balances (id int PRIMARY KEY, amount bigint NOT NULL)`)
	b.Exec(t, `INSERT INTO balances VALUES (1, 0)`)
	return b
}

// SetupQuiet is [Setup] with [Quiet] inboxes.
func SetupQuiet(t *testing.T) *Bundle {
	t.Helper()
	b := Setup(t)
	b.Adjust = Quiet
	return b
}

// Century is a time that no test reaches.
const Century = 100 * 365 * Day

// Quiet postpones the first purge and the next read of the operator's pause. Now and
// then they would fall into a test that counts statements or keeps old records.
func Quiet(in *inbox.Inbox) {
	testhook.Of(in).PurgeEvery(Century, Century)
	testhook.Of(in).ReadPauseEvery(Century)
}

// Inbox returns an inbox whose unset Config fields default to short delays.
func (b *Bundle) Inbox(t *testing.T, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	return b.InboxOn(t, b.Pool, "shipping", h, cfg)
}

// InboxOn is [Bundle.Inbox] with another pool or consumer.
func (b *Bundle) InboxOn(t *testing.T, pool *pgxpool.Pool, consumer string, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Schema, cfg.MaxBatch = b.Schema, cmp.Or(cfg.MaxBatch, services.MaxBatch())
	if cfg.QuickDelay == 0 {
		cfg.QuickDelay, cfg.QuickMaxDelay = time.Millisecond, 20*time.Millisecond
	}
	if cfg.Retry.Attempts == 0 { // dead-letter after the quick attempts
		cfg.Retry.Attempts = cmp.Or(cfg.QuickAttempts, 3)
	}
	if cfg.OutageMaxDelay == 0 {
		cfg.OutageMaxDelay = 100 * time.Millisecond
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.Observer == nil {
		cfg.Observer = b.Events
	}
	in, err := inbox.New(pool, consumer, h, cfg)
	require.NoError(t, err)
	if b.Adjust != nil {
		b.Adjust(in)
	}
	return in
}

// Exec runs a statement, and fails the test on an error.
func (b *Bundle) Exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := b.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

// Count returns the one number of a query.
func (b *Bundle) Count(t *testing.T, sql string, args ...any) int {
	t.Helper()
	var n int
	require.NoError(t, b.Pool.QueryRow(t.Context(), sql, args...).Scan(&n))
	return n
}

// Effects returns how often a message took effect.
func (b *Bundle) Effects(t *testing.T, id string) int {
	t.Helper()
	return b.Count(t, `SELECT count(*) FROM effects WHERE message_id = $1`, id)
}

// Letters returns the dead letters, oldest first.
func (b *Bundle) Letters(t *testing.T) []dlq.Letter {
	t.Helper()
	store := dlqstore.New(b.Schema)
	list, err := store.List(t.Context(), b.Pool, dlq.Filter{Limit: 1000})
	require.NoError(t, err)
	letters := make([]dlq.Letter, 0, len(list))
	for i := len(list) - 1; i >= 0; i-- {
		whole, err := store.Load(t.Context(), b.Pool, list[i].ID)
		require.NoError(t, err)
		letters = append(letters, *whole)
	}
	return letters
}

// Effect is the handler of most tests. It inserts one row.
func Effect(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects (message_id) VALUES ($1)`, msg.ID)
	return err
}

// Message returns a message without a key.
func Message(id string) *handler.Message {
	return &handler.Message{ID: id, Type: "order.paid", Payload: []byte(`{"id":1}`)}
}

// Recorder keeps the events of an inbox.
type Recorder struct {
	mu     sync.Mutex
	Events []inbox.Event
}

// Observe implements [inbox.Observer].
func (r *Recorder) Observe(_ context.Context, e inbox.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.Events = append(r.Events, e)
}

// Kinds returns the events of one kind, oldest first.
func (r *Recorder) Kinds(kind inbox.EventKind) []inbox.Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	var found []inbox.Event
	for _, e := range r.Events {
		if e.Kind == kind {
			found = append(found, e)
		}
	}
	return found
}

// The timeout and polling interval for awaiting a state. Deadline stays below the inbox's default
// timeouts of 30 seconds, so that their expiry cannot end a wait. For a backlog, use testkit.AwaitCount.
const (
	Deadline = 20 * time.Second
	Tick     = 5 * time.Millisecond
)

// Keyed returns a message with a key.
func Keyed(id, key string) *handler.Message {
	return &handler.Message{ID: id, Type: "order.paid", Key: []byte(key), Payload: []byte(id)}
}

// DistinctKeys returns the messages m0, m1, ..., whose keys sort in that order.
func DistinctKeys(n int) []*handler.Message {
	msgs := make([]*handler.Message, n)
	for i := range msgs {
		msgs[i] = Keyed("m"+strconv.Itoa(i), fmt.Sprintf("%04d", i))
	}
	return msgs
}

// ProcessAll passes the messages to ProcessBatch, and returns their outcomes.
func ProcessAll(t *testing.T, in *inbox.Inbox, msgs ...*handler.Message) []handler.Outcome {
	t.Helper()
	results, err := in.ProcessBatch(t.Context(), msgs)
	require.NoError(t, err)
	outcomes := make([]handler.Outcome, len(results))
	for i, r := range results {
		outcomes[i] = r.Outcome
	}
	return outcomes
}

// InBatch reports whether tx has the cursor that guards a batch.
func InBatch(ctx context.Context, tx pgx.Tx) (is bool, err error) {
	err = tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_cursors WHERE name = 'semel_batch')`).Scan(&is)
	return is, err
}

// Route is the dead letter route of the tests.
const Route = "shipping.dead"
