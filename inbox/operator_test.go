package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// waiting fills the inbox with a message in each state: ready r1, delayed d1, taken
// t1, parked p1 with b1 and b2 behind it.
func (b *testBundle) waiting(t *testing.T) *inbox.Inbox {
	t.Helper()
	in := b.Inbox(t, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		if string(msg.Key) == "p" {
			return handler.Permanent(errors.New("no such order"))
		}
		return errors.New("not yet")
	}, inbox.Config{Ordering: inbox.Strict, Retry: inbox.Retry{Attempts: 8, Delay: time.Hour, MaxDelay: time.Hour}})
	for _, one := range []struct {
		id, key string
		want    handler.Outcome
		store   bool
	}{
		{id: "r1", key: "r", want: handler.Stored, store: true},
		{id: "t1", key: "t", want: handler.Stored, store: true},
		{id: "d1", key: "d", want: handler.Stored},
		{id: "p1", key: "p", want: handler.Dead},
		{id: "b1", key: "p", want: handler.Stored},
		{id: "b2", key: "p", want: handler.Stored},
	} {
		send := in.Process
		if one.store {
			send = in.Store
		}
		msg := keyed(one.id, one.key)
		msg.Headers = handler.Headers{{Name: "h", Value: []byte("v")}}
		outcome, err := send(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, one.want, outcome, one.id)
	}
	b.Exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp() + interval '30 minutes' WHERE message_text = 'd1'`)
	b.Exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp() + interval '1 minute', lease_owner = gen_random_uuid() WHERE message_text = 't1'`)
	return in
}

func TestStatus(t *testing.T) {
	t.Parallel()

	b := setup(t)
	store := inboxstore.New(b.Schema)
	st, err := store.Status(t.Context(), b.Pool)
	require.NoError(t, err)
	require.Empty(t, st.Consumers)

	b.waiting(t)
	_, err = b.InboxOn(t, b.Pool, "billing", effect, inbox.Config{}).Store(t.Context(), message("evt_1"))
	require.NoError(t, err)
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) VALUES (-7, gen_random_uuid(), '9999-01-01Z')`) // an unregistered consumer
	b.Exec(t, `UPDATE inbox_messages SET ready_at = ready_at - interval '2 hours', stored_at = stored_at - interval '2 hours' WHERE message_text = 'r1'`)
	b.Exec(t, `UPDATE inbox_messages SET stored_at = stored_at - interval '10 days' WHERE parked_at IS NOT NULL`)

	st, err = store.Status(t.Context(), b.Pool)
	require.NoError(t, err)
	require.False(t, st.AtLeast)
	require.Len(t, st.Consumers, 3)
	billing, shipping, unregistered := st.Consumers[0], st.Consumers[1], st.Consumers[2]
	require.Equal(t, inboxstore.ConsumerStatus{ConsumerID: -7, Delayed: 1, Oldest: unregistered.Oldest, NextDue: unregistered.NextDue}, unregistered)
	require.Equal(t, inboxstore.ConsumerStatus{
		Consumer: "billing", ConsumerID: dedup.ConsumerID("billing"), Ready: 1, OldestReady: billing.OldestReady, Oldest: billing.Oldest,
	}, billing)
	require.Equal(t, inboxstore.ConsumerStatus{
		Consumer: "shipping", ConsumerID: dedup.ConsumerID("shipping"), Ready: 1, Delayed: 1, Taken: 1, Behind: 2, Parked: 1,
		OldestReady: shipping.OldestReady, Oldest: shipping.Oldest, NextDue: shipping.NextDue,
	}, shipping)
	require.EqualValues(t, 6, shipping.Total())
	require.InDelta(t, 2*time.Hour, shipping.OldestReady, float64(time.Minute))
	require.InDelta(t, 240*time.Hour, shipping.Oldest, float64(time.Minute))
	require.WithinDuration(t, time.Now().Add(30*time.Minute), shipping.NextDue, 5*time.Minute)
}

func ids(records []inboxstore.Record) (ids []string) {
	for i := range records {
		ids = append(ids, records[i].Message.ID)
	}
	return ids
}

func TestList(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.waiting(t)
	_, err := b.InboxOn(t, b.Pool, "billing", effect, inbox.Config{}).Store(t.Context(), &handler.Message{ID: "evt_1", Type: "order.sent", Key: []byte("p")})
	require.NoError(t, err)
	store := inboxstore.New(b.Schema)

	tests := []struct {
		name   string
		filter inboxstore.Filter
		want   []string
	}{
		{name: "All", want: []string{"r1", "t1", "d1", "p1", "b1", "b2", "evt_1"}},
		{name: "Ready", filter: inboxstore.Filter{State: inboxstore.StateReady}, want: []string{"r1", "evt_1"}},
		{name: "Delayed", filter: inboxstore.Filter{State: inboxstore.StateDelayed}, want: []string{"d1"}},
		{name: "Taken", filter: inboxstore.Filter{State: inboxstore.StateTaken}, want: []string{"t1"}},
		{name: "Behind", filter: inboxstore.Filter{State: inboxstore.StateBehind}, want: []string{"b1", "b2"}},
		{name: "Parked", filter: inboxstore.Filter{State: inboxstore.StateParked}, want: []string{"p1"}},
		{name: "Consumer", filter: inboxstore.Filter{Consumer: "billing"}, want: []string{"evt_1"}},
		{name: "NoConsumer", filter: inboxstore.Filter{Consumer: "unknown"}},
		{name: "Type", filter: inboxstore.Filter{Type: "order.sent"}, want: []string{"evt_1"}},
		{name: "TypeOfParkedMessage", filter: inboxstore.Filter{Type: "order.paid", State: inboxstore.StateParked}, want: []string{"p1"}},
		{name: "Key", filter: inboxstore.Filter{Key: []byte("p")}, want: []string{"p1", "b1", "b2", "evt_1"}},
		{name: "KeyOfAConsumer", filter: inboxstore.Filter{Key: []byte("p"), Consumer: "shipping"}, want: []string{"p1", "b1", "b2"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			records, err := store.List(t.Context(), b.Pool, tt.filter)
			require.NoError(t, err)
			require.Equal(t, tt.want, ids(records))
			for _, r := range records {
				require.Empty(t, r.Message.Payload)
				require.Empty(t, r.Message.Headers)
				require.Empty(t, r.Damage)
			}
		})
	}

	t.Run("Pages", func(t *testing.T) {
		var all []string
		for f := (inboxstore.Filter{Limit: 3}); ; {
			page, err := store.List(t.Context(), b.Pool, f)
			require.NoError(t, err)
			if len(page) == 0 {
				break
			}
			require.LessOrEqual(t, len(page), 3)
			all = append(all, ids(page)...)
			f.After = page[len(page)-1].Seq
		}
		require.Equal(t, []string{"r1", "t1", "d1", "p1", "b1", "b2", "evt_1"}, all)
	})

	t.Run("Refused", func(t *testing.T) {
		for _, f := range []inboxstore.Filter{{Limit: -1}, {After: -1}, {State: "lost"}} {
			_, err := store.List(t.Context(), b.Pool, f)
			require.Error(t, err)
		}
	})
}

func TestLoad(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.waiting(t)
	store := inboxstore.New(b.Schema)
	load := func(id string) *inboxstore.Whole {
		w, err := store.Load(t.Context(), b.Pool, "shipping", id)
		require.NoError(t, err)
		return w
	}

	d1 := load("d1")
	require.Equal(t, inboxstore.StateDelayed, d1.State)
	require.Equal(t, 3, d1.Attempts)
	require.Equal(t, []string{"not yet"}, d1.Errors)
	require.False(t, d1.FirstFailedAt.IsZero() || d1.LastFailedAt.IsZero() || d1.ReadyAt.IsZero() || d1.StoredAt.IsZero())
	require.Equal(t, dedup.MessageID("d1"), d1.MessageID)
	require.Equal(t, dedup.Fingerprint("order.paid", []byte("d1")), *d1.Fingerprint)
	require.Equal(t, []byte("d1"), d1.Message.Payload)
	require.Equal(t, handler.Headers{{Name: "h", Value: []byte("v")}}, d1.Message.Headers)
	require.Nil(t, d1.Letter)
	require.Empty(t, d1.Before)

	p1 := load("p1")
	require.Equal(t, inboxstore.StateParked, p1.State)
	require.Equal(t, dlq.Permanent, p1.Letter.Reason)
	require.Equal(t, p1.Letter.ID, p1.DeadLetterID)
	require.Equal(t, []byte("p1"), p1.Message.Payload, "the payload comes from the dead letter")
	require.False(t, p1.ParkedAt.IsZero())

	b2 := load("b2")
	require.Equal(t, []string{"p1", "b1"}, ids(b2.Before))
	require.EqualValues(t, 2, b2.CountBefore)

	bySeq, err := store.LoadSeq(t.Context(), b.Pool, b2.Seq)
	require.NoError(t, err)
	require.Equal(t, b2, bySeq)

	for i := range 12 {
		_, err := in.Process(t.Context(), keyed(fmt.Sprintf("more%d", i), "p"))
		require.NoError(t, err)
	}
	last := load("more11")
	require.Len(t, last.Before, 10)
	require.EqualValues(t, 14, last.CountBefore)

	_, err = store.Load(t.Context(), b.Pool, "shipping", "nope")
	require.ErrorIs(t, err, inboxstore.ErrNotFound)
	_, err = store.Load(t.Context(), b.Pool, "billing", "d1")
	require.ErrorIs(t, err, inboxstore.ErrNotFound)
	_, err = store.LoadSeq(t.Context(), b.Pool, 1<<40)
	require.ErrorIs(t, err, inboxstore.ErrNotFound)
}

func TestRunNow(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.waiting(t)
	store := inboxstore.New(b.Schema)
	places := func() (all map[string]int64) {
		records, err := store.List(t.Context(), b.Pool, inboxstore.Filter{})
		require.NoError(t, err)
		all = make(map[string]int64)
		for _, r := range records {
			all[r.Message.ID] = r.Seq
		}
		return all
	}
	before := places()

	results, err := store.RunNow(t.Context(), b.Pool, "shipping", "d1", "r1", "t1", "b1", "b2", "p1", "nope")
	require.NoError(t, err)
	require.Len(t, results, 7)
	require.Equal(t, inboxstore.RunNowResult{ID: "d1", Changed: true, State: inboxstore.StateReady}, results[0])
	require.Equal(t, inboxstore.RunNowResult{ID: "r1", State: inboxstore.StateReady}, results[1])
	require.Equal(t, inboxstore.RunNowResult{ID: "t1", State: inboxstore.StateTaken}, results[2])
	for _, r := range results[3:5] {
		require.False(t, r.Changed)
		require.Equal(t, inboxstore.StateBehind, r.State)
		require.Equal(t, "p1", r.First.Message.ID)
		require.Equal(t, inboxstore.StateParked, r.First.State)
	}
	require.Equal(t, inboxstore.StateParked, results[5].State)
	require.Equal(t, b.Letters(t)[0].ID, results[5].DeadLetterID)
	require.Equal(t, inboxstore.RunNowResult{ID: "nope"}, results[6])

	require.Equal(t, before, places(), "the order is unchanged")
	require.Equal(t, 3, b.Count(t, `SELECT attempts FROM inbox_messages WHERE message_text = 'd1'`))
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL`))
}

// After RunNow, a delayed message and its successors are handled immediately.
func TestRunNow_IsHandled(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var fixed atomic.Bool
	h := b.sequence(t, func(*handler.Message) error {
		if !fixed.Load() {
			return errors.New("not yet")
		}
		return nil
	})
	in := b.Inbox(t, h.handle, inbox.Config{Ordering: inbox.Strict, Retry: inbox.Retry{Attempts: 8, Delay: time.Hour, MaxDelay: time.Hour}})
	for _, id := range []string{"a1", "a2", "a3"} {
		outcome, err := in.Process(t.Context(), keyed(id, "a"))
		require.NoError(t, err)
		require.Equal(t, handler.Stored, outcome)
	}
	b.Exec(t, `UPDATE inbox_messages SET ready_at = clock_timestamp() + interval '30 minutes' WHERE message_text = 'a1'`) // with full jitter the delay could be short
	works(t, in)
	fixed.Store(true)

	results, err := inboxstore.New(b.Schema).RunNow(t.Context(), b.Pool, "shipping", "a1")
	require.NoError(t, err)
	require.True(t, results[0].Changed)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, []string{"a1", "a2", "a3"}, h.seen(t))
}

// Long retries can block an ordered key for hours. After 5 minutes a warning
// and Stats name the key, also in a consumer that started later.
func TestBlockedKeys(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	for _, ordering := range []inbox.Ordering{inbox.BestEffort, inbox.Strict, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &testkit.Log{}
			h := func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
				switch msg.ID {
				case "healthy":
					return nil
				case "dead":
					return handler.Permanent(errors.New("invalid"))
				}
				return handler.RetryAfter(time.Hour, errors.New("unavailable"))
			}
			earlier := b.Inbox(t, h, inbox.Config{Ordering: inbox.Strict})
			process := func(id, key string) {
				_, err := earlier.Process(t.Context(), keyed(id, key))
				require.NoError(t, err)
			}
			process("first", "retrying")
			process("second", "retrying")
			process("dead", "parked")
			process("keyless", "")
			_, err := earlier.Store(t.Context(), keyed("healthy", "backlog"))
			require.NoError(t, err)
			b.age(t, time.Minute)
			process("recent", "recent")
			b.age(t, 4*time.Minute)

			in := b.Inbox(t, h, inbox.Config{Ordering: ordering, Logger: slog.New(slog.NewTextHandler(log, nil))})
			works(t, in)
			require.Eventually(t, func() bool { return in.Stats().Processed == 1 }, deadline, tick)

			if ordering == inbox.BestEffort {
				require.Zero(t, in.Stats().Blocked)
				return
			}
			require.Eventually(t, func() bool { return in.Stats().Blocked == 2 }, deadline, tick)
			keys := in.Stats().BlockedKeys
			require.Equal(t, []string{"retrying", "parked"}, []string{keys[0].Key, keys[1].Key})
			require.Equal(t, b.Letters(t)[0].ID, keys[1].DeadLetterID)
			require.True(t, log.Has(`level=WARN msg="key is blocked" consumer=shipping key=retrying blocked_for=5m`))
			require.Len(t, log.Lines("key is blocked"), 2)
		})
	}
}

// Frequent queries of operators and monitoring use indexes and do not scan all
// waiting messages.
func TestPlans_OfTheOperator(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	b.Exec(t, `INSERT INTO consumers (id, name) VALUES ($1, 'shipping'), ($2, 'billing')`, dedup.ConsumerID("shipping"), dedup.ConsumerID("billing"))
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, message_text, key_hash, key, ready_at, lease_owner)
		SELECT CASE WHEN n % 10 = 0 THEN $2::int ELSE $1 END, message_id('m' || n), 'm' || n, n % 20000, 'k',
			CASE WHEN n % 50 = 0 THEN NULL ELSE clock_timestamp() + make_interval(hours => n - 100) END,
			CASE WHEN n BETWEEN 101 AND 110 THEN gen_random_uuid() END
		FROM generate_series(1, 200000) AS n`, dedup.ConsumerID("shipping"), dedup.ConsumerID("billing"))
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, key_hash, parked_at, dead_letter_id)
		SELECT $1, gen_random_uuid(), n, clock_timestamp(), n FROM generate_series(1, 30) AS n`, dedup.ConsumerID("shipping"))
	b.Exec(t, `VACUUM ANALYZE inbox_messages`)
	store := inboxstore.New(b.Schema)
	const scan = "Seq Scan on inbox_messages"

	tests := []struct {
		name    string
		byIndex bool
		send    func(q *queryRecorder) error
		want    string
	}{
		{name: "Parked", want: "inbox_messages_dead_letter_id_idx", send: func(q *queryRecorder) error {
			records, err := store.List(t.Context(), q, inboxstore.Filter{State: inboxstore.StateParked})
			require.Len(t, records, 30)
			return err
		}},
		{name: "Ready", want: "inbox_messages_consumer_id_ready_at_idx", send: func(q *queryRecorder) error {
			_, err := store.List(t.Context(), q, inboxstore.Filter{State: inboxstore.StateReady, Consumer: "shipping"})
			return err
		}},
		{name: "Key", want: "inbox_messages_consumer_id_key_hash_seq_idx", send: func(q *queryRecorder) error {
			_, err := store.List(t.Context(), q, inboxstore.Filter{Key: []byte("k"), Consumer: "shipping"})
			return err
		}},
		{name: "RunNow", want: "inbox_messages_pkey", send: func(q *queryRecorder) error {
			results, err := store.RunNow(t.Context(), q, "shipping", "m199999")
			require.True(t, results[0].Changed)
			return err
		}},
		{name: "Load", want: "inbox_messages_consumer_id_key_hash_seq_idx", send: func(q *queryRecorder) error { // its last query counts the predecessors
			_, err := store.Load(t.Context(), q, "shipping", "m199998")
			return err
		}},
		{name: "Status", byIndex: true, want: "Index Only Scan using inbox_messages_consumer_id_ready_at_idx", send: func(q *queryRecorder) error {
			began := time.Now()
			st, err := store.Status(t.Context(), q)
			require.NoError(t, err)
			require.Len(t, st.Consumers, 2)
			billing, shipping := st.Consumers[0], st.Consumers[1]
			require.EqualValues(t, 20_000, billing.Total())
			require.EqualValues(t, 180_030, shipping.Total())
			require.EqualValues(t, []int64{9, 30}, []int64{shipping.Taken, shipping.Parked})
			t.Logf("Status took %s", time.Since(began))
			return err
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			q := &queryRecorder{Pool: b.Pool}
			require.NoError(t, tt.send(q))

			var plans strings.Builder
			for _, one := range q.sent {
				plans.WriteString(q.explain(t, one, tt.byIndex))
			}

			require.NotContains(t, plans.String(), scan)
			require.Contains(t, plans.String(), tt.want)
		})
	}

	t.Run("DetectsSeqScan", func(t *testing.T) {
		q := &queryRecorder{Pool: b.Pool}
		_, err := store.List(t.Context(), q, inboxstore.Filter{Type: "order.paid"})
		require.NoError(t, err)
		require.Contains(t, q.explain(t, q.sent[0], false), scan)
	})
}

// queryRecorder is a pool that records its queries.
type queryRecorder struct {
	*pgxpool.Pool
	sent []pgx.QueuedQuery
}

// Query records the query and runs it.
func (r *queryRecorder) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	values := slices.DeleteFunc(slices.Clone(args), func(arg any) bool {
		_, isMode := arg.(pgx.QueryExecMode)
		return isMode
	})
	r.sent = append(r.sent, pgx.QueuedQuery{SQL: sql, Arguments: values})
	return r.Pool.Query(ctx, sql, args...)
}

// explain returns the plan of a query for its arguments. byIndex forces an
// index plan if one exists. Otherwise the choice depends on how much VACUUM
// could do while other tests ran.
func (r *queryRecorder) explain(t *testing.T, q pgx.QueuedQuery, byIndex bool) string {
	t.Helper()
	conn, err := r.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	settings := `SET plan_cache_mode = force_custom_plan`
	if byIndex {
		settings += `; SET enable_seqscan = off; SET enable_bitmapscan = off`
	}
	_, err = conn.Exec(t.Context(), settings)
	require.NoError(t, err)
	defer func() {
		_, err := conn.Exec(t.Context(), `RESET ALL`)
		require.NoError(t, err)
	}()
	prepared, err := conn.Conn().Prepare(t.Context(), "explained", q.SQL)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Conn().Deallocate(t.Context(), "explained")) }()

	texts := make([]string, len(q.Arguments))
	for i, arg := range q.Arguments { // EXECUTE takes no parameters
		encoded, err := conn.Conn().TypeMap().Encode(prepared.ParamOIDs[i], pgtype.TextFormatCode, arg, []byte{})
		require.NoError(t, err)
		texts[i] = "NULL"
		if encoded != nil {
			texts[i] = "'" + string(encoded) + "'"
		}
	}
	arguments := ""
	if len(texts) > 0 {
		arguments = "(" + strings.Join(texts, ", ") + ")"
	}
	rows, err := conn.Query(t.Context(), `EXPLAIN EXECUTE explained`+arguments, pgx.QueryExecModeSimpleProtocol)
	require.NoError(t, err)
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return strings.Join(lines, "\n")
}

// A busy key can fill its share of the inbox, and stop its source, in less than 5 minutes. So it must count as
// blocked at once if messages wait behind its dead letter, or very many behind its retry.
func TestBlockedKeys_AtOnce(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		if msg.Type == "dead" {
			return handler.Permanent(errors.New("invalid"))
		}
		return handler.RetryAfter(time.Hour, errors.New("unavailable"))
	}, inbox.Config{Ordering: inbox.Strict})
	for key, kind := range map[string]string{"dead": "dead", "lone": "dead", "busy": "retry", "calm": "retry"} {
		_, err := in.Process(t.Context(), &handler.Message{ID: key, Key: []byte(key), Type: kind})
		require.NoError(t, err)
		if key != "lone" {
			inboxkit.RequireOutcome(t, in, keyed("behind "+key, key), handler.Stored)
		}
	}
	b.Exec(t, `UPDATE inbox_messages SET place = place + 9999 WHERE message_text = 'behind busy'`)

	worst, total, err := inboxstore.New(b.Schema).BlockedKeys(t.Context(), b.Pool, "shipping")

	require.NoError(t, err)
	require.Equal(t, 2, total)
	require.ElementsMatch(t, []string{"dead", "busy"}, []string{worst[0].Key, worst[1].Key})
}
