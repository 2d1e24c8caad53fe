package main_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// Without the address of a broker, the doctor omitted its checks, and reported "0 not checked".
func TestDoctor_BrokerNotNamed(t *testing.T) {
	t.Parallel()
	pgtest.NeedFsync(t)

	db := pgtest.New(t)
	started(t, db, 14*day, "shipping", "billing", "streaming", "timers")
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO partition_offsets (consumer_id, source, written_at, partition, topic, topic_id, first_offset, next_offset)
		VALUES (consumer_id('shipping'), 'shop', now(), 0, 'orders', '', 0, 0);
		INSERT INTO activity_processes (started_at, seen_at, id, name, consumer_id, in_broker)
		SELECT now(), now(), gen_random_uuid(), 'host/1', consumer_id(consumer), backlog::jsonb
		FROM (VALUES ('shipping', '{"orders/0": 0}'), ('billing', '{"invoices": 0}'), ('streaming', '{"orders/mail": 0}')) AS v (consumer, backlog)`)
	require.NoError(t, err)
	const topics = `not checked topic, consumer "shipping": the consumer has read Kafka in the group shop, but no broker was given`
	const queue = `not checked queue invoices, consumer "billing": the consumer has read this queue, but -queues does not name it`
	operator := asRole(t, db, "-operator")

	r := doctor(t, operator, nil)
	require.Zero(t, r.code, r.stdout+r.stderr)
	require.Contains(t, oneSpaced(r.stdout), topics)
	require.Contains(t, oneSpaced(r.stdout), "give -kafka or set $KAFKA_BROKERS")
	require.Contains(t, oneSpaced(r.stdout), queue)
	require.Equal(t, 2, strings.Count(oneSpaced(r.stdout), "the consumer has read"), r.stdout)

	// A check that was requested reports its own result, here that the queue is missing.
	management := httptest.NewServer(http.NotFoundHandler())
	defer management.Close()
	r = doctor(t, operator, nil, "-amqp-management", management.URL, "-queues", "invoices")
	require.Contains(t, oneSpaced(r.stdout), topics)
	require.NotContains(t, oneSpaced(r.stdout), queue)
}
