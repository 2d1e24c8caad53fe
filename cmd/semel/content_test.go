package main_test

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// The command has no key, so it shows only the size and key id of an encoded
// payload.
func TestShow_Encoded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	ring := codectest.New("2026-11")
	in, err := inbox.New(db.Pool, "shipping", func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no such order"))
	}, inbox.Config{Schema: db.Schema, Codec: ring, Ordering: inbox.Strict, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	msg := func(id, key string) *handler.Message {
		return &handler.Message{ID: id, Type: "order.paid", Key: []byte(key), Payload: []byte(`{"id":1}`), Headers: handler.Headers{{Name: "a", Value: []byte("1")}}}
	}
	_, err = in.Store(t.Context(), msg("waits", ""))
	require.NoError(t, err)
	_, err = in.Process(t.Context(), msg("parked", "k"))
	require.NoError(t, err)
	letters, err := dlq.NewStore(db.Schema).List(t.Context(), db.Pool, dlq.Filter{})
	require.NoError(t, err)
	letter := strconv.FormatInt(letters[0].ID, 10)
	event := outbox.Event{ID: outbox.NewID(), AggregateType: "order", AggregateID: "1", Type: "Paid", Payload: []byte(`{"id":1}`), Headers: msg("", "").Headers}
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(db.Schema).WithCodec(ring).Write(t.Context(), tx, event)
	}))

	for _, args := range [][]string{
		{"inbox", "show", "-consumer", "shipping", "waits"},
		{"inbox", "show", "-consumer", "shipping", "parked"},
		{"dlq", "show", letter},
		{"outbox", "show", event.ID},
	} {
		text := mustRun(t, db, args...)
		require.Contains(t, text, "\nheaders\n  a: 1\n\npayload is encoded: 36 bytes under key id \"2026-11\"\n", args)
		require.NotContains(t, text, handler.HeaderKeyID)
		asJSON := mustRun(t, db, append(args, "-json")...)
		require.Regexp(t, `"payload_encoded": \{\s+"bytes": 36,\s+"key_id": "2026-11"\s+\}`, asJSON, args)
		require.NotContains(t, asJSON, `"payload":`)
	}

	mustRun(t, db, "dlq", "replay", "-yes", letter) // needs no key
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- in.Work(ctx) }()
	testkit.Await(t, "the second attempt in the dead letter", func() bool {
		l, err := dlq.NewStore(db.Schema).WithCodec(ring).Load(t.Context(), db.Pool, letters[0].ID)
		return err == nil && l.Attempts == 2 && string(l.Message.Payload) == `{"id":1}`
	})
	stop()
	require.NoError(t, <-done)
}

// "semel dlq show" printed 5 MB of text to the terminal.
func TestShow_LongText(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.send(t, handler.Dead, "a", "a1")
	s.send(t, handler.Stored, "a", "a2")
	ledger(t, s.db)
	events(t, s.db)
	long := "x" + strings.Repeat("é", 50_000) // the limit splits a character
	s.exec(t, `UPDATE inbox_messages SET payload = $1`, []byte(long))
	s.exec(t, `UPDATE dead_letters SET payload = $1`, []byte(long))
	s.exec(t, `UPDATE outbox SET payload = $1 WHERE id = $2`, []byte(long), eventID(1))
	s.exec(t, `UPDATE calls SET result = $1 WHERE state = 2 AND error IS NULL`, []byte(long))
	requireCut := func(path string, args ...string) {
		t.Helper()
		text := mustRun(t, s.db, args...)
		require.Less(t, len(text), 40_000, args)
		require.Contains(t, text, "éé\n... 83618 more bytes; for the exact bytes, add: -json | jq -j '"+path+"'\n", args)
	}

	requireCut(".payload", "dlq", "show", "1")
	requireCut(".payload", "inbox", "show", "-consumer", "shipping", "a2")
	requireCut(".payload", "outbox", "show", eventID(1))
	requireCut(".[0].result", "calls", "show", "-consumer", "billing", "-step", "create-invoice", "evt_3")
	var whole struct{ Payload string }
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, s.db, "dlq", "show", "1", "-json")), &whole))
	require.Len(t, whole.Payload, len(long))
	require.Zero(t, editFromInput(t, s, "short", "-yes").code)
	requireCut(".edits[0].payload_before", "dlq", "show", "1")
}
