package repair_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/tables/outboxpurge"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// A team erased a customer by deleting rows, and the next redelivery doubled a credit.
// After an erasure, every kind of repeat must find its record.
func TestErase_KeepsOnce(t *testing.T) {
	t.Parallel()

	const (
		first    = "message: processed\nmessage: dead\nmessage: dead\nwebhook accepted: true\nrequest: 201 \"cus_1\"\ndecisions: <nil> <nil>\nresult is gone: false"
		repeated = "message: duplicate\nmessage: duplicate\nmessage: duplicate\nwebhook accepted: true\nrequest: 201 \"\"\nrefused: true true\nresult is gone: true"
		isAlias  = `outcome = 2 AND message_text LIKE 'alias of _%'`
	)
	b := setupErase(t)
	require.Equal(t, first, runShop(b.URL, b.Schema, "first"))
	// An alias is older than its message if that waited in the inbox.
	b.Exec(t, `UPDATE processed_messages SET processed_at = processed_at - interval '5 days' WHERE `+isAlias)
	records := b.Count(t, `SELECT count(*) FROM processed_messages`)

	require.True(t, b.erase(t).Complete)

	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "cus_1"))
	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM processed_messages WHERE `+isAlias))
	require.Equal(t, repeated, runShop(b.URL, b.Schema, "repeat"))
	b.PassDays(t, 13)
	require.Equal(t, "0 purged", runShop(b.URL, b.Schema, "purge"))
	require.Equal(t, repeated, runShop(b.URL, b.Schema, "repeat"))
	require.Equal(t, 4, b.Effects(t, "effect"))
	require.Equal(t, 3, b.Effects(t, "call"))
	b.PassDays(t, 2)
	require.Equal(t, fmt.Sprint(records, " purged"), runShop(b.URL, b.Schema, "purge"), "no record stays for ever")
}

// Records and calls have no key. Only the dead letter links them to the customer, so it must not lose that key first.
func TestErase_FollowsTheMessage(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	in := b.charging(t, inbox.Config{})
	inboxkit.ProcessAll(t, in, inboxkit.Keyed("m1", "cus_1"))
	inboxkit.ProcessAll(t, in, inboxkit.Keyed("m2", "cus_2"))
	all := []string{"calls 1", "dead_letters 1", "processed_messages 1"}
	b.requireOnlyUnfinished(t, all...)
	inboxkit.RequireReplayed(t, in, 1, handler.Processed)
	inboxkit.RequireReplayed(t, in, 2, handler.Processed)

	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `SELECT FROM calls FOR UPDATE`)
		b.requireOnlyUnfinished(t, all...)
		return err
	}))

	require.Equal(t, all, counts(b.erase(t).Blanked))
	require.Equal(t, "m2", b.text(t, `SELECT string_agg(message_text, ' ') FROM calls WHERE result IS NOT NULL`))
	require.Equal(t, repair.Erased{Complete: true}, b.erase(t))
}

// A producer used one id for two customers. The dead letter of the second then has the message id of the first.
func TestErase_ReusedID(t *testing.T) {
	t.Parallel()

	for _, customers := range [][2]string{{"cus_1", "cus_2"}, {"cus_2", "cus_1"}} {
		b := setupErase(t)
		in := b.charging(t, inbox.Config{})
		for i, key := range customers {
			inboxkit.ProcessAll(t, in, &handler.Message{ID: "m1", Key: []byte(key), Payload: []byte("street" + key[4:])})
			inboxkit.RequireReplayed(t, in, int64(i+1), handler.Processed)
			b.Exec(t, `INSERT INTO activity_messages (at, consumer_id, message_id, outcome, key) VALUES (now(), consumer_id('shipping'), message_id('m1'), 'failed', $1)`, []byte(key))
		}

		require.True(t, b.erase(t).Complete)

		require.Equal(t, "street2", b.text(t, `SELECT string_agg(as_text(result), ' ') FROM calls`))
		require.Equal(t, "street2", b.text(t, `SELECT string_agg(as_text(payload), ' ') FROM dead_letters`))
		require.Equal(t, "cus_2", b.text(t, `SELECT string_agg(as_text(key), ' ') FROM activity_messages`))
	}
}

// One message charges all customers, and an error of it names one. The calls for the others must keep their results.
func TestErase_MessageForManyPeople(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.Exec(t, `INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES (1, message_id('run'), 1);
		INSERT INTO activity_messages (at, consumer_id, message_id, outcome, error) VALUES (now(), 1, message_id('run'), 'failed', 'charge cus_1: timeout');
		INSERT INTO calls (consumer_id, message_id, step, state, idempotency_key, result) SELECT 1, message_id('run'), 'charge:cus_' || n, 2, n, 'ok' FROM generate_series(1, 12) AS n`)

	require.Equal(t, []string{"activity_messages 1", "calls 1"}, counts(b.erase(t).Blanked))
}

// Blanking a row that a worker or an operator still needs would lose a message, a result or an event.
func TestErase_LeavesUnfinishedRows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const (
		call   = `INSERT INTO calls (consumer_id, message_id, step, state, idempotency_key, result) VALUES (1, message_id('m'), 's', %d, 'k', 'cus_1');`
		record = `INSERT INTO processed_messages (consumer_id, message_id, outcome, fingerprint, message_text) VALUES (1, message_id('%s'), %d, 7, '%s');`
		letter = `INSERT INTO dead_letters (consumer_id, message_id, fingerprint, reason, state, resolved_at, payload) VALUES (1, message_id('%s'), 7, '%s', '%s', now(), '%s');`
		event  = `INSERT INTO outbox (id, aggregatetype, aggregateid, type, %s) VALUES (gen_random_uuid(), 'a', 'cus_1', 't', now());`
	)
	f := fmt.Sprintf
	tests := []struct{ name, table, sql string }{
		{"CallBeforeItsRecord", "calls", f(call, 2)},
		{"CallUnderAnAlias", "calls", f(call+record, 2, "m", 2, "alias of x")},
		{"CallOfAStoredMessage", "calls", f(call+record, 2, "m", 4, "m")},
		{"CallOfADeadLetter", "calls", f(call+record+letter, 2, "m", 5, "m", "m", "permanent", "open", "")},
		{"CallOfAMismatch", "calls", f(call+record+letter, 2, "m", 5, "m", "x", "mismatch", "open", "")},
		{"UnknownCall", "calls", f(call+record, 4, "m", 1, "m")},
		{"AliasOfAStoredMessage", "processed_messages", f(record+record, "a", 2, "alias of cus_1", "cus_1", 4, "")},
		{"RecordThatAMismatchRenews", "processed_messages", f(record+letter, "m", 1, "cus_1", "m", "mismatch", "open", "")},
		{"OpenMismatch", "dead_letters", f(letter, "m", "mismatch", "open", "cus_1")},
		{"LetterInTheInbox", "dead_letters", f(letter, "m", "permanent", "resolved", "cus_1") + `INSERT INTO inbox_messages (consumer_id, message_id, dead_letter_id) VALUES (1, message_id('x'), 1)`},
		{"EditOfAnOpenLetter", "dead_letter_edits", f(letter, "m", "permanent", "open", "") + `INSERT INTO dead_letter_edits (dead_letter_id, payload) VALUES (1, 'cus_1')`},
		{"PendingEvent", "outbox", f(event, "created_at")},
		{"QuarantinedEvent", "outbox", f(event, "quarantined_at")},
		{"EventInAnArchiveBatch", "outbox", f(event, "published_at") + `INSERT INTO archive_batches (id, event_ids) SELECT id, ARRAY[id] FROM outbox`},
	}
	b := setupErase(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b.Exec(t, `TRUNCATE calls, processed_messages, dead_letters, inbox_messages, outbox, archive_batches RESTART IDENTITY;`+tt.sql)

			b.requireOnlyUnfinished(t, tt.table+" 1")
		})
	}
}

// Between the search and the blanking, an operator reopens one letter, and another customer's message replaces a second.
func TestErase_ChecksAgainUnderTheLock(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupErase(t)
	b.Exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, state, resolved_at, payload) SELECT 1, gen_random_uuid(), 'permanent', 'discarded', now(), 'cus_1' FROM generate_series(1, 2)`)

	b.Overtake(t, `LOCK dead_letters IN EXCLUSIVE MODE; UPDATE dead_letters SET state = 'replaying' WHERE id = 1; UPDATE dead_letters SET payload = 'cus_2' WHERE id = 2`,
		func() { b.requireOnlyUnfinished(t, "dead_letters 1") })
}

// A purge had read an event, and wrote it to the archive after the erasure had reported it as blank.
func TestErase_DuringAnArchiveBatch(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.addEvents(t, 1, "'cus_1'")
	config := b.Pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeQuery: func(s pgtest.Statement) {
		if strings.Contains(s.SQL, "SET event_ids = $2") {
			require.True(t, b.erase(t).Complete)
		}
	}}
	pool := must(pgxpool.NewWithConfig(t.Context(), config))
	defer pool.Close()
	archive := outbox.DirectoryArchive(t.TempDir())

	deleted, err := outboxpurge.New(b.Schema).Purge(t.Context(), pool, time.Hour, outboxpurge.Config{Archive: archive})

	require.NoError(t, err)
	require.EqualValues(t, 1, deleted)
	object := must(outboxstore.ReadArchived(t.Context(), archive, b.text(t, `SELECT object FROM archive_batches`)))
	require.Equal(t, []byte{}, object.Records()[0].Payload, "empty, and no tombstone")
}

// SQL cannot search encrypted payloads. Without the codec, the erasure must not call itself complete.
func TestErase_WithACodec(t *testing.T) {
	t.Parallel()

	b, codec := setupErase(t), codectest.New("k1")
	in := b.charging(t, inbox.Config{Codec: codec, DeadLetterRoute: "dead"})
	for i, customer := range []string{"cus_1", "cus_10"} {
		inboxkit.ProcessAll(t, in, &handler.Message{ID: fmt.Sprint("m", i), Payload: []byte(customer)})
		inboxkit.RequireReplayed(t, in, int64(i+1), handler.Processed)
	}
	b.Exec(t, `UPDATE outbox SET published_at = now();
		UPDATE calls SET error_body = result, error_body_codec = result_codec;
		INSERT INTO dead_letter_edits (dead_letter_id, key_id, payload) SELECT id, 'k1', payload FROM dead_letters;
		INSERT INTO timers (due_at, consumer_id, message_id, message_text, key_id, payload) SELECT now(), 1, message_id, 't', 'k1', payload FROM dead_letters;
		INSERT INTO responses (keep_until, fingerprint, idempotency_key, scope, api, route, response_codec, response) SELECT now(), message_id, id, '', '', '', 'k1', payload FROM dead_letters`)

	blind := b.erase(t)
	require.False(t, blind.Complete)
	require.Equal(t, []string{"calls 2", "dead_letter_edits 2", "dead_letters 2", "outbox 2", "responses 2", "timers 2"}, counts(blind.Unsearched))

	b.store = b.store.WithCodec(codec)
	codec.Fail(context.DeadlineExceeded)
	_, err := b.store.Erase(t.Context(), b.Pool, b.request)
	require.ErrorIs(t, err, handler.ErrCodec)

	codec.Fail(nil)
	erased := b.erase(t)
	require.Equal(t, []string{"calls 1", "dead_letter_edits 1", "dead_letters 1", "outbox 1", "responses 1"}, counts(erased.Blanked))
	require.Equal(t, []string{"timers 1"}, counts(erased.Unfinished))
	require.Empty(t, b.erase(t).Unsearched, "a blank row is not encoded")
}

// With Config.Key, a dead letter has two keys, and the event of its route has only the received one.
func TestErase_DerivedKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupErase(t)
	in := b.charging(t, inbox.Config{DeadLetterRoute: "dead", Key: func(msg *handler.Message) []byte { return msg.Payload }})
	for i, customer := range []string{"ann", "cleo", "dan"} {
		inboxkit.ProcessAll(t, in, &handler.Message{ID: fmt.Sprint("m", i), Key: fmt.Append(nil, "in", i), Payload: []byte(customer)})
		inboxkit.RequireReplayed(t, in, int64(i+1), handler.Processed)
	}
	b.Exec(t, `UPDATE outbox SET published_at = now()`)

	for _, key := range []string{"ann", "in1"} {
		b.request.Keys = []string{key}
		require.Equal(t, []string{"calls 1", "dead_letters 1", "outbox 1", "processed_messages 1"}, counts(b.erase(t).Blanked), key)
	}

	require.Equal(t, "dan", b.text(t, `SELECT string_agg(as_text(payload), '') FROM outbox`))
}

// The first erasure took the key from a letter whose route's event was still pending.
// The second then could not find that event, and called itself complete.
func TestErase_PendingCopyOfALetter(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	in := b.charging(t, inbox.Config{DeadLetterRoute: "dead", Key: func(*handler.Message) []byte { return []byte("cus_1") }})
	inboxkit.ProcessAll(t, in, &handler.Message{ID: "m1", Payload: []byte("Elm Street")})
	inboxkit.RequireReplayed(t, in, 1, handler.Processed)
	require.False(t, b.erase(t).Complete)
	b.Exec(t, `UPDATE outbox SET published_at = now()`)

	require.True(t, b.erase(t).Complete)

	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "Elm Street"))
}

// A name finds its dead timer through the text of an alias. Without that text, setting the name would charge a second time.
func TestErase_NamedTimer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupErase(t)
	in := b.charging(t, inbox.Config{})
	set := func() error {
		return pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
			return inbox.NewTimers(b.Schema, "shipping").Set(t.Context(), tx, inbox.Timer{Name: "renew_cus_1", Key: []byte("cus_1"), Type: "renew", After: time.Millisecond})
		})
	}
	require.NoError(t, set())
	b.requireOnlyUnfinished(t, "processed_messages 2", "timers 1")
	stop := inboxkit.Works(t, in)
	testkit.Await(t, "the dead timer", func() bool { return len(b.Letters(t)) == 1 })
	stop()
	require.Empty(t, b.erase(t).Blanked)
	require.ErrorIs(t, set(), inbox.ErrTimerDue)
	inboxkit.RequireReplayed(t, in, 1, handler.Processed)

	require.True(t, b.erase(t).Complete)

	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "cus_1"))
	require.NoError(t, set(), "the name can be used again")
}

// Customer 1500 is neither order 1500 nor an amount.
func TestErase_NumberAsKey(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.Exec(t, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, published_at, payload)
		SELECT gen_random_uuid(), a, k, 't', now(), '{"cents":1500}' FROM (VALUES ('customer', '1500'), ('customer', '7'), ('order', '1500')) AS e (a, k)`)
	b.request.Keys, b.request.Only = []string{"1500"}, []string{"customer"}

	erased := b.erase(t)

	require.Equal(t, []repair.ErasedRows{{Table: "outbox", Of: "customer", Count: 1, Examples: []string{"1500"}}}, erased.Similar)
	require.Equal(t, []repair.ErasedRows{{Table: "outbox", Of: "order", Count: 1}}, erased.Excluded)
	require.Equal(t, "erased 7 1500", b.text(t, `SELECT string_agg(aggregateid, ' ' ORDER BY seq) FROM outbox`))
}

// A misspelled name left out every row, and the erasure called itself complete.
func TestErase_UnknownName(t *testing.T) {
	t.Parallel()

	b := setupErase(t)
	b.addEvents(t, 1, "'cus_1'")
	b.request.Only = []string{"orders"}

	_, err := b.store.Erase(t.Context(), b.Pool, b.request)

	require.ErrorContains(t, err, `no row belongs to "orders"`)
	b.request.Only = []string{"order", "an API without requests"}
	require.True(t, b.erase(t).Complete)
}

// An interrupted erasure is in the audit, and a second one does the rest. Poolers and session settings change nothing.
func TestErase_InterruptedAndRepeated(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupErase(t)
	b.addEvents(t, 4500, "'cus_' || n % 15")
	b.Exec(t, `INSERT INTO activity_outbox (minute, waiting, aggregatetype) SELECT now() - n * interval '1 minute', 0, 'cus_1' FROM generate_series(1, 2001) AS n;
		INSERT INTO responses (keep_until, fingerprint, idempotency_key, scope, api, route, response)
		SELECT now(), gen_random_uuid(), 'a",\{', int4send(n), '', '', ('cus_' || n % 1000)::bytea FROM generate_series(1, 2001) AS n`)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	b.request.Progress = func(_ string, rows int64) {
		if rows > 0 {
			cancel()
		}
	}
	part, err := b.store.Erase(ctx, b.Pool, b.request)
	require.ErrorIs(t, err, context.Canceled)
	require.False(t, part.Complete)

	config := b.Pool.Config()
	config.MaxConns, config.ConnConfig.DefaultQueryExecMode = 1, pgx.QueryExecModeSimpleProtocol
	for name, value := range map[string]string{"search_path": "", "bytea_output": "escape", "DateStyle": "SQL", "TimeZone": "Asia/Kolkata"} {
		config.ConnConfig.RuntimeParams[name] = value
	}
	pool := must(pgxpool.NewWithConfig(t.Context(), config))
	defer pool.Close()
	rest, err := b.store.Erase(t.Context(), pool, b.request)

	require.NoError(t, err)
	left := 300 - part.Blanked[0].Count
	require.Equal(t, []string{fmt.Sprint("outbox ", left), "responses 3"}, counts(rest.Blanked))
	require.Equal(t, 300, b.Count(t, `SELECT count(*) FROM outbox WHERE payload = ''`))
	require.Equal(t, fmt.Sprintf("begun; begun; ended: %d blanked, 0 unfinished, 0 unsearched, 2001 kept", left+3),
		b.text(t, `SELECT string_agg(detail, '; ' ORDER BY id) FROM decisions WHERE action = 'erase' AND decided_by = 'bob'`))
}

// The application's role could blank only some tables. It must learn that before the first change.
func TestErase_NeedsTheOwner(t *testing.T) {
	t.Parallel()

	b := setupErase(t)

	_, err := b.store.Erase(t.Context(), b.AsApplication(t), b.request)

	require.ErrorIs(t, err, schema.ErrForbidden)
	require.ErrorContains(t, err, "owner")
	require.Zero(t, b.Count(t, `SELECT count(*) FROM decisions`))
}

func TestErase_Invalid(t *testing.T) {
	t.Parallel()

	for name, e := range map[string]repair.Erasure{
		"Nothing":          {},
		"EmptyKey":         {Keys: []string{"cus_1", ""}},
		"EmptyText":        {Keys: []string{"cus_1"}, Texts: []string{""}},
		"ShortText":        {Texts: []string{" ann "}},
		"Punctuation":      {Texts: []string{`":"%20%20`}},
		"NumberEverywhere": {Keys: []string{"42"}},
		"AmountAsText":     {Texts: []string{"4200"}},
		"OneSyllable":      {Texts: []string{"王"}},
		"UnknownPolicy":    {Keys: []string{"cus_1"}, Doubtful: 3},
		"EmptyOnly":        {Keys: []string{"42"}, Only: []string{""}},
		"PersonInTheAudit": {Keys: []string{"cus_1"}, By: "request of cus_1"},
	} {
		_, err := repair.Store{}.Erase(t.Context(), nil, e)

		require.ErrorIs(t, err, repair.ErrInvalid, name)
		require.NotRegexp(t, "cus_1|ann|42", err.Error(), name)
	}
}

// eraseBundle erases customer cus_1.
type eraseBundle struct {
	*inboxkit.Bundle
	store   repair.Store
	request repair.Erasure
}

func setupErase(t *testing.T) *eraseBundle {
	t.Helper()
	b := inboxkit.SetupQuiet(t)
	return &eraseBundle{Bundle: b, store: repair.NewStore(b.Schema), request: repair.Erasure{Keys: []string{"cus_1"}, By: "bob", Apply: true}}
}

// erase first hides the test's consumers, so that the erasure does not wait for their activity.
func (b *eraseBundle) erase(t *testing.T) repair.Erased {
	t.Helper()
	b.Exec(t, `UPDATE consumers SET settings_at = NULL; UPDATE activity_processes SET stopped_at = now()`)
	return b.eraseBesideProcesses(t)
}

func (b *eraseBundle) eraseBesideProcesses(t *testing.T) repair.Erased {
	t.Helper()
	erased, err := b.store.Erase(t.Context(), b.Pool, b.request)
	require.NoError(t, err)
	return erased
}

func (b *eraseBundle) requireOnlyUnfinished(t *testing.T, want ...string) {
	t.Helper()
	erased := b.erase(t)
	require.Empty(t, erased.Blanked)
	require.Equal(t, want, counts(erased.Unfinished))
	require.False(t, erased.Complete)
	require.NotEmpty(t, codectest.TablesWith(t, b.Pool, b.Schema, "cus_1"))
}

// charging returns a consumer whose call has the payload as its result. Its handler succeeds only in a replay.
func (b *eraseBundle) charging(t *testing.T, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	ledger := must(calls.New(b.Pool, calls.Config{Schema: b.Schema, Codec: cfg.Codec}))
	cfg.Activity = inbox.ActivityOff
	cfg.Prepare = func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "charge", func(context.Context, string) ([]byte, error) { return append([]byte{}, msg.Payload...), nil }, calls.Options{KeyTTL: time.Hour})
		return err
	}
	return b.Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		if handler.CauseFrom(ctx).Replay {
			return nil
		}
		return handler.Permanent(errors.New("no address"))
	}, cfg)
}

// addEvents stores published events. payload is SQL that may use the event's number n.
func (b *eraseBundle) addEvents(t *testing.T, count int, payload string) {
	t.Helper()
	b.Exec(t, `INSERT INTO outbox (id, aggregatetype, aggregateid, type, published_at, payload)
		SELECT gen_random_uuid(), 'order', n, 't', now() - interval '1 day', (`+payload+`)::bytea FROM generate_series(1, $1) AS n`, count)
}

func (b *eraseBundle) text(t *testing.T, sql string) (text string) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), sql).Scan(&text))
	return text
}

func counts(groups []repair.ErasedRows) (texts []string) {
	for _, g := range groups {
		texts = append(texts, fmt.Sprint(g.Table, " ", g.Count))
	}
	return texts
}
