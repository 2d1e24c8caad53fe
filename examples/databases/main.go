// Databases lets two PostgreSQL servers share one Kafka topic and one webhook endpoint. It always
// starts its own servers. See docs/guides/databases.md, and service.go for the code to copy.
package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/examples/internal/broker"
	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest/embedded"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/webhook"
)

const (
	// Each account gets one deposit through Kafka, and one as a webhook.
	accounts = 64
	deposits = 2 * accounts

	secret = "whsec_c2VtZWwtZXhhbXBsZS1zZWNyZXQtb2YtMzItYnl0ZXM="
)

func main() { example.Main(example.Program{Name: "databases", Run: run}) }

func run(ctx context.Context, _ []string, out io.Writer) error {
	cluster, err := broker.Open(ctx)
	if err != nil {
		return err
	}
	defer cluster.Close()
	topic := "semel_databases_" + rand.Text()[:8]
	if err := cluster.CreateTopic(ctx, topic, 2); err != nil {
		return err
	}
	defer cluster.DeleteTopic(context.WithoutCancel(ctx), topic) //nolint:errcheck // the topic is tiny

	var pools []*pgxpool.Pool
	var services []*semel.Service
	var inboxes router
	for i := range 2 {
		pool, stop, err := startDatabase(ctx, out)
		if err != nil {
			return err
		}
		defer stop()
		consumer := balances(32*i, 32*i+31, topic, cluster.Brokers)
		service, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{consumer}})
		if err != nil {
			return err
		}
		pools = append(pools, pool)
		services = append(services, service)
		inboxes = append(inboxes, service.Inbox("balances"))
	}

	running, stop := context.WithTimeout(ctx, 2*time.Minute)
	defer stop()
	parts, running := errgroup.WithContext(running)
	for _, service := range services {
		parts.Go(func() error { return service.Run(running) })
	}
	parts.Go(func() error {
		defer stop()
		if err := send(running, kafka.NewPublisher(cluster.Client).To(topic), inboxes, "record", accounts); err != nil {
			return err
		}
		return sendWebhooks(running, inboxes)
	})
	if err := parts.Wait(); err != nil {
		return err
	}
	return report(ctx, pools, out)
}

// startDatabase starts a server with Semel's tables and the application's.
func startDatabase(ctx context.Context, out io.Writer) (pool *pgxpool.Pool, stop func(), err error) {
	url, stopServer, err := embedded.Start(ctx, out)
	if err != nil {
		return nil, nil, err
	}
	pool, err = pgxpool.New(ctx, url)
	if err != nil {
		stopServer()
		return nil, nil, err
	}
	stop = func() {
		pool.Close()
		stopServer()
	}
	_, err = schema.Up(ctx, pool, schema.Default, 0)
	if err == nil {
		_, err = pool.Exec(ctx, `CREATE TABLE deposits (account bigint NOT NULL)`)
	}
	if err != nil {
		stop()
		return nil, nil, err
	}
	return pool, stop, nil
}

// sendWebhooks serves one endpoint for both databases, and posts to it.
func sendWebhooks(ctx context.Context, inboxes router) error {
	hook, err := webhook.NewHandler(inboxes[0], webhook.StandardWebhooks(secret), webhook.Config{Accept: inboxes.Store})
	if err != nil {
		return err
	}
	server := httptest.NewServer(hook)
	defer server.Close()
	publisher, err := webhook.NewPublisher(server.URL, secret, webhook.PublisherConfig{AllowPlain: true})
	if err != nil {
		return err
	}
	defer publisher.CloseIdleConnections()
	return send(ctx, publisher, inboxes, "webhook", deposits)
}

// send publishes one deposit for each account, twice. It waits until the consumers have handled a total.
func send(ctx context.Context, p handler.Publisher, inboxes router, kind string, total int64) error {
	var msgs []*handler.Message
	for account := range accounts {
		key := strconv.Itoa(account)
		payload := fmt.Appendf(nil, `{"data":{"id":%q}}`, key) // the key of a webhook
		msgs = append(msgs, &handler.Message{ID: kind + "-" + key, Type: "deposit", Key: []byte(key), Payload: payload})
	}
	for range 2 {
		if err := errors.Join(p.Publish(ctx, msgs)...); err != nil {
			return err
		}
	}
	for inboxes[0].Stats().Processed+inboxes[1].Stats().Processed < total {
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for the deposits: %w", context.Cause(ctx))
		case <-time.After(20 * time.Millisecond):
		}
	}
	return nil
}

// report counts the rows of both databases. A row in the wrong database is a double.
func report(ctx context.Context, pools []*pgxpool.Pool, out io.Writer) error {
	const count = `
		SELECT sum(n), sum(greatest(want - n, 0)), sum(greatest(n - want, 0))
		FROM generate_series(0, 63) AS a,
			LATERAL (SELECT count(*) AS n, CASE WHEN a / 32 = $1 THEN 2 ELSE 0 END AS want FROM deposits WHERE account = a) AS counted`
	var allLost, allDoubled int
	for i, pool := range pools {
		var rows, lost, doubled int
		if err := pool.QueryRow(ctx, count, i).Scan(&rows, &lost, &doubled); err != nil {
			return err
		}
		fmt.Fprintf(out, "the database of the buckets %d to %d has %d deposits\n", 32*i, 32*i+31, rows)
		allLost, allDoubled = allLost+lost, allDoubled+doubled
	}
	fmt.Fprintf(out, "RESULT deposits=%d lost=%d doubled=%d\n", deposits, allLost, allDoubled)
	if allLost+allDoubled > 0 {
		return errors.New("a deposit was lost or doubled")
	}
	return nil
}
