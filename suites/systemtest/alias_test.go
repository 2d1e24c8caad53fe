package systemtest_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func withIDs(property, header, body string) amqp.Publishing {
	return amqp.Publishing{MessageId: property, Headers: amqp.Table{handler.HeaderID: header}, Body: []byte(body)}
}

// A service copied our headers onto a new message, which was dropped
// as a duplicate. The property is the id, and equal content under both ids goes
// to an operator.
func TestAlias_CopiedHeaders(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		config inbox.Config
	}{
		{name: "Default"},
		{name: "Prepare"},
		{name: "ViaInbox", config: inbox.Config{Ordering: inbox.ViaInbox}},
		{name: "ConfigID", config: inbox.Config{ID: func(msg *handler.Message) (string, error) { return "shop/" + msg.ID, nil }}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, onRabbitMQ, destination{})
			var prepared atomic.Int64
			if tt.name == "Prepare" {
				tt.config.Prepare = func(context.Context, *handler.Message) error { prepared.Add(1); return nil }
			}
			r := b.start(t, effect, tt.config)
			for i, p := range []amqp.Publishing{
				withIDs("a0", "a0", "x"), withIDs("a1", "a0", "y"), withIDs("a2", "a0", "y"), withIDs("a3", "a0", "x"),
				withIDs("b1", "b0", "y"), withIDs("b0", "b0", "x"), // the original comes last
				withIDs("c1", "c0", "x"), withIDs("c0", "c0", "x"),
				withIDs("d1", "d0", "x"), withIDs("d2", "d0", "x"), // each send has a new property
				withIDs("", "e0", "x"), withIDs(" ", "e0", "x"), // no usable property
			} {
				b.broker.(*queue).send(t, p, p)
				r.awaitSettled(t, 2*(i+1))
			}

			handled := []string{"a0", "a1", "a2", "b1", "b0", "c1", "d1", "e0"}
			b.awaitEffects(t, len(handled))
			b.requireOneEffectEach(t, handled)
			if tt.config.Prepare != nil {
				require.EqualValues(t, len(handled), prepared.Load())
			}
			letters := b.letters(t)
			require.Len(t, letters, 3)
			for id, other := range map[string]string{"a3": "a0", "c0": "c1", "d2": "d0"} {
				requireReason(t, letters[id], dlq.AmbiguousID, id)
				require.Contains(t, letters[id].Errors[0], other)
				_, err := r.in.Replay(t.Context(), letters[id].ID)
				require.NoError(t, err)
				handled = append(handled, id)
			}
			b.requireOneEffectEach(t, handled)
		})
	}
}

// During a deploy the previous release claims a message under its header
// and this release under its property. Only the first of them handles it.
func TestAlias_BesidePreviousRelease(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onRabbitMQ, destination{})
	r := b.start(t, effect, inbox.Config{})
	previous := func(header string, beforeCommit func()) (claimed bool) {
		require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) (err error) {
			tag, err := tx.Exec(t.Context(), `INSERT INTO processed_messages (consumer_id, message_id, outcome) VALUES ($1, $2, 1) ON CONFLICT DO NOTHING`,
				dedup.ConsumerID(consumer), dedup.MessageID(header))
			claimed = tag.RowsAffected() == 1
			beforeCommit()
			return err
		}))
		return claimed
	}

	b.broker.(*queue).send(t, withIDs("a1", "a0", "x"))
	r.awaitSettled(t, 1)
	require.False(t, previous("a0", func() {}))

	require.True(t, previous("b0", func() {
		b.broker.(*queue).send(t, withIDs("b1", "b0", "x"))
		testkit.Await(t, "the claim to wait", func() (waits bool) {
			require.NoError(t, b.Pool.QueryRow(t.Context(),
				`SELECT EXISTS (SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND strpos(query, $1) > 0)`, b.Schema).Scan(&waits))
			return waits
		})
	}))
	r.awaitSettled(t, 2)

	b.requireOneEffectEach(t, []string{"a1"})
	requireReason(t, b.letters(t)["b1"], dlq.AmbiguousID, `(a fingerprint is unknown) with the record of "b0"`)
}

// The previous release made a mismatch of a message with copied
// headers, and an operator replays it. A copy under the property's id adds no
// second effect, in either order.
func TestAlias_ReplayedMismatch(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, replayFirst := range []bool{true, false} {
		b := setupDatabase(t)
		in := b.inbox(t, b.Pool, effect, inbox.Config{})
		process := func(id, alias, body string) {
			_, err := in.Process(t.Context(), &handler.Message{ID: id, AliasID: alias, Payload: []byte(body)})
			require.NoError(t, err)
		}
		process("a0", "", "x")
		process("a0", "", "y")
		if !replayFirst {
			process("a1", "a0", "y")
		}
		_, err := in.Replay(t.Context(), b.letters(t)["a0"].ID)
		require.NoError(t, err)
		process("a1", "a0", "y")

		require.Equal(t, 2, b.count(t))
	}
}
