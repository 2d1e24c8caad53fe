package docs_test

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

const (
	servicePage   = "docs/guides/service.md"
	webhookSecret = "whsec_c2VtZWwgdGVzdCBzZWNyZXQgb2YgMzIgYnl0ZXMgISE="
)

func serviceProgram(t *testing.T) string {
	t.Helper()
	snippets := blocks(read(t, servicePage), "go")
	require.NotEmpty(t, snippets)
	return snippets[0]
}

// The manual's service starts on an empty database with the smallest default pool. It gets
// SIGTERM 0.1 s after five webhooks, and has published five events when it exits.
func TestStart_WholeService(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const poolSize = "config.MaxConns = 10"
	broker, source := services.RabbitMQ(t), serviceProgram(t)
	require.Contains(t, source, poolSize)
	program := buildProgram(t, strings.Replace(source, poolSize, "config.MaxConns = 4", 1))
	// A stalled machine can miss the program's limits, which it then logs. Only that allows another run.
	for attempt := 1; ; attempt++ {
		published, log := runService(t, program, broker)
		if attempt < 3 && log.Has("could not drain the") {
			continue
		}
		require.ElementsMatch(t, []string{"1", "2", "3", "4", "5"}, published, "%s", log)
		return
	}
}

// runService returns the orders that are paid and have an event in the broker.
func runService(t *testing.T, program, broker string) (published []string, log *testkit.Log) {
	t.Helper()
	database := newDatabase(t)
	createTable(t, database, read(t, servicePage))
	db := connect(t, database)
	_, err := db.Exec(t.Context(), `INSERT INTO orders SELECT id, 'NEW' FROM generate_series(1, 5) AS id`)
	require.NoError(t, err)
	channel, exchange := bindQueue(t, broker)
	address, log := freeAddress(t), &testkit.Log{}
	cmd := command(t, database, program)
	cmd.Env = append(cmd.Env, "AMQP_URL="+broker, "EXCHANGE="+exchange, "LISTEN="+address, "WEBHOOK_SECRET="+webhookSecret)
	cmd.Stderr = log
	require.NoError(t, cmd.Start())
	defer func() { t.Log(log) }()

	// Like a provider, the test resends until it gets 200. It does not wait for readiness.
	for order := 1; order <= 5; order++ {
		testkit.Await(t, "an accepted webhook", func() bool { return postPayment(t, address, order) })
	}
	time.Sleep(100 * time.Millisecond) // This is the situation, and no wait for a state.
	require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, cmd.Wait())

	seen := map[string]bool{} // a slow confirmation makes the relay send a copy
	for {
		event, ok, err := channel.Get(exchange, true)
		require.NoError(t, err)
		if !ok {
			return published, log
		}
		if !seen[event.MessageId] {
			var order string
			require.NoError(t, db.QueryRow(t.Context(),
				`SELECT id FROM orders WHERE id = $1::text::json ->> 'order_id' AND status = 'PAID'`, string(event.Body)).Scan(&order))
			seen[event.MessageId], published = true, append(published, order)
		}
	}
}

func connect(t *testing.T, database string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), database)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// bindQueue declares an exchange and a queue of one name. Both end with the test.
func bindQueue(t *testing.T, broker string) (_ *amqp.Channel, name string) {
	t.Helper()
	conn, err := amqp.Dial(broker)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	channel, err := conn.Channel()
	require.NoError(t, err)
	name = "semel-docs-" + rand.Text()
	require.NoError(t, channel.ExchangeDeclare(name, amqp.ExchangeTopic, false, true, false, false, nil))
	_, err = channel.QueueDeclare(name, false, false, true, false, nil)
	require.NoError(t, err)
	require.NoError(t, channel.QueueBind(name, "order.paid", name, false, nil))
	return channel, name
}

// freeAddress avoids 127.0.0.1, where another test could take the port before the program does.
func freeAddress(t *testing.T) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.2:0")
	require.NoError(t, err)
	require.NoError(t, listener.Close())
	return listener.Addr().String()
}

func postPayment(t *testing.T, address string, order int) (accepted bool) {
	t.Helper()
	body := strings.NewReader(fmt.Sprintf(`{"order_id": "%d"}`, order))
	req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+address+"/webhooks/payments", body)
	require.NoError(t, err)
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Id", fmt.Sprintf("evt_%d", order))
	require.NoError(t, webhook.StandardWebhooks(webhookSecret).Sign(req, time.Now()))
	resp, err := http.DefaultClient.Do(req)
	if err != nil { // the program does not listen yet
		return false
	}
	require.NoError(t, resp.Body.Close())
	require.Contains(t, []int{http.StatusOK, http.StatusServiceUnavailable}, resp.StatusCode)
	return resp.StatusCode == http.StatusOK
}
