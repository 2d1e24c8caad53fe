package replication_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

const (
	deadline = time.Minute
	tick     = 10 * time.Millisecond
)

// testBundle is an outbox on a server of its own, and the broker of its relays.
type testBundle struct {
	server *pgserver.Server
	url    string
	pool   *pgxpool.Pool
	broker *broker
}

// setup starts a server with additional lines of postgresql.conf.
func setup(t *testing.T, settings string) *testBundle {
	t.Helper()
	bin, err := pgserver.Programs()
	b := &testBundle{server: stoppedServer(t, bin, err), broker: &broker{first: map[string]int{}}}
	require.NoError(t, b.server.Configure(settings))
	require.NoError(t, b.server.Start(t.Context()))
	b.connect(t, b.server.URL())
	return b
}

// stoppedServer returns a migrated server, unless its programs are missing.
func stoppedServer(t *testing.T, bin string, missing error) *pgserver.Server {
	t.Helper()
	if missing != nil {
		services.NotInstalled(t, missing.Error())
	}
	original, err := template(t.Context(), bin)
	require.NoError(t, err)
	return copyOf(t, original)
}

func copyOf(t *testing.T, original *pgserver.Server) *pgserver.Server {
	t.Helper()
	server, err := original.Copy(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, server.Close()) })
	return server
}

func (b *testBundle) connect(t *testing.T, url string) {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url+"&pool_max_conns=8")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	b.url, b.pool = url, pool
}

func (b *testBundle) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := b.pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

func query[T any](t *testing.T, b *testBundle, sql string, args ...any) (value T) {
	t.Helper()
	require.NoError(t, b.pool.QueryRow(t.Context(), sql, args...).Scan(&value))
	return value
}

// await waits until a query returns true. The server may be unavailable meanwhile.
func (b *testBundle) await(t *testing.T, sql string, args ...any) {
	t.Helper()
	testkit.Await(t, sql, func() (ok bool) {
		return b.pool.QueryRow(t.Context(), sql, args...).Scan(&ok) == nil && ok
	})
}

// begin starts a transaction that is rolled back unless the test ends it.
func (b *testBundle) begin(t *testing.T) pgx.Tx {
	t.Helper()
	tx, err := b.pool.Begin(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback(context.Background()) })
	return tx
}

func order(id string) outbox.Event {
	return outbox.Event{ID: outbox.NewID(), AggregateType: "order", AggregateID: id, Type: "OrderPaid", Payload: []byte(`{}`)}
}

// write commits an event of an aggregate and returns its id.
func (b *testBundle) write(t *testing.T, aggregate string) string {
	t.Helper()
	e := order(aggregate)
	require.NoError(t, pgx.BeginFunc(t.Context(), b.pool, func(tx pgx.Tx) error { return outbox.Write(t.Context(), tx, e) }))
	return e.ID
}

// publish commits an event and waits until the broker has it.
func (b *testBundle) publish(t *testing.T, aggregate string) {
	t.Helper()
	id := b.write(t, aggregate)
	require.Eventually(t, func() bool { return b.broker.position(id) > 0 }, deadline, tick, "PROMISE BROKEN: an event of %q is not published", aggregate)
}

// insertMany writes $1 events in one statement, to the aggregates "0" to "9".
const insertMany = `
	INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, payload)
	SELECT gen_random_uuid(), 'order', (n % 10)::text, 'OrderPaid', '{}' FROM generate_series(1, $1::int) AS n`

// requirePublished waits until no event is pending. The broker must then have each
// event of the table, in the order of its aggregate. It returns their number.
func (b *testBundle) requirePublished(t *testing.T) (events int) {
	t.Helper()
	b.await(t, `SELECT NOT EXISTS (SELECT FROM semel.outbox WHERE published_at IS NULL AND discarded_at IS NULL)`)
	rows, err := b.pool.Query(t.Context(), `SELECT id::text, aggregateid FROM semel.outbox WHERE discarded_at IS NULL ORDER BY seq`)
	require.NoError(t, err)
	var id, aggregate string
	last := map[string]int{}
	_, err = pgx.ForEachRow(rows, []any{&id, &aggregate}, func() error {
		position := b.broker.position(id)
		require.Positive(t, position, "PROMISE BROKEN: lost an event of %q", aggregate)
		require.Greater(t, position, last[aggregate], "PROMISE BROKEN: reordered the events of %q", aggregate)
		last[aggregate] = position
		events++
		return nil
	})
	require.NoError(t, err)
	return events
}

// requirePublishedOnce also requires that the broker got nothing else.
func (b *testBundle) requirePublishedOnce(t *testing.T) {
	t.Helper()
	events := b.requirePublished(t)
	_, copies := b.broker.counts()
	require.Equal(t, events, copies, "PROMISE BROKEN: repeated or phantom events")
}
