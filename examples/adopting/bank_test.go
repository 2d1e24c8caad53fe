package adopting_test

import (
	"context"
	"database/sql"
	_ "embed"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/url"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/adopting/before"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

//go:embed tables.sql
var tables string

// openAccounts creates the accounts a0 to a9.
const openAccounts = `INSERT INTO accounts SELECT 'a' || n, 100 FROM generate_series(0, 9) AS n`

// bank is a database of the test's own, with ten accounts.
type bank struct {
	*inboxtest.DB
	sqlDB *sql.DB
}

func newBank(t *testing.T) bank {
	t.Helper()
	db := inboxtest.Database(t, tables, openAccounts)
	b := bank{DB: db, sqlDB: stdlib.OpenDBFromPool(db.Pool)}
	t.Cleanup(func() { _ = b.sqlDB.Close() })
	return b
}

// url returns a connection string for the bank's database.
func (b bank) url(t *testing.T) string {
	t.Helper()
	server, name := services.Postgres(t), b.column(t, `SELECT current_database()`)[0]
	parsed, err := url.Parse(server)
	if err != nil || parsed.Scheme == "" {
		return server + " dbname=" + name
	}
	parsed.Path = "/" + name
	return parsed.String()
}

func (b bank) column(t *testing.T, query string) []string {
	t.Helper()
	rows, _ := b.Pool.Query(t.Context(), query) // CollectRows returns the error
	values, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return values
}

func (b bank) count(t *testing.T, rows string) (n int) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM `+rows).Scan(&n))
	return n
}

// results is everything that the service produces.
type results struct {
	balances, refusals []string

	// events has the payloads of each key, in order.
	events map[string][]string
}

func (b bank) results(t *testing.T, events map[string][]string) results {
	t.Helper()
	return results{
		balances: b.column(t, `SELECT name || ' ' || balance FROM accounts ORDER BY name`),
		refusals: b.column(t, `SELECT transfer_id FROM refusals ORDER BY transfer_id`),
		events:   events,
	}
}

func requireSameResults(t *testing.T, want, got results) {
	t.Helper()
	require.Equal(t, want.balances, got.balances)
	require.Equal(t, want.refusals, got.refusals)
	require.Equal(t, want.events, got.events)
}

// message has its id only in the payload, as the old producers send it.
func message(transfer before.Transfer) *handler.Message {
	payload, _ := json.Marshal(transfer) // strings and a number always have an encoding
	return &handler.Message{Key: []byte(transfer.From), Payload: payload}
}

// seededTransfers returns n transfers. So many are overdrafts that another order gives other balances.
func seededTransfers(n int) (msgs []*handler.Message) {
	random := rand.New(rand.NewPCG(1, 2))
	account := func() string { return fmt.Sprint("a", random.IntN(10)) }
	for i := range n {
		msgs = append(msgs, message(before.Transfer{ID: fmt.Sprint("t", i), From: account(), To: account(), Cents: 1 + random.Int64N(100)}))
	}
	return msgs
}

// withCopies puts a copy of an earlier message before every third one.
func withCopies(msgs []*handler.Message) (all []*handler.Message) {
	random := rand.New(rand.NewPCG(3, 4))
	for i, msg := range msgs {
		if i%3 == 1 {
			all = append(all, msgs[random.IntN(i)])
		}
		all = append(all, msg)
	}
	return all
}

// start calls run in the background. stop ends its context and waits for it, as the end of the test does.
func start(t *testing.T, run func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(ctx); err != nil {
			t.Error(err)
		}
	})
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}
