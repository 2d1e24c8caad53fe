package main_test

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// order4711 is handled by one consumer and dead at another, where a second message waits behind it.
const order4711 = `
	INSERT INTO consumers (id, name) VALUES (1, 'ledger'), (2, 'shipping');
	INSERT INTO processed_messages (consumer_id, message_id, message_text, outcome, processed_at) VALUES
		(1, message_id('evt_1'), 'evt_1', 1, '2026-03-01 01:58:02Z'),
		(2, message_id('evt_1'), 'evt_1', 5, '2026-03-01 01:59:41Z');
	INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state, attempts, result, created_at, updated_at)
	VALUES (1, message_id('evt_1'), 'send-receipt', 'key-1', 2, 1, 'secret', '2026-03-01 01:58:01Z', '2026-03-01 01:58:02Z');
	INSERT INTO outbox (id, aggregatetype, aggregateid, type, causation_id, source, payload, created_at, published_at)
	VALUES ('0193c000-0000-7000-8000-000000000001', 'account', '9', 'PaymentBooked', 'evt_1', 'ledger', 'secret', '2026-03-01 01:58:02Z', '2026-03-01 01:58:03Z');
	INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at) VALUES (message_id('p'), 2, 'shop-2/811', now(), now());
	INSERT INTO activity_messages (at, consumer_id, message_id, process_id, outcome, attempt, error)
	SELECT timestamptz '2026-03-01 01:58:00Z' + n * interval '30 seconds', 2, message_id('evt_1'), message_id('p'), 'failed', n,
		CASE n WHEN 1 THEN E'two\nlines \x1b[2J' ELSE 'no carrier' END
	FROM generate_series(1, 3) AS n;
	INSERT INTO dead_letters (consumer_id, message_id, message_text, message_type, key, correlation_id, reason, attempts, errors, payload,
		origin_transport, origin_topic, created_at, last_failed_at)
	VALUES (2, message_id('evt_1'), 'evt_1', 'order.paid', '\x6f72646572ff', 'req-8f2c', 'exhausted', 3, '{no carrier}', 'secret',
		'kafka', 'payments', '2026-03-01 01:59:41Z', '2026-03-01 01:59:41Z');
	INSERT INTO decisions (decided_at, action, decided_by, detail, consumer_id, message_id, dead_letter_id)
	VALUES ('2026-03-01 02:40:22Z', 'assign', 'ann', 'ben', 2, message_id('evt_1'), 1);
	INSERT INTO inbox_messages (consumer_id, message_id, message_text, key_hash, correlation_id, dead_letter_id, payload, parked_at, stored_at) VALUES
		(2, message_id('evt_1'), NULL, 7, NULL, 1, NULL, '2026-03-01 01:59:41Z', '2026-03-01 01:59:41Z'),
		(2, message_id('evt_2'), 'evt_2', 7, 'req-8f2c', NULL, 'secret', NULL, '2026-03-01 02:15:10Z')`

func TestShow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), order4711)
	require.NoError(t, err)
	operator := asRole(t, db, "-operator")

	text, asJSON := mustRun(t, operator, "show", "req-8f2c"), mustRun(t, operator, "show", "req-8f2c", "-json")
	requireGolden(t, "history.txt", text)
	requireGolden(t, "history.json", asJSON)
	require.NotContains(t, text+asJSON, "secret")

	_, err = db.Pool.Exec(t.Context(), `UPDATE calls SET attempts = 2`)
	require.NoError(t, err)
	require.Regexp(t, `(?s)01:58:01Z +call send-receipt began.*01:58:02Z +call send-receipt: done`, mustRun(t, operator, "show", "req-8f2c"))

	unknown := semel(t, db.URL, "show", "-schema", db.Schema, "-json", "--", "-4711")
	require.Equal(t, 1, unknown.code)
	require.JSONEq(t, `{"messages": [], "events": [], "limits": []}`, unknown.stdout)
	require.Contains(t, unknown.stderr, "inbox.ActivityAll")
	require.Regexp(t, "waiting in the broker.*lost database commits", unknown.stderr, "the database has no trace of such messages")

	for _, args := range [][]string{{}, {""}, {"a", "b"}} {
		require.Equal(t, 2, semel(t, db.URL, append([]string{"show", "-schema", db.Schema}, args...)...).code, args)
	}
}

// An operator has the provider's id, which lacks the prefix under which Semel stores a webhook.
func TestUnknownID_ExplainsThePrefixOfWebhooks(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.send(t, handler.Dead, "a", "a1")

	for _, command := range []string{"show", "inbox show -consumer shipping", "inbox run-now -consumer shipping", "calls show -consumer shipping"} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()

			require.Contains(t, s.semel(t, strings.Fields(command+" evt_5")...).stderr, "stripe:evt_1")
			require.NotContains(t, s.semel(t, strings.Fields(command+" standard:evt_5")...).stderr, "stripe:evt_1")
		})
	}
}

// A message was only "processed", although the timer that it had set was dead.
func TestShow_DeadTimer(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO consumers (id, name) VALUES (1, 'usage');
		INSERT INTO processed_messages (consumer_id, message_id, message_text, outcome, processed_at)
		VALUES (1, message_id('evt_1'), 'evt_1', 1, '2026-03-01 01:58:02Z');
		INSERT INTO dead_letters (consumer_id, message_id, message_text, key, correlation_id, causation_id, reason, errors, origin_transport, created_at)
		SELECT 1, message_id(id), id, 'cus_1', 'req-8f2c', 'evt_1', 'permanent', '{card expired}', 'timer', '2026-03-08 01:58:02Z'
		FROM (VALUES ('renew:cus_1#0123456789abcdef')) AS timer (id);
		UPDATE dead_letters SET last_failed_at = created_at`)
	require.NoError(t, err)
	operator := asRole(t, db, "-operator")

	requireGolden(t, "history_timer.txt", mustRun(t, operator, "show", "evt_1"))
	requireGolden(t, "history_timer.json", mustRun(t, operator, "show", "evt_1", "-json"))
	require.Regexp(t, "timer name +renew:cus_1\n", mustRun(t, db, "dlq", "show", "1"))
	require.Contains(t, mustRun(t, db, "dlq", "list", "-json"), `"timer_name": "renew:cus_1"`)
}

func TestShow_TimerByName(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		return inbox.NewTimers(db.Schema, "usage").Set(t.Context(), tx, inbox.Timer{Name: "renew:7", Key: []byte("cus_7"), After: time.Hour})
	}))

	require.Regexp(t, `^message renew:7#\w+ at "usage": scheduled for .*\n  key cus_7\n`, mustRun(t, db, "show", "renew:7"))
	require.Regexp(t, `scheduled .* cus_7 .* renew:7#`, mustRun(t, db, "inbox", "list", "-key", "cus_7"))
	require.Regexp(t, `(?s)timer name +renew:7\n.*key +cus_7\n`, mustRun(t, db, "inbox", "show", "-consumer", "usage", "renew:7"))
}
