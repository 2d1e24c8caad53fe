package docs_test

import (
	"context"
	"fmt"
	"net/url"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// Checks "Lost database commits" in docs/operating/failover.md. After a restore and a rewind,
// lost messages are handled and the others are duplicates. Events are published
// again under the same ids.
func TestLostCommits(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	database := newDatabase(t)
	b := setup(t, database)
	b.exec(t, `CREATE TABLE effects (id text NOT NULL)`)
	b.writeEvents(t, "1", "2")
	messages := make([]*handler.Message, 10)
	for i := range messages {
		messages[i] = &handler.Message{ID: fmt.Sprintf("evt_%d", i), Payload: []byte("{}")}
	}
	handle := func(pool *pgxpool.Pool, msgs []*handler.Message) (outcomes []handler.Outcome) {
		in, err := inbox.New(pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, msg.ID)
			return err
		}, inbox.Config{Workers: 1})
		require.NoError(t, err)
		for _, msg := range msgs {
			outcome, err := in.Process(t.Context(), msg)
			require.NoError(t, err)
			outcomes = append(outcomes, outcome)
		}
		return outcomes
	}
	handle(b.pool, messages[:5])
	b.pool.Close()
	restored := copyDatabase(t, database)
	lost := setup(t, database)
	handle(lost.pool, messages[5:])
	before := published(t, lost, 2)
	lost.pool.Close()

	b = setup(t, restored)
	outcomes := handle(b.pool, messages)

	require.Equal(t, []handler.Outcome{
		handler.Duplicate, handler.Duplicate, handler.Duplicate, handler.Duplicate, handler.Duplicate,
		handler.Processed, handler.Processed, handler.Processed, handler.Processed, handler.Processed,
	}, outcomes)
	var effects, distinct int
	require.NoError(t, b.pool.QueryRow(t.Context(), `SELECT count(*), count(DISTINCT id) FROM effects`).Scan(&effects, &distinct))
	require.Equal(t, []int{10, 10}, []int{effects, distinct})
	require.ElementsMatch(t, before, published(t, b, 2))
}

// copyDatabase copies a database that has no open connections.
func copyDatabase(t *testing.T, database string) string {
	t.Helper()
	from, err := url.Parse(database)
	require.NoError(t, err)
	to := *from
	to.Path = from.Path + "_copy"
	conn, err := pgx.Connect(t.Context(), services.Postgres(t))
	require.NoError(t, err)
	name := func(u *url.URL) string { return pgx.Identifier{u.Path[1:]}.Sanitize() }
	_, err = conn.Exec(t.Context(), `CREATE DATABASE `+name(&to)+` TEMPLATE `+name(from))
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute) // DROP DATABASE waits for a checkpoint
		defer cancel()
		_, err := conn.Exec(ctx, `DROP DATABASE `+name(&to)+` WITH (FORCE)`)
		require.NoError(t, err)
		require.NoError(t, conn.Close(ctx))
	})
	return to.String()
}

// published returns the ids of the n events that a relay publishes.
func published(t *testing.T, b *testBundle, n int) (ids []string) {
	t.Helper()
	sent := make(chan string, n)
	relay, err := outbox.NewRelay(b.pool, publisherFunc(func(msg *handler.Message) error {
		sent <- msg.ID
		return nil
	}), outbox.RelayConfig{})
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()
	defer stop()
	require.Eventually(t, func() bool { return relay.Stats().Kinds["order"].Sent == int64(n) }, time.Minute, 10*time.Millisecond)
	stop()
	require.NoError(t, <-done)
	for range n {
		ids = append(ids, <-sent)
	}
	return ids
}
