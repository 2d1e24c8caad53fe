package inbox_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Case B13: one event arrives in two shapes, each at another process. The second shape
// is a duplicate, but a changed payload of the same shape is a mismatch.
func TestVariants(t *testing.T) {
	t.Parallel()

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
			fresh := b.inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{})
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
	require.Len(t, b.letters(t), 8)
	require.Equal(t, 8, b.count(t, `SELECT count(*) FROM processed_messages WHERE fingerprint = $1 AND message_id = message_id(message_text)`, dedup.Fingerprint("", []byte("a"))))
}

// Case B10: a consumer has recorded structured CloudEvents by Config.ID or by position.
// A copy from a source that unwraps such events is still a duplicate.
func TestEnvelope_KeepsRecordedIdentity(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, cfg := range []inbox.Config{
		{BadID: inbox.BadIDPosition},
		{ID: func(msg *handler.Message) (string, error) { return string(msg.Payload), nil }},
	} {
		in := b.inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return nil }, cfg)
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

// Case B10: the previous release dead-letters a structured CloudEvent under a surrogate id.
// Whichever release gets the record first, it has one effect, with the event's data.
func TestEnvelope_BesideThePreviousRelease(t *testing.T) {
	t.Parallel()

	record := func(unwrap bool) *handler.Message {
		msg := &handler.Message{
			ContentType: "application/cloudevents+json", Origin: handler.Origin{Transport: "kafka", Position: "t/0/1"},
			Payload: []byte(`{"specversion":"1.0","id":"7","source":"/shop","type":"paid","data":[1]}`),
		}
		if unwrap {
			msg.ReadHeaders()
		}
		return msg
	}
	for _, oldFirst := range []bool{true, false} {
		b := setup(t)
		var payloads []string
		in := b.inbox(t, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
			payloads = append(payloads, string(msg.Payload))
			return nil
		}, inbox.Config{})
		if oldFirst {
			requireOutcome(t, b.inbox(t, effect, inbox.Config{BadID: inbox.BadIDRequire}), record(false), handler.Dead)
			requireOutcome(t, in, record(true), handler.Duplicate)
			_, err := in.Replay(t.Context(), b.letters(t)[0].ID)
			require.NoError(t, err)
		} else {
			requireOutcome(t, in, record(true), handler.Processed)
		}

		requireOutcome(t, in, record(true), handler.Duplicate)
		require.Equal(t, []string{"[1]"}, payloads)
		surrogate := dedup.HashID([]byte("surrogate"), []byte("kafka"), []byte("t/0/1"))
		require.Equal(t, 1, b.count(t, `SELECT count(*) FROM processed_messages WHERE message_id = $1`, surrogate), "the previous release finds a record")
	}
}
