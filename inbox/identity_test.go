package inbox_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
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

// badIDs returns unusable ids by test name.
func badIDs() map[string]string {
	return map[string]string{
		"Empty":        "",
		"WhiteSpace":   " \t\n ",
		"TooLong":      strings.Repeat("x", 300),
		"TenKilobytes": strings.Repeat("x", 10_000),
		"NUL":          "evt\x001",
		"NotUTF8":      "evt\xff1",
	}
}

// Messages without a usable id were handled without deduplication, or
// redelivered forever (DBOS py#759; watermill#184).
func TestIDs_Unusable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, id := range badIDs() {
		t.Run(name+"DeadLetter", func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, inbox.Config{})
			msg := message(id)
			msg.Origin = handler.Origin{Transport: "rabbitmq", Topic: "payments"}

			outcome, err := in.Process(t.Context(), msg)
			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)

			outcome, err = in.Process(t.Context(), asRedelivery(msg))
			require.NoError(t, err)
			require.Equal(t, handler.Duplicate, outcome)

			letters := b.Letters(t)
			require.Len(t, letters, 1)
			require.Equal(t, dlq.BadID, letters[0].Reason)
			require.EqualValues(t, 2, letters[0].Count, "a further copy raises the count")
			require.Equal(t, id, letters[0].Message.ID, "byte for byte")
			require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))

			other := message(id)
			other.Payload = []byte("another one")
			other.Origin = msg.Origin
			outcome, err = in.Process(t.Context(), other)
			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			require.Len(t, b.Letters(t), 2, "different messages get separate dead letters")
		})

		t.Run(name+"Position", func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				_, err := tx.Exec(ctx, `INSERT INTO effects (message_id) VALUES ($1)`, msg.Origin.Position)
				return err
			}, inbox.Config{BadID: inbox.BadIDPosition})
			for _, position := range []string{"topic/0/1", "topic/0/1", "topic/0/2"} {
				msg := message(id)
				msg.Origin = handler.Origin{Transport: "kafka", Topic: "payments", Position: position}
				_, err := in.Process(t.Context(), msg)
				require.NoError(t, err)
			}
			require.Equal(t, 1, b.Effects(t, "topic/0/1"), "a redelivery is a duplicate")
			require.Equal(t, 1, b.Effects(t, "topic/0/2"), "a resend is not a duplicate")

			msg := message(id) // no position to deduplicate by
			outcome, err := in.Process(t.Context(), msg)
			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
		})

		t.Run(name+"NaturalKey", func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, inbox.Config{ID: func(msg *handler.Message) (string, error) {
				var body struct{ Order string }
				if err := json.Unmarshal(msg.Payload, &body); err != nil {
					return "", err
				}
				return body.Order, nil
			}})
			for _, payload := range []string{`{"order":"A-1"}`, `{"order":"A-1"}`, `{"order":"A-2"}`} {
				msg := &handler.Message{ID: "same", Payload: []byte(payload)}
				_, err := in.Process(t.Context(), msg)
				require.NoError(t, err)
			}
			require.Equal(t, 2, b.Effects(t, "same"))

			outcome, err := in.Process(t.Context(), &handler.Message{ID: id, Payload: []byte(`{"order":`)})
			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
		})
	}
}

func asRedelivery(msg *handler.Message) *handler.Message {
	again := *msg
	again.Origin.Redelivered = true
	return &again
}

// Two messages without an id had the same body, and the second was acknowledged as a copy.
// Each gets its own dead letter, unless it is a redelivery and an open letter has its content.
func TestIDs_SameBodyWithoutID(t *testing.T) {
	t.Parallel()

	seat := func(messageType, key string) *handler.Message {
		return &handler.Message{Type: messageType, Key: []byte(key), Payload: []byte(`{"seat":7}`), Origin: handler.Origin{Transport: "rabbitmq", Topic: "seats"}}
	}
	booked, released := seat("seat.booked", "k"), seat("seat.released", "k")
	for name, accept := range inboxkit.WaysToAccept() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, inbox.Config{MaxBatch: 10})
			send := func(msg *handler.Message, want handler.Outcome, why string) {
				require.Equal(t, want, accept(t, b.Bundle, in, msg), why)
			}

			send(booked, handler.Dead, "the first")
			send(asRedelivery(released), handler.Dead, "another type")
			send(asRedelivery(released), handler.Duplicate, "its redelivery")
			send(booked, handler.Dead, "not a redelivery")
			send(asRedelivery(seat("seat.booked", "other")), handler.Dead, "another key")

			letters := b.Letters(t)
			require.Len(t, letters, 4)
			require.EqualValues(t, dedup.HashID([]byte("surrogate"), []byte("rabbitmq"), []byte("seats"), nil, booked.Payload), letters[0].MessageID, "the released form")
			require.EqualValues(t, 2, letters[1].Count)
			for _, l := range letters[:3] {
				inboxkit.RequireReplayed(t, in, l.ID, handler.Processed)
			}
			require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, letters[3].ID, "ann"))
			require.Equal(t, 3, b.Effects(t, ""))

			send(asRedelivery(booked), handler.Dead, "after a replay")
			send(asRedelivery(seat("seat.booked", "other")), handler.Dead, "after a discard")
			b.Exec(t, `INSERT INTO dead_letter_edits (dead_letter_id) VALUES ($1)`, b.Letters(t)[4].ID)
			send(asRedelivery(booked), handler.Dead, "after an edit")
			require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM dead_letters WHERE state = 'open'`))
		})
	}
}

// A restart marked two prefetched messages without an id as redelivered. They differed
// only in routing key or correlation id, and the second was acknowledged as a copy.
func TestIDs_SameBodyWithoutIDOrType(t *testing.T) {
	t.Parallel()

	seat := func(routingKey, correlationID string) *handler.Message {
		origin := handler.Origin{Transport: "rabbitmq", Topic: "seats", RoutingKey: routingKey, Redelivered: true}
		return &handler.Message{CorrelationID: correlationID, Payload: []byte(`{"seat":7}`), Origin: origin}
	}
	msgs := []*handler.Message{seat("seat.booked", ""), seat("seat.released", ""), seat("seat.booked", "trip-2")}
	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})

	for _, want := range []handler.Outcome{handler.Dead, handler.Duplicate} {
		for _, msg := range msgs {
			requireOutcome(t, in, msg, want)
		}
	}
	requireOutcome(t, in, seat("seat.\x00", ""), handler.Dead)
}

// A truncated log used an offset again, for another record with an unusable id.
// That record was counted as a copy of the first.
func TestIDs_UnusableAtAReusedPosition(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{BadID: inbox.BadIDRequire})
	other := plainRecord("t/0/1")
	other.Payload = []byte(`{"order":2}`)

	requireOutcome(t, in, plainRecord("t/0/1"), handler.Dead)
	requireOutcome(t, in, plainRecord("t/0/1"), handler.Duplicate)
	requireOutcome(t, in, other, handler.Mismatch)

	require.Len(t, b.Letters(t), 2)
}

// However Config.ID fails, the message becomes a dead letter.
func TestIDs_UsersFunctionFails(t *testing.T) {
	t.Parallel()

	tests := map[string]func(*handler.Message) (string, error){
		"Error":    func(*handler.Message) (string, error) { return "x", errors.New("no order in it") },
		"Panic":    func(*handler.Message) (string, error) { panic("boom") },
		"Unusable": func(*handler.Message) (string, error) { return " ", nil },
	}
	for name, f := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			outcome, err := b.Inbox(t, effect, inbox.Config{ID: f}).Process(t.Context(), message("evt_1"))

			require.NoError(t, err)
			require.Equal(t, handler.Dead, outcome)
			letters := b.Letters(t)
			require.Len(t, letters, 1)
			require.Equal(t, dlq.BadID, letters[0].Reason)
		})
	}
}

// A custom source may use binary positions. The database rejected both the
// claim and the dead letter of such a message.
func TestIDs_BinaryPosition(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{BadID: inbox.BadIDPosition})
	msg := message("")
	msg.Origin = handler.Origin{Transport: "tape", Position: "a\x00\xff" + strings.Repeat("x", 10_000)}

	for _, want := range []handler.Outcome{handler.Processed, handler.Duplicate} {
		outcome, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, want, outcome)
	}
	require.Equal(t, 1, b.Effects(t, ""))
}

// The engine took the nil UUID for "no id". A failing message with that id repeated for
// ever, and a new message with it as its alias was dropped as a duplicate.
func TestProcess_NilUUID(t *testing.T) {
	t.Parallel()

	const nilUUID = "00000000-0000-0000-0000-000000000000"
	b := setup(t)

	requireOutcome(t, b.Inbox(t, thenRuns(`SELECT 1/0`), inbox.Config{}), message(nilUUID), handler.Dead)
	requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), &handler.Message{ID: "new", AliasID: nilUUID}, handler.Processed)
}

// The application's role may neither delete records nor read calls.
// A message with two ids and the owner of its second id are both handled.
func TestAlias_NeedsNoOptionalRights(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool := b.AsApplication(t)
	role := pool.Config().ConnConfig.User
	b.Exec(t, `REVOKE DELETE ON processed_messages FROM `+role+`; REVOKE ALL ON calls FROM `+role)
	in, err := inbox.New(pool, "billing", func(context.Context, pgx.Tx, *handler.Message) error { return nil },
		inbox.Config{Schema: b.Schema, Prepare: func(context.Context, *handler.Message) error { return nil }})
	require.NoError(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()

	for _, msg := range []*handler.Message{{ID: "a1", AliasID: "a0", Type: "x"}, {ID: "a0", Type: "y"}} {
		outcome, err := in.Process(ctx, msg)
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	}
}

// plainRecord returns a Kafka record without headers.
func plainRecord(position string) *handler.Message {
	return &handler.Message{Payload: []byte(`{"order":1}`), Origin: handler.Origin{Transport: "kafka", Topic: "payments", Position: position}}
}

func requireProcessedAs(t *testing.T, in *inbox.Inbox, msg *handler.Message, want handler.Outcome) {
	t.Helper()
	outcome, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, want, outcome)
}

// Records without an id all became dead letters. Each is handled once
// under its position, and the consumer warns once.
func TestMissingID_HandledByPosition(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var logged bytes.Buffer
	in := b.Inbox(t, effect, inbox.Config{Logger: slog.New(slog.NewTextHandler(&logged, nil))})

	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Processed)
	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Duplicate)
	requireProcessedAs(t, in, plainRecord("t/0/2"), handler.Processed)
	require.Equal(t, 2, b.Effects(t, ""))
	require.Equal(t, 1, strings.Count(logged.String(), "mirrored"))

	reused := plainRecord("t/0/2") // a truncated log uses its offsets again
	reused.Payload = []byte(`{"order":2}`)
	requireProcessedAs(t, in, reused, handler.Mismatch)
}

// During a deploy, one process dead-letters records without an id and
// another handles them. Both claim the same id, so a replay adds no second effect.
func TestMissingID_BesideDeadLetters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	strict := b.Inbox(t, effect, inbox.Config{BadID: inbox.BadIDRequire})
	in := b.Inbox(t, effect, inbox.Config{})

	requireProcessedAs(t, strict, plainRecord("t/0/1"), handler.Dead)
	letter := b.Letters(t)[0]
	require.EqualValues(t, dedup.HashID([]byte("surrogate"), []byte("kafka"), []byte("t/0/1")), letter.MessageID, "the released form")
	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Duplicate)
	require.Zero(t, b.Effects(t, ""))
	_, err := in.Replay(t.Context(), letter.ID)
	require.NoError(t, err)
	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Duplicate)
	require.Equal(t, 1, b.Effects(t, ""))

	requireProcessedAs(t, in, plainRecord("t/0/2"), handler.Processed)
	requireProcessedAs(t, strict, plainRecord("t/0/2"), handler.Duplicate)
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM dead_letters`))
}

func TestMissingID_Stored(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	for _, position := range []string{"t/0/1", "t/0/1", "t/0/2"} {
		_, err := in.Store(t.Context(), plainRecord(position))
		require.NoError(t, err)
	}
	ended := make(chan error, 1)
	go func() { ended <- in.Work(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })

	testkit.Await(t, "an empty inbox", func() bool { return b.Count(t, `SELECT count(*) FROM inbox_messages`) == 0 })
	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Duplicate)
	require.Equal(t, 2, b.Effects(t, ""))
}

func TestMissingID_DeadLetters(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	placed := plainRecord("t/0/1").Origin
	noKey := func(*handler.Message) (string, error) { return "", nil }
	tests := []struct {
		name string
		msg  handler.Message
		cfg  inbox.Config
		says string
	}{
		{name: "RabbitMQ", msg: handler.Message{Origin: handler.Origin{Transport: "rabbitmq"}}, says: "the property message_id, the header message-id or Config.ID"},
		{name: "NoTopicID", msg: *plainRecord(""), says: "set the header message-id or Config.ID"},
		{name: "Blank", msg: handler.Message{ID: " ", Origin: placed}, says: "white space"},
		{name: "EmptyHeader", msg: handler.Message{Headers: handler.Headers{{Name: handler.HeaderID, Value: []byte{}}}, Origin: placed}, says: "it is empty"},
		{name: "EmptyNaturalKey", msg: handler.Message{Origin: placed}, cfg: inbox.Config{ID: noKey}, says: "it is empty"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			requireProcessedAs(t, b.Inbox(t, effect, tt.cfg), &tt.msg, handler.Dead)
			letter := b.Letters(t)[0]
			require.Equal(t, dlq.BadID, letter.Reason)
			require.Contains(t, letter.Errors[0], tt.says)
		})
	}
}

// A provider changes a counter in the payload when it resends a webhook. Only a
// change in Message.Stable is a mismatch.
func TestProcess_ComparesStablePart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	process := func(payload, stable string) handler.Outcome {
		outcome, err := in.Process(t.Context(), &handler.Message{ID: "evt_1", Payload: []byte(payload), Stable: []byte(stable)})
		require.NoError(t, err)
		return outcome
	}

	require.Equal(t, handler.Processed, process(`{"amount":1,"pending":2}`, `{"amount":1}`))
	require.Equal(t, handler.Duplicate, process(`{"amount":1,"pending":1}`, `{"amount":1}`))
	require.Equal(t, handler.Mismatch, process(`{"amount":2,"pending":1}`, `{"amount":2}`))
}

// A known id with a different payload counted as a duplicate, and a
// second payment was lost (powertools-lambda-typescript#1502).
func TestProcess_SameIDOtherPayload(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	other := func() *handler.Message {
		msg := message("evt_1")
		msg.Payload = []byte(`{"id":2}`)
		return msg
	}

	t.Run("AfterTheFirst", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		in := b.Inbox(t, effect, inbox.Config{})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)

		for range 3 {
			outcome, err := in.Process(t.Context(), other())
			require.NoError(t, err)
			require.Equal(t, handler.Mismatch, outcome)
		}

		letters := b.Letters(t)
		require.Len(t, letters, 1, "one dead letter for each payload")
		require.Equal(t, dlq.Mismatch, letters[0].Reason)
		require.EqualValues(t, 3, letters[0].Count)
		require.Equal(t, `{"id":2}`, string(letters[0].Message.Payload))
		require.Equal(t, 1, b.Effects(t, "evt_1"))
		require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM `+pgx.Identifier{b.Schema}.Sanitize()+`.processed_messages WHERE outcome = 1`),
			"the first message's record is unchanged")
	})

	t.Run("WhileTheFirstRuns", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		running, release := make(chan struct{}), make(chan struct{})
		in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			close(running)
			<-release
			return effect(ctx, tx, msg)
		}, inbox.Config{})
		var wg sync.WaitGroup
		wg.Go(func() {
			outcome, err := in.Process(t.Context(), message("evt_1"))
			require.NoError(t, err)
			require.Equal(t, handler.Processed, outcome)
		})
		<-running
		wg.Go(func() {
			outcome, err := in.Process(t.Context(), other())
			require.NoError(t, err)
			require.Equal(t, handler.Mismatch, outcome)
		})
		require.Eventually(t, func() bool { return in.Stats().Waiting == 1 }, deadline, tick)
		close(release)
		wg.Wait()
		require.Len(t, b.Letters(t), 1)
	})

	t.Run("PolicySkip", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		in := b.Inbox(t, effect, inbox.Config{Mismatch: inbox.MismatchSkip})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)

		outcome, err := in.Process(t.Context(), other())

		require.NoError(t, err)
		require.Equal(t, handler.Mismatch, outcome)
		require.Empty(t, b.Letters(t))
		require.Equal(t, int64(1), in.Stats().Mismatches)
	})

	t.Run("StablePartChosenByTheUser", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		in := b.Inbox(t, effect, inbox.Config{
			Fingerprint: func(msg *handler.Message) []byte { return []byte(msg.Type) },
		})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)

		outcome, err := in.Process(t.Context(), other())

		require.NoError(t, err)
		require.Equal(t, handler.Duplicate, outcome)
	})

	t.Run("Off", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		in := b.Inbox(t, effect, inbox.Config{Fingerprint: func(*handler.Message) []byte { return nil }})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)

		outcome, err := in.Process(t.Context(), other())

		require.NoError(t, err)
		require.Equal(t, handler.Duplicate, outcome)
	})
}

// One event arrives in two shapes, each at another process. The second shape
// is a duplicate, but a changed payload of the same shape is a mismatch.
func TestVariants(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	for name, accept := range map[string]func(*inbox.Inbox, context.Context, *handler.Message) (handler.Outcome, error){
		"Process": (*inbox.Inbox).Process,
		"Store":   (*inbox.Inbox).Store,
		"StoreAll": func(in *inbox.Inbox, ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
			outcomes, err := in.StoreAll(ctx, []*handler.Message{msg})
			if err != nil {
				return 0, err
			}
			return outcomes[0], nil
		},
		"StoreTx": func(in *inbox.Inbox, ctx context.Context, msg *handler.Message) (outcome handler.Outcome, err error) {
			err = pgx.BeginFunc(ctx, b.Pool, func(tx pgx.Tx) error {
				outcome, err = in.StoreTx(ctx, tx, msg)
				return err
			})
			return outcome, err
		},
	} {
		send := func(id, variant, payload string) handler.Outcome {
			fresh := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{})
			outcome, err := accept(fresh, t.Context(), &handler.Message{ID: name + id, Variant: variant, Payload: []byte(payload)})
			require.NoError(t, err)
			return outcome
		}
		send("new", "v1", "a")
		require.Equal(t, handler.Duplicate, send("new", "v2", "b"), name)
		require.Equal(t, handler.Duplicate, send("new", "", "a"), name)
		require.Equal(t, handler.Mismatch, send("new", "v1", "c"), name)
		send("old", "", "a")
		require.Equal(t, handler.Duplicate, send("old", "v1", "a"), name)
		require.Equal(t, handler.Mismatch, send("old", "v2", "b"), "%s: the record's variant is unknown", name)
	}
	require.Len(t, b.Letters(t), 8)
	require.Equal(t, 8, b.Count(t, `SELECT count(*) FROM processed_messages WHERE fingerprint = $1 AND message_id = message_id(message_text)`, dedup.Fingerprint("", []byte("a"))))
}

// A consumer has recorded structured CloudEvents by Config.ID or by position.
// A copy from a source that unwraps such events is still a duplicate.
func TestEnvelope_KeepsRecordedIdentity(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, cfg := range []inbox.Config{
		{BadID: inbox.BadIDPosition},
		{ID: func(msg *handler.Message) (string, error) { return string(msg.Payload), nil }},
	} {
		in := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return nil }, cfg)
		msg := &handler.Message{
			ContentType: "application/cloudevents+json", Origin: handler.Origin{Transport: "kafka", Position: "t/0/1"},
			Payload: []byte(`{"specversion":"1.0","id":"7","source":"/shop","type":"paid","data":[1]}`),
		}
		for _, want := range []handler.Outcome{handler.Processed, handler.Duplicate} {
			outcome, err := in.Process(t.Context(), msg)
			require.NoError(t, err)
			require.Equal(t, want, outcome)
			msg.ReadHeaders()
		}
	}
}

// cloudRecord returns a Kafka record with a structured CloudEvent. Release schema7 does not unwrap it.
func cloudRecord(unwrap bool) *handler.Message {
	msg := &handler.Message{
		ContentType: "application/cloudevents+json", Origin: handler.Origin{Transport: "kafka", Position: "t/0/1"},
		Payload: []byte(`{"specversion":"1.0","id":"7","source":"/shop","type":"paid","data":[1]}`),
	}
	if unwrap {
		msg.ReadHeaders()
	}
	return msg
}

// Release schema7 dead-letters a structured CloudEvent under a surrogate id.
// Whichever release gets the record first, it has one effect, with the event's data.
func TestEnvelope_BesideThePreviousRelease(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, oldFirst := range []bool{true, false} {
		b := setup(t)
		var payloads []string
		in := b.Inbox(t, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
			payloads = append(payloads, string(msg.Payload))
			return nil
		}, inbox.Config{})
		if oldFirst {
			requireOutcome(t, b.Inbox(t, effect, inbox.Config{BadID: inbox.BadIDRequire}), cloudRecord(false), handler.Dead)
			requireOutcome(t, in, cloudRecord(true), handler.Duplicate)
			_, err := in.Replay(t.Context(), b.Letters(t)[0].ID)
			require.NoError(t, err)
		} else {
			requireOutcome(t, in, cloudRecord(true), handler.Processed)
		}

		resent := cloudRecord(true)
		resent.Origin.Position = "t/0/2"
		requireOutcome(t, in, resent, handler.Duplicate)
		requireOutcome(t, in, cloudRecord(true), handler.Duplicate)
		require.Equal(t, []string{"[1]"}, payloads)
		surrogate := dedup.HashID([]byte("surrogate"), []byte("kafka"), []byte("t/0/1"))
		require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_id = $1`, surrogate), "the previous release finds a record")
	}
}
