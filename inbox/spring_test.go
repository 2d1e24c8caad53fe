package inbox_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

// withHeaders returns a message as a source reads it from these names and values.
func withHeaders(pairs ...string) *handler.Message {
	msg := &handler.Message{Payload: []byte("{}")}
	for i := 0; i < len(pairs); i += 2 {
		msg.Headers = append(msg.Headers, handler.Header{Name: pairs[i], Value: []byte(pairs[i+1])})
	}
	msg.ReadHeaders()
	return msg
}

func fromSpring() *handler.Message {
	return withHeaders("spring_json_header_types", `{"message-type":"java.lang.String"}`,
		"message-id", `"evt_1"`, "message-type", `"ParcelSent"`, "message-key", `"p1"`, "message-version", `"7"`,
		"correlation-id", `"a\"b"`, "occurred-at", `"2026-01-02T03:04:05Z"`)
}

// Spring Kafka writes every header in JSON quotes, and Mux skipped the message as an unknown type.
// Prepare and the handler see the fields without quotes, and the record is the one that a release writes.
func TestSpring_QuotedHeaders(t *testing.T) {
	t.Parallel()

	for name, deliver := range map[string]func(*inbox.Inbox, context.Context, *handler.Message) (handler.Outcome, error){
		"Process": (*inbox.Inbox).Process, "Store": (*inbox.Inbox).Store,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			seen := make(chan handler.Message, 3)
			route := func(ctx context.Context, _ pgx.Tx, msg *handler.Message) error {
				seen <- *msg
				seen <- *handler.CauseFrom(ctx).Message
				return nil
			}
			in := b.Inbox(t, handler.Mux(map[string]handler.Func{"ParcelSent": route}, handler.Skip), inbox.Config{
				ID:      func(msg *handler.Message) (string, error) { return msg.Type + msg.ID, nil },
				Prepare: func(_ context.Context, msg *handler.Message) error { seen <- *msg; return nil },
			})

			_, err := deliver(in, t.Context(), fromSpring())
			require.NoError(t, err)
			start(t, in, newScripted())
			testkit.Await(t, "the message to end", func() bool { s := in.Stats(); return s.Processed+s.Skipped == 1 })

			require.Len(t, seen, 3)
			for range 3 {
				msg := <-seen
				require.Equal(t, "ParcelSent", msg.Type)
				require.Equal(t, `a"b`, msg.CorrelationID)
				require.EqualValues(t, 7, msg.Version)
				require.Equal(t, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC), msg.OccurredAt)
				require.Equal(t, `"p1"`, string(msg.Key))
			}
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_id = $1 AND fingerprint = $2`,
				dedup.MessageID(`"ParcelSent""evt_1"`), dedup.Fingerprint(`"ParcelSent"`, []byte("{}"))))
		})
	}
}
