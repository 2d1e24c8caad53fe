package inbox_test

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/webhook"
)

// ofCustomer returns a message whose received key is its invoice.
func ofCustomer(customer, invoice string, version int64) *handler.Message {
	return &handler.Message{
		ID: fmt.Sprint(invoice, ".", version), Key: []byte(invoice), Version: version,
		Payload: fmt.Appendf(nil, `{"customer":%q}`, customer),
	}
}

// byCustomer is a Config.Key that panics for an invalid payload.
func byCustomer(msg *handler.Message) []byte {
	var event struct{ Customer string }
	if err := json.Unmarshal(msg.Payload, &event); err != nil {
		panic("no JSON")
	}
	return []byte(event.Customer)
}

// namedByKeyAndHeaders returns a config whose ids and fingerprints reveal any change of key or headers.
func namedByKeyAndHeaders() inbox.Config {
	name := func(msg *handler.Message) string { return fmt.Sprintf("%s %#v %q", msg.ID, msg.Key, msg.Headers) }
	return inbox.Config{
		ID:          func(msg *handler.Message) (string, error) { return name(msg), nil },
		Fingerprint: func(msg *handler.Message) []byte { return []byte(name(msg)) },
	}
}

// joined returns the texts of a query as one text, in their order.
func (b *testBundle) joined(t *testing.T, sql string) (text string) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT array_to_string(ARRAY(`+sql+`), ' ')`).Scan(&text))
	return text
}

const keysInInbox = `SELECT convert_from(key, 'UTF8') FROM inbox_messages ORDER BY seq`

// A customer's first invoice is a dead letter. The second waits behind it, however it arrives.
// A message whose key cannot be found becomes a dead letter, because it would run out of order.
func TestKey_EachEntry(t *testing.T) {
	t.Parallel()

	ways := inboxkit.WaysToAccept()
	ways["Process"] = func(t *testing.T, _ *inboxkit.Bundle, in *inbox.Inbox, msg *handler.Message) handler.Outcome {
		outcome, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
		return outcome
	}
	for name, accept := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, cfg := setup(t), inbox.Config{Key: byCustomer, Ordering: inbox.Strict, MaxBatch: 10}
			requireOutcome(t, b.Inbox(t, inboxkit.FailPermanently, cfg), ofCustomer("ann", "in_1", 1), handler.Dead)
			in, msg := b.Inbox(t, effect, cfg), ofCustomer("ann", "in_2", 1)

			require.Equal(t, handler.Stored, accept(t, b.Bundle, in, msg))
			require.Equal(t, handler.Dead, accept(t, b.Bundle, in, &handler.Message{ID: "broken", Key: []byte("in_3")}))

			require.Equal(t, "ann ann in_3", b.joined(t, keysInInbox))
			stop := works(t, in) // a row of StoreTx goes behind its key only when it is taken
			testkit.Await(t, "all rows to wait", func() bool { return b.Count(t, `SELECT count(ready_at) FROM inbox_messages`) == 0 })
			stop()
			require.Zero(t, b.Effects(t, msg.ID))
			require.Equal(t, ofCustomer("ann", "in_2", 1), msg, "the caller's message is unchanged")
			letter := b.Letters(t)[1]
			require.Contains(t, letter.Errors[0], "Config.Key")
			inboxkit.RequireReplayed(t, in, letter.ID, handler.Processed)
		})
	}
}

// The function of a webhook endpoint chooses the received key, so ids may depend on its result.
func TestKey_FollowsThatOfAWebhook(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{
		Key: func(msg *handler.Message) []byte { return fmt.Appendf(nil, "owner-of-%s", msg.Key) },
		ID:  func(msg *handler.Message) (string, error) { return string(msg.Key), nil },
	})

	inboxkit.Receive(t, in, webhook.Stripe("whsec_0123456789abcdef0123456789abcdef"), webhook.Config{Key: func(*handler.Message) []byte { return []byte("in_1") }})

	require.Equal(t, "owner-of-in_1", b.joined(t, keysInInbox))
	require.Equal(t, "in_1", b.joined(t, `SELECT message_text FROM processed_messages`))
}

// An open breaker holds a customer's first invoice. The next ones need no call, but wait in the
// inbox too, also the one that its broker is about to drop.
func TestKey_BacklogOfHeldMessages(t *testing.T) {
	t.Parallel()

	b, provider, source := setup(t), inboxkit.NewProvider(breaker.Config{OpenFor: time.Hour, OpenMax: time.Hour}), newScripted()
	provider.GoesDown()
	run := start(t, b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "in_1.1" {
			return provider.Handle(ctx, tx, msg)
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Key: byCustomer, Held: inbox.HeldInInbox}), source)

	for i, customer := range []string{"ann", "ann", "bob", "ann"} {
		d := source.Delivery(ofCustomer(customer, fmt.Sprint("in_", i+1), 1), nil)
		d.NearLimit = i == 3
		require.NoError(t, run.Sink.Deliver(t.Context(), d))
		testkit.Await(t, "the answer", func() bool { return source.Answer(d.Message.ID) == "settled" })
	}

	require.Equal(t, "ann ann ann", b.joined(t, keysInInbox))
	require.Equal(t, "in_3.1", b.joined(t, `SELECT message_id FROM effects`))
}

// One history runs without Key and with it. Messages are stored encrypted, make a call, die, and
// are replayed or edited. Both runs must leave the same records, calls, versions and routed events.
func TestKey_ChangesNothingThatIsStored(t *testing.T) {
	t.Parallel()

	history := func(key func(*handler.Message) []byte) (stored []string, keysOfLetters string) {
		b, h, cfg := setup(t), &inboxkit.Refusing{}, namedByKeyAndHeaders()
		ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
		require.NoError(t, err)
		cfg.Key, cfg.Codec, cfg.DeadLetterRoute, cfg.Workers = key, codectest.New("k1"), route, 1
		cfg.Prepare = func(ctx context.Context, msg *handler.Message) error {
			_, err := ledger.Do(ctx, msg, "charge", func(context.Context, string) ([]byte, error) { return nil, nil }, calls.Options{KeyTTL: time.Hour})
			return err
		}
		in := b.Inbox(t, dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Optional: true})(h.Handle), cfg)
		keyless := ofCustomer("ann", "none", 1)
		keyless.Key = nil
		msgs := []*handler.Message{ofCustomer("ann", "in_1", 9), ofCustomer("ann", "in_2", 5), keyless, ofCustomer("", "in_3", 1)}
		work := func() {
			defer works(t, in)()
			testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 })
		}
		_, err = in.StoreAll(t.Context(), msgs)
		require.NoError(t, err)
		work()

		h.Fixed.Store(true)
		for _, letter := range b.Letters(t) {
			if letter.Message.ID == "in_2.5" {
				require.NoError(t, dlqjobs.New(b.Schema).WithCodec(cfg.Codec).Edit(t.Context(), b.Pool, letter.ID, []byte(`{"customer":"bob"}`), "operator"))
				work()
			} else {
				inboxkit.RequireReplayed(t, in, letter.ID, handler.Processed)
			}
		}
		requireOutcome(t, in, ofCustomer("ann", "in_4", 2), handler.Processed)
		requireOutcome(t, in, ofCustomer("ann", "in_2", 4), handler.Superseded)
		require.Equal(t, slices.Repeat([]handler.Outcome{handler.Duplicate}, len(msgs)), processAll(t, in, msgs...))

		for _, query := range []string{
			`(message_id, fingerprint, outcome)::text FROM processed_messages`, `idempotency_key FROM calls`,
			`(key_id, key, version)::text FROM key_versions`, `(aggregateid, header_names)::text FROM outbox`, `message_id FROM effects`,
		} {
			stored = append(stored, b.joined(t, `SELECT `+query+` ORDER BY 1`))
		}
		return stored, b.joined(t, `SELECT convert_from(key, 'UTF8') FROM dead_letters ORDER BY 1`)
	}

	want, _ := history(nil)
	got, keys := history(byCustomer)

	require.NotContains(t, want, "")
	require.Equal(t, want, got)
	require.Equal(t, "ann ann ann in_3", keys)
}

// Messages were stored before Key was set. Their rows wait under the old key, so they must run under it.
func TestKey_StoredMessagesKeepTheirs(t *testing.T) {
	t.Parallel()

	b := setup(t)
	before := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{Ordering: inbox.Strict})
	require.Equal(t, []handler.Outcome{handler.Dead, handler.Stored}, processAll(t, before, ofCustomer("ann", "in_1", 1), ofCustomer("ann", "in_1", 2)))
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return effect(ctx, tx, message(string(msg.Key)))
	}, inbox.Config{Ordering: inbox.Strict, Key: byCustomer})

	inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed)
	works(t, in)

	testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, 2, b.Effects(t, "in_1"))
}

// A producer sends the reserved headers. They must not move its version to another entity.
func TestKey_ProducerSendsTheReservedHeaders(t *testing.T) {
	t.Parallel()

	b, h := setup(t), &inboxkit.Refusing{}
	in := b.Inbox(t, dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(h.Handle), inbox.Config{Key: byCustomer})
	for _, msg := range []*handler.Message{ofCustomer("", "in_1", 1), ofCustomer("ann", "in_2", 1)} {
		msg.Headers = handler.Headers{{Name: "semel-received-key", Value: []byte("other"), Tag: 'S'}, {Name: "semel-derived-key", Value: msg.Key}}
		requireOutcome(t, in, msg, handler.Dead)
	}

	h.Fixed.Store(true)
	for _, letter := range b.Letters(t) {
		require.Contains(t, letter.Message.Headers.All("semel-received-key"), []byte("other"))
		inboxkit.RequireReplayed(t, in, letter.ID, handler.Processed)
	}

	require.Equal(t, "in_1 in_2", b.joined(t, `SELECT convert_from(key, 'UTF8') FROM key_versions ORDER BY 1`))
}

// A handler passes its message to other consumers, and copies its headers to an event.
// Their guards keep the received key, unless the handler has chosen another.
func TestKey_ForwardedMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var forwarded handler.Message
	requireOutcome(t, b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		forwarded = *msg
		return outbox.NewWriter(b.Schema).Write(ctx, tx, outbox.Event{AggregateType: "customer", AggregateID: "ann", Type: "billed", Headers: msg.Headers})
	}, inbox.Config{Key: byCustomer}), ofCustomer("ann", "in_1", 1), handler.Processed)
	require.Equal(t, "ann", string(forwarded.Key))
	forwarded.Headers = slices.Insert(forwarded.Headers, 0, handler.Header{Name: "via"})
	forward := func(consumer string, cfg inbox.Config) {
		guarded := dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(effect)
		requireOutcome(t, b.InboxOn(t, b.Pool, consumer, guarded, cfg), &forwarded, handler.Processed)
	}

	forward("plain", inbox.Config{})
	forward("by-region", inbox.Config{Key: func(*handler.Message) []byte { return []byte("north") }})
	forwarded.Key = []byte("parcel_1")
	forward("parcels", inbox.Config{})

	require.Equal(t, "in_1 in_1 parcel_1", b.joined(t, `SELECT convert_from(key, 'UTF8') FROM key_versions ORDER BY 1`))
	require.Zero(t, b.Count(t, `SELECT count(header_names) FROM outbox`))
}

// Two messages without ids differ only in their received keys. The second is no copy of the first.
func TestKey_RedeliveriesWithoutID(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{Key: byCustomer})
	for _, invoice := range []string{"in_1", "in_2", "in_2"} {
		msg := ofCustomer("ann", invoice, 1)
		msg.ID, msg.Origin.Redelivered = "", true
		processAll(t, in, msg)
	}

	require.Equal(t, "1 2", b.joined(t, `SELECT count FROM dead_letters ORDER BY id`))
}

// The database refuses a header, so the dead letter loses the producer's. Its replay still needs the received key.
func TestKey_LetterRefusedInPart(t *testing.T) {
	t.Parallel()

	b, h := setup(t), &inboxkit.Refusing{}
	b.Exec(t, `ALTER TABLE dead_letters ADD CHECK (1 / ('odd' <> ALL (header_names))::int = 1)`)
	in := b.Inbox(t, dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(h.Handle), inbox.Config{Key: byCustomer})
	msg := ofCustomer("ann", "in_1", 1)
	msg.Headers = handler.Headers{{Name: "odd"}}
	requireOutcome(t, in, msg, handler.Dead)

	h.Fixed.Store(true)
	inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed)

	require.Equal(t, "in_1", b.joined(t, `SELECT convert_from(key, 'UTF8') FROM key_versions`))
}
