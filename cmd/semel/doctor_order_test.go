package main_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// Strict replicas that may only read competed for a queue, and neither check nor doctor said so.
// The broker is real. A small server replaces the management API, which it lacks.
func TestDoctor_StrictOnSharedQueue(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db, quiet := pgtest.New(t), slog.New(slog.DiscardHandler)
	queue := brokertest.NewQueue(t, brokertest.QueueConfig{DeliveryLimit: 20}).QueueAddress
	queue.URL = brokertest.RabbitMQUser(t, "s3cret", "^$", "^$", "^"+queue.Name+"$")
	var runs sync.WaitGroup
	t.Cleanup(runs.Wait)
	var replicas []*inbox.Inbox
	for range 2 {
		nothing := func(context.Context, pgx.Tx, *handler.Message) error { return nil }
		in, err := inbox.New(db.Pool, "ledger", nothing, inbox.Config{Schema: db.Schema, Ordering: inbox.Strict, Workers: 1, Logger: quiet})
		require.NoError(t, err)
		source := queue.Source(rabbitmq.SourceConfig{SingleActiveConsumer: true, Logger: quiet})
		runs.Go(func() { _ = in.Run(t.Context(), source) })
		replicas = append(replicas, in)
	}
	management := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"name": %q, "type": "quorum", "arguments": {"x-delivery-limit": 20}, "effective_policy_definition": {}}`, queue.Name)
	}))
	t.Cleanup(management.Close)

	flush := func() {
		for _, in := range replicas {
			require.NoError(t, in.FlushActivity(t.Context()))
		}
	}
	testkit.Await(t, "the concern", func() bool {
		flush()
		return strings.Contains(oneSpaced(semel(t, db.URL, "check", "-schema", db.Schema).stdout), `"ledger" may receive messages out of order`)
	})

	// The doctor only warns until a replica has reported the queue's backlog, and a count of it may fail.
	problem := "problem queue " + queue.Name + `, consumer "ledger": the ordering is Strict, but the queue allows competing consumers`
	testkit.Await(t, problem, func() bool {
		flush()
		r := doctor(t, db, nil, "-amqp-management", management.URL, "-queues", queue.Name)
		return strings.Contains(oneSpaced(r.stdout), problem)
	})
}
