package outbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

const card = "4111111111111111"

// secret returns an event whose payload must not be stored in plain text.
func secret(id string, version int64) outbox.Event {
	e := order(id, version)
	e.Payload = []byte(`{"card": "` + card + `"}`)
	return e
}

func TestWriter_WithCodec(t *testing.T) {
	t.Parallel()

	keyIDHeader := func(tag byte) handler.Header {
		return handler.Header{Name: handler.HeaderKeyID, Value: []byte("k9"), Tag: tag}
	}
	events := []outbox.Event{secret("1", 1), secret("2", 1), secret("3", 1), secret("4", 1), secret("5", 1)}
	events[1].Headers = handler.Headers{{Name: "a", Value: []byte("1"), Tag: 'S'}, {Name: "b"}}
	events[2].Headers = handler.Headers{{Name: "a"}, keyIDHeader(0)}
	events[3].Payload = []byte{}
	events[4].Payload, events[4].Headers = nil, handler.Headers{keyIDHeader(0)}
	for i := range events {
		events[i].ID = outbox.NewID()
	}
	for _, way := range []string{"One", "Many", "SQL"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			ring := codectest.New("k1")
			b.writer = b.writer.WithCodec(ring)
			switch way {
			case "One":
				for _, e := range events {
					b.write(t, e)
				}
			case "Many":
				b.write(t, events...)
			case "SQL":
				db := stdlib.OpenDBFromPool(b.Pool)
				defer func() { require.NoError(t, db.Close()) }()
				tx, err := db.BeginTx(t.Context(), nil)
				require.NoError(t, err)
				require.NoError(t, b.writer.WriteSQL(t.Context(), tx, events...))
				require.NoError(t, tx.Commit())
			}

			require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, card))
			plain := outboxstore.New(b.Schema)
			for _, e := range events {
				r, err := plain.WithCodec(ring).Load(t.Context(), b.Pool, e.ID)
				require.NoError(t, err)
				require.Equal(t, e, r.Event)
				require.False(t, r.Encoded)

				r, err = plain.Load(t.Context(), b.Pool, e.ID)
				require.NoError(t, err)
				require.Equal(t, e.Headers, r.Headers, "the key id header is removed")
				require.Equal(t, e.Payload != nil, r.Encoded)
				if r.Encoded {
					require.Equal(t, "k1", r.KeyID)
					require.NotEqual(t, e.Payload, r.Payload)
				}
			}
			ring.Remove("k1")
			_, err := plain.WithCodec(ring).Load(t.Context(), b.Pool, events[0].ID)
			require.ErrorIs(t, err, handler.ErrCodec)

			// A user header with the reserved tag does not mark a payload as
			// encoded.
			for _, w := range []outbox.Writer{outbox.NewWriter(b.Schema), outbox.NewWriter(b.Schema).WithCodec(codectest.New("k2"))} {
				b.writer = w
				e := order("6", 1)
				e.ID, e.Headers = outbox.NewID(), handler.Headers{keyIDHeader('*')}
				b.write(t, e)
				r, err := plain.WithCodec(codectest.New("k2")).Load(t.Context(), b.Pool, e.ID)
				require.NoError(t, err)
				require.Equal(t, handler.Headers{keyIDHeader(0)}, r.Headers)
				require.Equal(t, e.Payload, r.Payload)
			}
		})
	}
}

// If encoding fails, nothing is written and the transaction stays usable.
func TestWriter_WithCodec_Unavailable(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ring := codectest.New("k1")
	gone := errors.New("key service unavailable")
	ring.Fail(gone)
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		err := b.writer.WithCodec(ring).Write(t.Context(), tx, secret("1", 1), secret("2", 1))
		require.ErrorIs(t, err, handler.ErrCodec)
		require.ErrorIs(t, err, gone)
		require.NotContains(t, err.Error(), card)
		return b.writer.WithCodec(ring).Write(t.Context(), tx, outbox.Event{AggregateType: "order", AggregateID: "3", Type: "Gone"})
	}))
	require.Equal(t, 1, query[int](t, b, `SELECT count(*)::int FROM semel.outbox`))
	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, card))
}

// Events with an old key, a new key or no key are published decoded and in
// order.
func TestRelay_Codec(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			ring := codectest.New("k1")
			const aggregates = 20
			write := func(version int64) {
				for a := range aggregates {
					b.write(t, secret(fmt.Sprint(a), version))
				}
			}
			write(1)
			b.writer = b.writer.WithCodec(ring)
			write(2)
			ring.Add("k2")
			write(3)
			p, cfg := &recorder{ordered: ordered}, quick()
			cfg.Codec = ring
			cfg.Validate = func(m *handler.Message) error {
				if !strings.Contains(string(m.Payload), card) {
					return handler.Permanent(errors.New("payload is not decoded"))
				}
				return nil
			}
			b.relay(t, p, cfg)

			b.awaitPublished(t, 3*aggregates)
			requireOrder(t, p.messages(), 3*aggregates)
			for _, m := range p.messages() {
				require.Equal(t, secret(string(m.Key), m.Version).Payload, m.Payload)
				_, found := m.Headers.First(handler.HeaderKeyID)
				require.False(t, found)
			}
		})
	}
}

// failingKeyring returns err for one key.
type failingKeyring struct {
	*codectest.Keyring
	id  string
	err atomic.Pointer[error]
}

func (p *failingKeyring) set(err error) {
	if err == nil {
		p.err.Store(nil)
		return
	}
	p.err.Store(&err)
}

func (p *failingKeyring) Decode(ctx context.Context, stored []byte, keyID string) ([]byte, error) {
	if err := p.err.Load(); err != nil && keyID == p.id {
		return nil, *err
	}
	return p.Keyring.Decode(ctx, stored, keyID)
}

// An event with a missing key blocks only its aggregate and records the error.
// It is published when the key returns.
func TestRelay_KeyMissing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordered := range []bool{true, false} {
		t.Run(fmt.Sprintf("ordered=%t", ordered), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			ring := codectest.New("k1")
			b.writer = b.writer.WithCodec(ring)
			b.write(t, secret("bad", 1))
			ring.Add("k2")
			b.write(t, secret("bad", 2), secret("good", 1), secret("good", 2))
			ring.Remove("k1")
			p, cfg := &recorder{ordered: ordered}, quick()
			cfg.Codec = ring
			b.relay(t, p, cfg)

			b.awaitStates(t, "good", "published published")
			testkit.Await(t, "three attempts of the bad event", func() bool {
				return query[int](t, b, `SELECT attempts FROM semel.outbox WHERE aggregateid = 'bad' AND version = 1`) >= 3
			})
			require.Equal(t, `decode payload stored under key id "k1": payload codec error: unknown key "k1"`,
				query[string](t, b, `SELECT last_error FROM semel.outbox WHERE aggregateid = 'bad' AND version = 1`))
			require.Len(t, p.messages(), 2)

			ring.Add("k1")
			b.awaitStates(t, "bad", "published published")
			requireOrder(t, p.messages(), 4)
		})
	}
}

// A relay without the codec never publishes encoded payloads. They wait for a
// relay that has it.
func TestRelay_NoCodec(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.write(t, order("plain", 1))
	ring := codectest.New("k1")
	b.writer = b.writer.WithCodec(ring)
	b.write(t, secret("1", 1), secret("1", 2), secret("2", 1))
	p := &recorder{ordered: true}
	wrong := b.relay(t, p, quick())

	b.awaitStates(t, "plain", "published")
	testkit.Await(t, "two errors about the missing codec", func() bool {
		return query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE last_error LIKE '%under key id "k1"%no codec is configured%'`) == 2
	})
	require.Len(t, p.messages(), 1)
	wrong.stop()

	cfg := quick()
	cfg.Codec = ring
	b.relay(t, p, cfg)
	b.awaitPublished(t, 4)
	requireOrder(t, p.messages(), 4)
}

// padded is a codec that adds a megabyte to each payload.
type padded struct{}

func (padded) Encode(_ context.Context, payload []byte) ([]byte, string, error) {
	return append(make([]byte, 1<<20), payload...), "", nil
}

func (padded) Decode(_ context.Context, stored []byte, _ string) ([]byte, error) {
	return stored[1<<20:], nil
}

// Memory accounting must add and subtract the same size, even if decoding
// changes it. Otherwise the relay eventually stalls.
func TestRelay_CodecCounted(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	b.writer = b.writer.WithCodec(padded{})
	const n = 70 // exceeds the relay's limit of 64 MB
	var events []outbox.Event
	for v := range int64(n) {
		events = append(events, secret("1", v+1))
	}
	for some := range slices.Chunk(events, 10) {
		b.write(t, some...)
	}
	p, cfg := &recorder{ordered: true}, quick()
	cfg.Codec = padded{}
	b.relay(t, p, cfg)

	b.awaitPublished(t, n)
	requireOrder(t, p.messages(), n)
}

// A damaged payload is quarantined immediately.
func TestRelay_Damaged(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ring := codectest.New("k1")
	b.writer = b.writer.WithCodec(ring)
	b.write(t, secret("bad", 1), secret("bad", 2), secret("good", 1))
	b.exec(t, `UPDATE semel.outbox SET payload = payload || '\x00' WHERE aggregateid = 'bad' AND version = 1`)
	reported := make(chan outbox.Quarantined, 10)
	p, cfg := &recorder{ordered: true}, quick()
	cfg.Codec = ring
	cfg.OnQuarantine = func(_ context.Context, q outbox.Quarantined) { reported <- q }
	b.relay(t, p, cfg)

	b.awaitStates(t, "bad", "quarantined pending")
	b.awaitStates(t, "good", "published")
	q := <-reported
	require.ErrorIs(t, q.Err, handler.ErrCodec)
	require.Equal(t, 1, q.Attempts)
	require.NotContains(t, string(q.Message.Payload), card)
}

// No attempt is spent while a key is unavailable. Other types continue. So do
// aggregates with other keys, unless too many in a row need this key.
func TestRelay_KeysUnavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, ordered := range []bool{true, false} {
		for _, n := range services.Sample([]int{3, 250}, 1) { // below and above maxFailures
			t.Run(fmt.Sprintf("ordered=%t/%d", ordered, n), func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				ring := &failingKeyring{Keyring: codectest.New("k1"), id: "k1"}
				ring.set(handler.Unavailable(errors.New("key service unavailable")))
				plain := b.writer
				b.writer = plain.WithCodec(ring)
				for version := range int64(2) {
					for a := range n {
						b.write(t, secret(fmt.Sprint(a), version+1))
					}
				}
				var log testkit.Log
				p, cfg := &recorder{ordered: ordered}, quick()
				cfg.Codec, cfg.Logger = ring, log.Logger(slog.LevelInfo)
				relay := b.relay(t, p, cfg)
				ring.Add("k2")
				for version := range int64(5) {
					if n < 100 {
						b.write(t, secret("other key", version+1))
					}
					b.writer = plain
					b.write(t, outbox.Event{AggregateType: "invoice", AggregateID: "1", Type: "Sent", Version: version + 1})
					b.writer = plain.WithCodec(ring)
				}

				if n < 100 {
					b.awaitStates(t, "other key", "published published published published published")
				}
				require.Eventually(t, func() bool { return relay.Stats().Kinds["invoice"].Sent == 5 }, deadline, tick)
				require.Eventually(t, func() bool { return log.Has("encryption key unavailable") }, deadline, tick)
				require.Zero(t, query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE attempts > 0 OR next_attempt_at IS NOT NULL`))
				require.NotContains(t, log.String(), "circuit breaker open", "the broker did not fail")

				ring.set(nil)
				testkit.AwaitCount(t, "sent events", int64(2*n), func() int64 { return min(relay.Stats().Kinds["order"].Sent, int64(2*n)) })
				testkit.Await(t, "the publication of all events", func() bool {
					return query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE published_at IS NULL`) == 0
				})
				requireOrder(t, p.messages(), len(p.messages()))
				require.Zero(t, query[int](t, b, `SELECT count(*)::int FROM semel.outbox WHERE attempts > 0`))
			})
		}
	}
}
