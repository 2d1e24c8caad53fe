package inbox_test

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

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

// Case B1: records without an id all became dead letters. Each is handled once
// under its position, and the consumer warns once.
func TestMissingID_HandledByPosition(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var logged bytes.Buffer
	in := b.inbox(t, effect, inbox.Config{Logger: slog.New(slog.NewTextHandler(&logged, nil))})

	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Processed)
	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Duplicate)
	requireProcessedAs(t, in, plainRecord("t/0/2"), handler.Processed)
	require.Equal(t, 2, b.effects(t, ""))
	require.Equal(t, 1, strings.Count(logged.String(), "mirrored"))

	reused := plainRecord("t/0/2") // a truncated log uses its offsets again
	reused.Payload = []byte(`{"order":2}`)
	requireProcessedAs(t, in, reused, handler.Mismatch)
}

// Case B1: during a deploy, one process dead-letters records without an id and
// another handles them. Both claim the same id, so a replay adds no second effect.
func TestMissingID_BesideDeadLetters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	strict := b.inbox(t, effect, inbox.Config{BadID: inbox.BadIDRequire})
	in := b.inbox(t, effect, inbox.Config{})

	requireProcessedAs(t, strict, plainRecord("t/0/1"), handler.Dead)
	letter := b.letters(t)[0]
	require.EqualValues(t, dedup.HashID([]byte("surrogate"), []byte("kafka"), []byte("t/0/1")), letter.MessageID, "the released form")
	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Duplicate)
	require.Zero(t, b.effects(t, ""))
	_, err := in.Replay(t.Context(), letter.ID)
	require.NoError(t, err)
	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Duplicate)
	require.Equal(t, 1, b.effects(t, ""))

	requireProcessedAs(t, in, plainRecord("t/0/2"), handler.Processed)
	requireProcessedAs(t, strict, plainRecord("t/0/2"), handler.Duplicate)
	require.Equal(t, 1, b.count(t, `SELECT count(*) FROM dead_letters`))
}

func TestMissingID_Stored(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, effect, inbox.Config{})
	for _, position := range []string{"t/0/1", "t/0/1", "t/0/2"} {
		_, err := in.Store(t.Context(), plainRecord(position))
		require.NoError(t, err)
	}
	ended := make(chan error, 1)
	go func() { ended <- in.Work(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })

	require.Eventually(t, func() bool { return b.count(t, `SELECT count(*) FROM inbox_messages`) == 0 }, time.Minute, 10*time.Millisecond)
	requireProcessedAs(t, in, plainRecord("t/0/1"), handler.Duplicate)
	require.Equal(t, 2, b.effects(t, ""))
}

func TestMissingID_DeadLetters(t *testing.T) {
	t.Parallel()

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
			requireProcessedAs(t, b.inbox(t, effect, tt.cfg), &tt.msg, handler.Dead)
			letter := b.letters(t)[0]
			require.Equal(t, dlq.BadID, letter.Reason)
			require.Contains(t, letter.Errors[0], tt.says)
		})
	}
}
