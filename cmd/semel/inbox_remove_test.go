package main_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func (s *shop) store(t *testing.T, key string, ids ...string) {
	t.Helper()
	in := s.consumer(t, s.db.Pool)
	for _, id := range ids {
		_, err := in.Store(t.Context(), &handler.Message{ID: id, Type: "order.paid", Key: []byte(key), Payload: []byte(`{"id": 1}`)})
		require.NoError(t, err)
	}
}

func (s *shop) stored(t *testing.T) []inboxstore.Record {
	t.Helper()
	records, err := inboxstore.New(s.db.Schema).List(t.Context(), s.db.Pool, inboxstore.Filter{})
	require.NoError(t, err)
	return records
}

func TestInbox_Remove(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	s.store(t, "k", "a", "b", "c", "d")
	before, err := inboxstore.New(s.db.Schema).Load(t.Context(), s.db.Pool, "shipping", "a")
	require.NoError(t, err)
	require.Contains(t, s.semel(t, "inbox", "remove", "-consumer", "shipping", "-all").stderr, "add -yes")
	require.Contains(t, s.semel(t, "inbox", "remove", "-consumer", "shipping", "a", "typo", "-yes").stderr, "no such message")
	require.Len(t, s.stored(t), 4)

	out := mustRun(t, withSettings(t, s.db, "default_query_exec_mode=simple_protocol"), "inbox", "remove", "-consumer", "shipping", "a", "c", "a", "-by", "ann", "-yes", "-json")

	require.JSONEq(t, `[{"id":"a","seq":1,"changed":true,"dead_letter_id":2},{"id":"c","seq":3,"changed":true,"dead_letter_id":1}]`, out, "the head goes last")
	l := s.letter(t, 2)
	require.Equal(t, []any{dlq.Removed, dlq.Discarded, "ann", before.Message}, []any{l.Reason, l.State, l.DecidedBy, l.Message})
	left := s.stored(t)
	require.Equal(t, []inboxstore.State{inboxstore.StateReady, inboxstore.StateBehind}, []inboxstore.State{left[0].State, left[1].State})
	s.send(t, handler.Duplicate, "k", "c")
	mustRun(t, s.db, "dlq", "replay", "-reopen", "2", "-yes")
	s.repaired.Store(true)
	s.startWorker(t)
	testkit.Await(t, "an empty inbox", func() bool { return len(s.stored(t)) == 0 })
	require.Equal(t, []string{"b", "d", "a"}, s.effects(t))
}

func TestInbox_RemoveWithDeadLetters(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.store(t, "sad", "a", "b")
	stale := s.stored(t)
	stop := s.startWorker(t)
	testkit.Await(t, "a parked message", func() bool { return s.stored(t)[0].State == inboxstore.StateParked })
	stop()
	letters, err := inboxstore.New(s.db.Schema).Remove(t.Context(), s.db.Pool, stale[:1], "ann")
	require.NoError(t, err)
	require.Empty(t, letters, "the message died after its record was read")
	s.store(t, "other", "c")
	s.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, state, redacted_at, resolved_at)
		VALUES (consumer_id('shipping'), message_id('b'), 'exhausted', 'resolved', now(), now())`)

	require.Contains(t, mustRun(t, s.db, "inbox", "remove", "-consumer", "shipping", "-key", "sad", "-yes"), "2 of 2 removed")

	require.Len(t, s.stored(t), 1)
	require.Equal(t, dlq.Discarded, s.letter(t, 1).State)
	require.Equal(t, dlq.Removed, s.letter(t, 2).Reason)
	require.Zero(t, s.letter(t, 2).RedactedAt)
	require.NotEmpty(t, s.letter(t, 2).Message.Payload)
}

// Each message is either handled, in order, or removed.
func TestInbox_RemoveBesideAWorker(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	s.repaired.Store(true)
	var ids []string
	for n := range 50 {
		ids = append(ids, fmt.Sprint("evt_", n))
	}
	s.store(t, "k", ids...)
	records := s.stored(t)
	stop := s.startWorker(t)
	testkit.AwaitEvery(t, "the first effect", deadline, tick/10, func() bool { return len(s.effects(t)) > 0 })

	letters, err := inboxstore.New(s.db.Schema).Remove(t.Context(), s.db.Pool, records, "ann")

	require.NoError(t, err)
	stop()
	require.Empty(t, s.stored(t))
	require.Equal(t, ids[:len(ids)-len(letters)], s.effects(t))
}

func TestInbox_MessagesWithoutAnID(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	in := s.consumer(t, s.db.Pool)
	for _, position := range []string{"orders/0/7", "orders/0/8"} {
		_, err := in.Store(t.Context(), &handler.Message{Key: []byte("k"), Payload: []byte(`{}`), Origin: handler.Origin{Transport: "kafka", Position: position}})
		require.NoError(t, err)
	}
	s.exec(t, `UPDATE inbox_messages SET ready_at = now() + interval '1 hour' WHERE seq = 1`)
	for _, command := range []string{"run-now", "remove"} {
		require.Contains(t, s.semel(t, "inbox", command, "-seq", "1").stderr, "add -yes")
		require.Contains(t, s.semel(t, "inbox", command, "-seq", "9", "-yes").stderr, "no such message")
		require.Contains(t, s.semel(t, "inbox", command, "-seq", "0", "-yes").stderr, "at least 1")
		require.Contains(t, s.semel(t, "inbox", command, "-seq", "1", "-consumer", "shipping", "-yes").stderr, "not both")
	}
	require.Contains(t, s.semel(t, "inbox", "remove", "-seq", "1", "-all", "-yes").stderr, "not both")
	require.Contains(t, mustRun(t, s.db, "inbox", "list"), "-seq SEQ")

	out := s.semel(t, "inbox", "run-now", "-seq", "1", "-seq", "2", "-seq", "1", "-yes").stdout

	require.Contains(t, out, "1 of 2 made ready\nseq 2 is behind")
	require.Equal(t, inboxstore.StateReady, s.stored(t)[0].State)

	require.Contains(t, mustRun(t, s.db, "inbox", "remove", "-seq", "2", "-yes"), "1 of 1 removed")

	require.Len(t, s.stored(t), 1)
	require.Equal(t, "orders/0/8", s.letter(t, 1).Message.Origin.Position)
}

func TestInbox_Timers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	s.store(t, "k", "stored")
	at := time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC)
	require.NoError(t, pgx.BeginFunc(t.Context(), s.db.Pool, func(tx pgx.Tx) error {
		for _, id := range []string{"a", "b", "c"} {
			if err := inbox.NewTimers(s.db.Schema, "shipping").Set(t.Context(), tx, inbox.Timer{ID: id, At: at, Type: "expire", Payload: []byte("order 7")}); err != nil {
				return err
			}
		}
		return nil
	}))

	require.Contains(t, mustRun(t, s.db, "inbox", "status"), `"shipping" has 3 scheduled timers`)
	require.Contains(t, mustRun(t, s.db, "status"), `"shipping" has 3 scheduled timers`)
	require.Contains(t, mustRun(t, s.db, "inbox", "status", "-json"), `"scheduled": 3`)
	require.Regexp(t, `scheduled +2100-01-01 .* expire +c `, mustRun(t, s.db, "inbox", "list", "-state", "scheduled"))
	require.Contains(t, mustRun(t, s.db, "inbox", "show", "-consumer", "shipping", "a"), "order 7")
	require.Contains(t, mustRun(t, s.db, "show", "a"), "scheduled for 2100-01-01")

	mustRun(t, s.db, "inbox", "run-now", "-consumer", "shipping", "b", "-yes")
	require.Contains(t, mustRun(t, s.db, "inbox", "remove", "-consumer", "shipping", "-all", "-yes"), "2 of 2 removed")
	left := s.stored(t)
	require.Equal(t, []string{"a", "c"}, []string{left[0].Message.ID, left[1].Message.ID})
	require.Contains(t, mustRun(t, s.db, "inbox", "remove", "-consumer", "shipping", "-type", "expire", "-yes"), "2 of 2 removed")
}

// A removal by key left the customer's renewal, and did not say so.
func TestInbox_RemoveNamesTheTimersThatStay(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.store(t, "ann", "a")
	s.setTimers(t, inbox.Timer{Name: "renew:ann", Key: []byte("ann"), After: time.Hour}, inbox.Timer{Name: "renew:ben", Key: []byte("ben"), After: time.Hour})
	remove := func(flags ...string) string {
		return mustRun(t, s.db, append([]string{"inbox", "remove", "-consumer", "shipping", "-yes"}, flags...)...)
	}

	require.Regexp(t, `(?s)unless you add -timers.*renew:ann`, remove("-key", "ann"))
	require.Len(t, s.stored(t), 2)
	remove("-key", "ann", "-timers")
	require.Len(t, s.stored(t), 1)
	remove("-all", "-timers")
	require.Empty(t, s.stored(t))
}
