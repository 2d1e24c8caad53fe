package inbox_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

const card = "4111111111111111"

// secret returns a message whose payload must not be stored in plain text. Its
// sender has set the key id header, which also marks encoded payloads.
func secret(id, key string) *handler.Message {
	return &handler.Message{
		ID: id, Type: "order.paid", Key: []byte(key), Payload: []byte(`{"id": "` + id + `", "card": "` + card + `"}`),
		Headers: handler.Headers{{Name: handler.HeaderKeyID, Value: []byte("k9")}, {Name: handler.HeaderKeyID, Value: []byte("k9"), Tag: 'S'}},
	}
}

// shop is a consumer that copies payloads to the outbox. The message id selects
// its behaviour.
type shop struct {
	writer outbox.Writer
	fixed  atomic.Bool

	mu   sync.Mutex // guards seen
	seen map[string]int
}

func (s *shop) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	want := secret(msg.ID, string(msg.Key))
	if msg.ID == "warm-up" {
		return nil
	}
	if !bytes.Equal(msg.Payload, want.Payload) || fmt.Sprint(msg.Headers) != fmt.Sprint(want.Headers) {
		return handler.Permanent(fmt.Errorf("message %s differs from the original", msg.ID))
	}
	if !s.fixed.Load() {
		switch msg.ID {
		case "dead", "parked":
			return handler.Permanent(errors.New("no such order"))
		case "late":
			return errors.New("not yet")
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.seen[msg.ID]++
	one := outbox.Event{AggregateType: "shipment", AggregateID: msg.ID, Type: "Sent", Payload: msg.Payload}
	two := one
	two.Type = "Notified"
	if err := s.writer.Write(ctx, tx, one); err != nil {
		return err
	}
	return s.writer.Write(ctx, tx, one, two)
}

func (s *shop) count() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.seen)
}

// storeEverywhere stores secret messages through every write path.
func (b *testBundle) storeEverywhere(t *testing.T, pool *pgxpool.Pool, in *inbox.Inbox, w outbox.Writer) {
	t.Helper()
	expect := func(want handler.Outcome) func(handler.Outcome, error) {
		return func(got handler.Outcome, err error) {
			t.Helper()
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
	}
	expect(handler.Stored)(in.Store(t.Context(), secret("stored", "s")))
	outcomes, err := in.StoreAll(t.Context(), []*handler.Message{secret("bulk 1", "b"), secret("bulk 2", "b"), secret("bulk 3", "")})
	require.NoError(t, err)
	require.Equal(t, []handler.Outcome{handler.Stored, handler.Stored, handler.Stored}, outcomes)
	require.NoError(t, pgx.BeginFunc(t.Context(), pool, func(tx pgx.Tx) error {
		expect(handler.Stored)(in.StoreTx(t.Context(), tx, secret("in a transaction", "")))
		expect(handler.Dead)(in.StoreTx(t.Context(), tx, secret("", "")))
		return nil
	}))
	expect(handler.Processed)(in.Process(t.Context(), secret("handled", "h")))
	expect(handler.Stored)(in.Process(t.Context(), secret("late", "l")))
	expect(handler.Stored)(in.Process(t.Context(), secret("behind", "l")))
	expect(handler.Dead)(in.Process(t.Context(), secret("dead", "")))
	expect(handler.Dead)(in.Process(t.Context(), secret("parked", "p")))
	expect(handler.Dead)(in.Process(t.Context(), secret(" ", "")))
	other := secret("handled", "h")
	other.Payload = append(other.Payload, ' ')
	expect(handler.Mismatch)(in.Process(t.Context(), other))
	large := secret("large", "")
	large.Payload = bytes.Repeat([]byte(card), 1000)
	expect(handler.Dead)(in.Process(t.Context(), large))

	db := stdlib.OpenDBFromPool(b.Pool)
	defer func() { require.NoError(t, db.Close()) }()
	tx, err := db.BeginTx(t.Context(), nil)
	require.NoError(t, err)
	event := outbox.Event{AggregateType: "shipment", AggregateID: "sql", Type: "Sent", Payload: secret("sql", "").Payload}
	require.NoError(t, w.WriteSQL(t.Context(), tx, event))
	require.NoError(t, tx.Commit())
}

// A card number in a payload appears in no table: not in stored or parked
// messages, dead letters or events. Every payload can be decoded again.
func TestCodec(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		pool func(t *testing.T, b *testBundle) *pgxpool.Pool
	}{
		{"Direct", func(_ *testing.T, b *testBundle) *pgxpool.Pool { return b.Pool }},
		{"PgBouncer", func(t *testing.T, b *testBundle) *pgxpool.Pool {
			return inboxkit.PoolThrough(t, b.PgBouncer(t), "&pool_max_conns=8&default_query_exec_mode=cache_describe")
		}},
		{"PgBouncerExec", func(t *testing.T, b *testBundle) *pgxpool.Pool {
			return inboxkit.PoolThrough(t, b.PgBouncer(t), "&pool_max_conns=8&default_query_exec_mode=exec")
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			pool, ring := tt.pool(t, b), codectest.New("k1")
			s := &shop{writer: outbox.NewWriter(b.Schema).WithCodec(ring), seen: map[string]int{}}
			in := b.InboxOn(t, pool, "shipping", s.handle, inbox.Config{
				Codec: ring, Ordering: inbox.Strict, DeadLetterRoute: route, MaxPayload: 10_000,
				Retry: inbox.Retry{Attempts: 8, Delay: time.Hour, MaxDelay: time.Hour},
			})
			b.storeEverywhere(t, pool, in, s.writer)

			require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, card))
			const encoded = ` WHERE payload IS NOT NULL AND header_names[cardinality(header_names)] = 'semel-key-id' AND header_values[cardinality(header_names)] = 'k1'`
			require.Equal(t, 7, b.Count(t, `SELECT count(*) FROM inbox_messages`+encoded))
			require.Equal(t, 6, b.Count(t, `SELECT count(*) FROM dead_letters`+encoded))
			require.Equal(t, 6+4, b.Count(t, `SELECT count(*) FROM outbox`+encoded))

			// After a key rotation, the poller, replays and a relay decode all payloads.
			ring.Add("k2")
			s.fixed.Store(true)
			for _, letter := range b.Letters(t) {
				if id := letter.Message.ID; id == "dead" || id == "parked" {
					require.True(t, letter.Encoded)
					require.Equal(t, "k1", letter.KeyID)
					require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), pool, letter.ID, "ann"), "an operator needs no key")
				}
			}
			works(t, in)
			testkit.AwaitWithin(t, "an empty inbox after RunNow", deadline, func() bool {
				_, err := inboxstore.New(b.Schema).RunNow(t.Context(), pool, "shipping", "late")
				return err == nil && b.InboxRows(t) == 0
			})
			require.Equal(t, 10, s.count())
			for id, n := range s.seen {
				require.Equal(t, 1, n, id)
			}
			require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, card))

			queue := memory.NewQueue("shipments")
			relay, err := outbox.NewRelay(b.NewPool(t, 6), queue, outbox.RelayConfig{Schema: b.Schema, Codec: ring, Logger: slog.New(slog.DiscardHandler)})
			require.NoError(t, err)
			ctx, stop := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() { done <- relay.Run(ctx) }()
			var published atomic.Int32
			consumer := b.InboxOn(t, pool, "billing", func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
				if !bytes.Contains(msg.Payload, []byte(card)) {
					return handler.Permanent(errors.New("card number is missing"))
				}
				published.Add(1)
				return nil
			}, inbox.Config{})
			running := make(chan error, 1)
			go func() { running <- consumer.Run(ctx, memory.NewSource(queue)) }()
			require.Eventually(t, func() bool { return published.Load() == 6+1+3*10 }, deadline, tick, "6 letters, 1 event from database/sql, 3 events per handled message")
			stop()
			require.NoError(t, <-done)
			require.NoError(t, <-running)
			require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, card))
		})
	}
}

// Control for TestCodec: without a codec, the search finds the number in all
// three tables.
func TestCodec_Without(t *testing.T) {
	t.Parallel()

	b := setup(t)
	s := &shop{writer: outbox.NewWriter(b.Schema), seen: map[string]int{}}
	in := b.Inbox(t, s.handle, inbox.Config{
		Ordering: inbox.Strict, DeadLetterRoute: route, MaxPayload: 10_000, Retry: inbox.Retry{Attempts: 8, Delay: time.Hour, MaxDelay: time.Hour},
	})
	b.storeEverywhere(t, b.Pool, in, s.writer)

	require.Equal(t, []string{"dead_letters", "inbox_messages", "outbox"}, codectest.TablesWith(t, b.Pool, b.Schema, card))
}

// A row whose encryption key is missing is postponed with an error, while other
// keys continue. It is handled once the encryption key is restored.
func TestCodec_KeyMissing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	ring := codectest.New("k1")
	cfg := inbox.Config{Codec: ring, Retry: retries, Ordering: inbox.Strict}
	in := b.Inbox(t, effect, cfg)
	for _, id := range []string{"a1", "a2"} {
		_, err := in.Store(t.Context(), keyed(id, "a"))
		require.NoError(t, err)
	}
	ring.Add("k2")
	_, err := in.Store(t.Context(), keyed("b1", "b"))
	require.NoError(t, err)
	ring.Remove("k1")
	stop := works(t, in)

	testkit.AwaitWithin(t, "the effect of b1", deadline, func() bool { return b.Effects(t, "b1") == 1 })
	testkit.AwaitWithin(t, "a message postponed for its missing key", deadline, func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE errors[1] LIKE '%key id "k1"%' AND attempts = 0 AND ready_at > now() + interval '5 minutes'`) == 1
	})
	require.Equal(t, 2, b.InboxRows(t), "a2 waits behind a1")
	store := inboxstore.New(b.Schema)
	whole, err := store.Load(t.Context(), b.Pool, "shipping", "a1")
	require.NoError(t, err)
	require.True(t, whole.Encoded)
	require.Equal(t, "k1", whole.KeyID)
	_, err = store.WithCodec(ring).Load(t.Context(), b.Pool, "shipping", "a1")
	require.ErrorIs(t, err, handler.ErrCodec)
	stop()

	ring.Add("k1")
	whole, err = store.WithCodec(ring).Load(t.Context(), b.Pool, "shipping", "a1")
	require.NoError(t, err)
	require.False(t, whole.Encoded)
	require.Equal(t, []byte("a1"), whole.Message.Payload)
	results, err := store.RunNow(t.Context(), b.Pool, "shipping", "a1")
	require.NoError(t, err)
	require.True(t, results[0].Changed)
	works(t, in)
	testkit.AwaitWithin(t, "both effects and an empty inbox", deadline, func() bool { return b.Effects(t, "a1") == 1 && b.Effects(t, "a2") == 1 && b.InboxRows(t) == 0 })
	require.Empty(t, b.Letters(t))
}

// While the key service is unavailable, stored messages wait and spend no
// attempt. They continue automatically.
func TestCodec_KeysUnavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	ring := codectest.New("k1")
	in := b.Inbox(t, effect, inbox.Config{Codec: ring, Retry: retries})
	var ids []string
	for i := range 10 {
		ids = append(ids, fmt.Sprint("evt_", i))
		_, err := in.Store(t.Context(), message(ids[i]))
		require.NoError(t, err)
	}
	keyErr := handler.Unavailable(errors.New("key service unavailable"))
	ring.Fail(keyErr)
	asked := ring.Asked()
	works(t, in)
	require.Eventually(t, func() bool { return ring.Asked() >= asked+20 }, deadline, tick, "the worker retries")
	require.Zero(t, b.Count(t, `SELECT coalesce(sum(attempts), 0) FROM inbox_messages`))

	ring.Fail(nil)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	for _, id := range ids {
		require.Equal(t, 1, b.Effects(t, id))
	}
	require.Empty(t, b.Letters(t))
}

// A message that cannot be encoded is not stored, acknowledged or lost.
func TestCodec_CannotEncode(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, keyErr := range map[string]error{
		"Unavailable": handler.Unavailable(errors.New("key service unavailable")),
		"Permanent":   handler.Permanent(errors.New("the key is disabled")),
		"PgError":     &pgconn.PgError{Code: "22001", Message: "keys in a database"}, // permanent if the message had caused it
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			ring := codectest.New("k1")
			s := &shop{writer: outbox.NewWriter(b.Schema).WithCodec(ring), seen: map[string]int{}}
			in := b.Inbox(t, s.handle, inbox.Config{Codec: ring, DeadLetterRoute: route, Retry: inbox.Retry{Attempts: 8, Delay: time.Hour, MaxDelay: time.Hour}, QuickAttempts: 2})
			_, err := in.Process(t.Context(), &handler.Message{ID: "warm-up"})
			require.NoError(t, err)
			ring.Fail(keyErr)

			for what, f := range map[string]func() error{
				"Store":    func() error { _, err := in.Store(t.Context(), secret("1", "")); return err },
				"StoreAll": func() error { _, err := in.StoreAll(t.Context(), []*handler.Message{secret("1", "")}); return err },
				"Late":     func() error { _, err := in.Process(t.Context(), secret("late", "")); return err },
				"Dead":     func() error { _, err := in.Process(t.Context(), secret("dead", "")); return err },
				"BadID":    func() error { _, err := in.Store(t.Context(), secret("", "")); return err },
			} {
				err := f()
				require.ErrorIs(t, err, inbox.ErrOutage, what)
				require.ErrorIs(t, err, handler.ErrCodec, what)
				require.ErrorIs(t, err, keyErr, what)
				require.NotContains(t, err.Error(), card)
				require.NotContains(t, err.Error(), "database unavailable", "the database is available")
			}
			require.Error(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
				_, err := in.StoreTx(t.Context(), tx, secret("1", ""))
				require.ErrorIs(t, err, handler.ErrCodec)
				return err
			}))
			src := newScripted()
			r := start(t, in, src)
			for _, id := range []string{"dead", "late", ""} {
				require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(secret(id, ""), nil)))
			}
			asked := ring.Asked()
			require.Eventually(t, func() bool { return ring.Asked() >= asked+20 }, deadline, tick, "encoding is retried")
			for _, id := range []string{"dead", "late", ""} {
				require.Empty(t, src.Answer(id))
			}
			require.Empty(t, b.Letters(t))
			require.Zero(t, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text <> 'warm-up'`))
			require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, card))

			ring.Fail(nil)
			for _, id := range []string{"dead", "late", ""} {
				require.Eventually(t, func() bool { return src.Answer(id) == "settled" }, deadline, tick)
			}
			require.Len(t, b.Letters(t), 2)
			require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, card))
			s.fixed.Store(true)
			_, err = inboxstore.New(b.Schema).RunNow(t.Context(), b.Pool, "shipping", "late")
			require.NoError(t, err)
			require.Eventually(t, func() bool { return s.count() == 1 }, deadline, tick)
			r.Stop()
			require.NoError(t, r.Wait(t))
		})
	}
}

// Replay leaves a dead letter unchanged if it cannot decode the payload. An
// operator without the key can request a replay, which a process with the key
// runs.
func TestReplay_KeyMissing(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ring := codectest.New("k1")
	s := &shop{writer: outbox.NewWriter(b.Schema).WithCodec(ring), seen: map[string]int{}}
	_, err := b.Inbox(t, s.handle, inbox.Config{Codec: ring}).Process(t.Context(), secret("dead", ""))
	require.NoError(t, err)
	id := b.Letters(t)[0].ID
	s.fixed.Store(true)

	for name, codec := range map[string]handler.Codec{"NoCodec": nil, "OtherKey": codectest.New("k2")} {
		_, err := b.Inbox(t, s.handle, inbox.Config{Codec: codec}).Replay(t.Context(), id)
		require.ErrorIs(t, err, handler.ErrCodec, name)
		require.NotErrorIs(t, err, inbox.ErrOutage, name)
		require.ErrorContains(t, err, `"k1"`, name)
		require.Equal(t, dlq.Open, b.Letters(t)[0].State)
		require.Zero(t, b.InboxRows(t))
	}

	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, id, "ann"))
	stop := works(t, b.Inbox(t, s.handle, inbox.Config{}))
	testkit.AwaitWithin(t, "a recorded error about the missing key", deadline, func() bool {
		return b.Count(t, `SELECT count(*) FROM inbox_messages WHERE errors[1] LIKE '%encoded under key id "k1": set Config.Codec%'`) == 1
	})
	stop()
	require.Zero(t, s.count())
	require.Equal(t, 1, b.Count(t, `SELECT attempts FROM inbox_messages`), "a job counts the replay as failing")
	b.Exec(t, `UPDATE inbox_messages SET ready_at = now()`)
	works(t, b.Inbox(t, s.handle, inbox.Config{Codec: ring}))
	testkit.AwaitWithin(t, "the replay and an empty inbox", deadline, func() bool { return s.count() == 1 && b.InboxRows(t) == 0 })
	require.Equal(t, dlq.Resolved, b.Letters(t)[0].State)
}

// oneWay is a codec whose Decode does not return the original data.
type oneWay struct{ *codectest.Keyring }

func (oneWay) Decode(context.Context, []byte, string) ([]byte, error) { return []byte("x"), nil }

// The start check detects a codec that corrupts payloads.
func TestStart_Codec(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{Codec: oneWay{codectest.New("k1")}})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, handler.ErrCodec)
	require.ErrorContains(t, err, "changed the payload")

	ring := codectest.New("k1")
	ring.Fail(errors.New("no permission to encrypt"))
	in = b.Inbox(t, effect, inbox.Config{Codec: ring})
	_, err = in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, handler.ErrCodec)
	ring.Fail(nil)
	_, err = in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
}

// keysInDatabase is a codec that reads its key through the consumer's pool.
type keysInDatabase struct {
	*codectest.Keyring
	pool *pgxpool.Pool
}

func (k keysInDatabase) Encode(ctx context.Context, payload []byte) ([]byte, string, error) {
	if err := k.pool.Ping(ctx); err != nil {
		return nil, "", err
	}
	return k.Keyring.Encode(ctx, payload)
}

// The start checks hold no connection while they try the codec. Consumers that share a pool
// could otherwise take all connections, and each would wait for one more.
func TestStart_CodecUsesThePool(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := b.NewPool(t, 1)
	in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{Codec: keysInDatabase{codectest.New("k1"), pool}})

	requireOutcome(t, in, message("evt_1"), handler.Processed)
}
