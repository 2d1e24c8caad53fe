package inbox_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// killers is the number of records in a row that crash the process of [pollAsChild].
const killers = 3

// polled returns a Kafka record as it is polled after a crash. Its payload is its id too.
func polled(id string, offset int) *handler.Message {
	origin := handler.Origin{Transport: "kafka", Position: fmt.Sprint("topic/0/", offset), Redelivered: true}
	return &handler.Message{ID: id, Payload: []byte(id), Origin: origin}
}

func idInPayload(msg *handler.Message) (string, error) { return string(msg.Payload), nil }

// pollArgs configures [pollAsChild].
type pollArgs struct {
	Method    string // the method of the inbox that gets the records
	CrashesIn string // the user's function that crashes
	IsFirst   bool   // no earlier process has read the records
}

// pollAsChild is a loop that never gets to commit its offsets, so each process reads all records again.
func pollAsChild(ctx context.Context, pool *pgxpool.Pool, schemaName string, args pollArgs) error {
	h, cfg := effect, inbox.Config{Schema: schemaName}
	switch args.CrashesIn {
	case "Handler":
		cfg.ID = idInPayload
		h = func(context.Context, pgx.Tx, *handler.Message) error { child.Crash(child.ByExit); return nil }
	case "ID":
		cfg.ID = func(*handler.Message) (string, error) { child.Crash(child.ByExit); return "", nil }
	case "Fingerprint":
		cfg.Fingerprint = func(*handler.Message) []byte { child.Crash(child.ByExit); return nil }
	}
	in, err := inbox.New(pool, "shipping", h, cfg)
	if err != nil {
		return err
	}
	var msgs []*handler.Message
	for i := range killers {
		msgs = append(msgs, polled(fmt.Sprint("evt_", i), i))
		msgs[i].Origin.Redelivered = !args.IsFirst
	}
	if args.Method == "StoreAll" {
		_, err = in.StoreAll(ctx, msgs)
		return err
	}
	accept := in.Process
	if args.Method == "Store" {
		accept = in.Store
	}
	for _, msg := range msgs {
		if _, err := accept(ctx, msg); err != nil {
			return err
		}
	}
	return nil
}

// With Config.ID, a record that was a dead letter already crashed further processes when it was read again, and
// under Store it never became one. Each record costs two crashes, after a first one that they all share.
func TestCrash_RecordsInARow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct{ method, crashesIn string }{
		{method: "Process", crashesIn: "Handler"},
		{method: "Store", crashesIn: "ID"},
		{method: "StoreAll", crashesIn: "Fingerprint"},
		{method: "Process", crashesIn: "ID"},
	}
	for _, tt := range services.Sample(tests, 3) {
		t.Run(tt.method+"/"+tt.crashesIn, func(t *testing.T) {
			t.Parallel()

			const want = 1 + 2*killers
			b := setup(t)
			crashes := 0
			poll := func() error {
				args := pollArgs{Method: tt.method, CrashesIn: tt.crashesIn, IsFirst: crashes == 0}
				return b.spawn(t, childArgs{Mode: childPolls, Poll: args}).Wait()
			}
			for poll() != nil {
				crashes++
				require.LessOrEqual(t, crashes, want)
			}
			require.Equal(t, want, crashes)
			require.Zero(t, b.Count(t, `SELECT count(*) FROM attempt_journal`))
			letters := b.Letters(t)
			require.Len(t, letters, killers)

			// After the fix of the code, each replay takes effect, and a resent copy does not.
			in := b.Inbox(t, effect, inbox.Config{ID: idInPayload})
			for i, letter := range letters {
				require.Equal(t, dlq.Crashed, letter.Reason)
				resent := polled(letter.Message.ID, killers+i)
				resent.Origin.Redelivered = false
				if tt.crashesIn != "ID" { // the letter has the real id
					requireOutcome(t, in, resent, handler.Duplicate)
				}
				inboxkit.RequireReplayed(t, in, letter.ID, handler.Processed)
				requireOutcome(t, in, resent, handler.Duplicate)
				requireOutcome(t, in, letter.Message, handler.Duplicate)
				require.Equal(t, 1, b.Effects(t, letter.Message.ID))
			}
		})
	}
}

// An earlier release counts the crashes of a handler under the record's position, and writes its dead letter
// there. Both still count, so the record neither runs again nor gets a second letter.
func TestCrashMarks_OfAnEarlierRelease(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{ID: idInPayload})
	for _, marks := range []int{1, 2} {
		surrogate := dedup.HashID([]byte("surrogate"), []byte("kafka"), []byte(polled("", marks).Origin.Position))
		b.Exec(t, `INSERT INTO attempt_journal (consumer_id, message_id, attempts) VALUES (consumer_id('shipping'), $1, $2)`, surrogate, marks)
	}

	requireOutcome(t, in, polled("healthy", 1), handler.Processed)
	requireOutcome(t, in, polled("killer", 2), handler.Dead)
	requireOutcome(t, in, polled("killer", 2), handler.Duplicate)

	require.Zero(t, b.Effects(t, "killer"))
	require.Len(t, b.Letters(t), 1)
	require.Zero(t, b.Count(t, `SELECT count(*) FROM attempt_journal`))
}

// A message whose handler has crashed twice is near the broker's delivery limit. With Config.ID too, it
// becomes a dead letter, and is not stored for a run without a crash mark.
func TestCrashMarks_NearTheDeliveryLimit(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `INSERT INTO attempt_journal (consumer_id, message_id, attempts)
		VALUES (consumer_id('shipping'), message_id('suspect'), 1), (consumer_id('shipping'), message_id('killer'), 2)`)
	in, source := b.Inbox(t, effect, inbox.Config{ID: idInPayload}), newScripted()
	run := start(t, in, source)

	for i, id := range []string{"suspect", "killer"} {
		d := source.Delivery(polled(id, i), nil)
		d.NearLimit = true
		require.NoError(t, run.Sink.Deliver(t.Context(), d))
		testkit.AwaitWithin(t, "the answer", deadline, func() bool { return source.Answer(id) != "" })
	}

	require.Zero(t, in.Stats().Stored)
	require.Equal(t, 1, b.Effects(t, "suspect"))
	require.Equal(t, dlq.Crashed, b.Letters(t)[0].Reason)
}

// A stored message had crashed two processes when its broker delivered it again. That duplicate leaves the
// marks of the stored message alone.
func TestCrashMarks_SurviveADuplicate(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{ID: idInPayload})
	for _, want := range []handler.Outcome{handler.Stored, handler.Duplicate} {
		outcome, err := in.Store(t.Context(), polled("evt_1", 0))
		require.NoError(t, err)
		require.Equal(t, want, outcome)
		b.Exec(t, `INSERT INTO attempt_journal (consumer_id, message_id) SELECT consumer_id, message_id FROM inbox_messages WHERE $1`, want == handler.Stored)
	}

	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM attempt_journal`))
}

// Without a position, messages with the same body share a surrogate, although Config.ID tells them apart by a
// header. The dead letter of one that crashes must not make dead letters of the others.
func TestCrashMarks_SameBodyWithoutAPosition(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{ID: func(msg *handler.Message) (string, error) { return msg.Type, nil }})
	redelivered := func(event string) *handler.Message {
		return &handler.Message{Type: event, Payload: []byte("{}"), Origin: handler.Origin{Transport: "rabbitmq", Topic: "q", Redelivered: true}}
	}
	surrogate := dedup.HashID([]byte("surrogate"), []byte("rabbitmq"), []byte("q"), nil, []byte("{}"))
	b.Exec(t, `INSERT INTO attempt_journal (consumer_id, message_id, attempts) VALUES (consumer_id('shipping'), $1, 2)`, surrogate)
	requireOutcome(t, in, redelivered("killer"), handler.Dead)

	requireOutcome(t, in, redelivered("healthy"), handler.Processed)
}
