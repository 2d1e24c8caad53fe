package changes_test

import (
	"context"
	"errors"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// A consumer was renamed, and its old name retired. Its renewals never ran, and nothing needed a person.
func rename(t *testing.T, b *bundle) {
	topic := brokertest.NewTopic(t, brokertest.TopicConfig{})
	b.Exec(t, `CREATE TABLE subscriptions (customer text PRIMARY KEY, renews_at timestamptz)`)
	start := func(name string) (stop func()) {
		change := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			_, err := tx.Exec(ctx, `INSERT INTO subscriptions VALUES ($1, now() + nullif($2, 'never')::interval)
				ON CONFLICT (customer) DO UPDATE SET renews_at = excluded.renews_at`, string(msg.Key), string(msg.Payload))
			return errors.Join(err, b.setRenewal(ctx, tx, name, string(msg.Key)), inboxkit.Effect(ctx, tx, msg))
		}
		routes := handler.Mux(map[string]handler.Func{"changed": change, "renew": inboxkit.Effect}, nil)
		return b.start(t, b.Pool, semel.Consumer{Name: name, Source: sourceOf(topic), Handler: routes})
	}
	send := func(changes ...string) {
		for _, change := range changes {
			customer, renewsIn, _ := strings.Cut(change, " ")
			msg := &handler.Message{ID: change, Type: "changed", Key: []byte(customer), Payload: []byte(renewsIn)}
			require.NoError(t, topic.Publish(t.Context(), []*handler.Message{msg})[0])
		}
		testkit.Await(t, "an empty topic", func() bool {
			waiting, err := topic.Waiting(t.Context())
			return err == nil && waiting == 0
		})
	}
	stopOld := start("billing")
	send("stays 1h", "moves 1h", "cancels 1h")
	b.awaitRows(t, 1, `partition_offsets`)
	require.Empty(t, b.log.Lines("consumer name is new"))

	stopOld()
	b.semel(t, "consumer retire billing -yes") // or the new name would not start in its group
	stop := start("subscriptions")
	send("moves 9h", "cancels never", "joins 9h")
	testkit.Await(t, "the warning", func() bool { return b.log.Has("consumer name is new", "other=", "billing") })
	b.awaitCheck(t, "")
	b.Exec(t, `UPDATE timers SET due_at = due_at - interval '2 h', set_at = set_at - interval '2 h' WHERE name = 'renew:stays'`)
	b.awaitCheck(t, `"billing" is retired, but still has due timers.*-timers`)
	stop()

	page, err := os.ReadFile("../../docs/operating/changing.md")
	require.NoError(t, err)
	b.Exec(t, strings.ReplaceAll(regexp.MustCompile(`(?s)CREATE VIEW .*?;`).FindString(string(page)), "semel.", ""))
	for _, command := range regexp.MustCompile(`(?m)^ *semel (import .*|.* subscriptions .*)$`).FindAllStringSubmatch(string(page), -1) {
		b.semel(t, command[1])
	}
	for _, customer := range []string{"stays", "moves", "cancels", "joins"} {
		require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error { return b.setRenewal(t.Context(), tx, "billing", customer) }))
	}
	start("billing")
	send("moves 1h", "moves 9h", "cancels never", "joins 9h")

	b.awaitRows(t, 1, `effects WHERE message_id LIKE 'renew:stays%'`)
	require.Equal(t, 6+1, b.rows(t, `effects`))
	require.Equal(t, 2, b.rows(t, `stored`))
	require.Equal(t, 2, b.rows(t, `stored WHERE consumer = 'billing' AND message ~ 'moves|joins' AND ready_at > now() + interval '8 h'`))
	require.Len(t, b.log.Lines("consumer name is new"), 1, "only a first start warns")
	b.awaitCheck(t, "")
}

// setRenewal lets the timer of a consumer follow the customer's row.
func (b *bundle) setRenewal(ctx context.Context, tx pgx.Tx, consumer, customer string) error {
	var at *time.Time
	if err := tx.QueryRow(ctx, `SELECT renews_at FROM subscriptions WHERE customer = $1`, customer).Scan(&at); err != nil {
		return err
	}
	timers := inbox.NewTimers(b.Schema, consumer)
	if at == nil {
		_, err := timers.Cancel(ctx, tx, "renew:"+customer)
		return err
	}
	if err := timers.Set(ctx, tx, inbox.Timer{Name: "renew:" + customer, Type: "renew", At: *at}); !errors.Is(err, inbox.ErrTimerDue) {
		return err
	}
	return nil
}
