package inbox_test

import (
	"bytes"
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A message had to follow a stored one of its key, but a short outage kept it out of the inbox.
// It then joined a batch with the plan to be stored, and the process panicked.
func TestNearLimit_FollowerIsNotBatched(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name    string
		waiting []string // The first letter of an id is its key.
	}{
		{name: "BeforeAnotherMessage", waiting: []string{"a2", "x1"}},
		{name: "AfterAnotherMessage", waiting: []string{"x1", "a2"}},
		{name: "OnlyFollowers", waiting: []string{"a2", "b2", "a3", "b3"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, source := setup(t), newScripted()
			b.Exec(t, `CREATE FUNCTION delay() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN NEW.ready_at = now() + '1 day'; RETURN NEW; END $$`)
			b.Exec(t, `CREATE TRIGGER delay BEFORE INSERT ON inbox_messages FOR EACH ROW EXECUTE FUNCTION delay()`)
			b.Exec(t, `CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$`)
			busy := &inboxkit.Blocking{Release: make(chan struct{})}
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if msg.ID == "busy" {
					return busy.Handle(ctx, tx, msg)
				}
				return effect(ctx, tx, msg)
			}, inbox.Config{Workers: 1, MaxBatch: 8})
			r := start(t, in, source)
			t.Cleanup(func() { require.NoError(t, <-r.Done) })
			t.Cleanup(r.Stop)
			require.NoError(t, r.Sink.Deliver(t.Context(), source.Delivery(message("busy"), nil)))
			for _, id := range []string{"a1", "b1"} {
				d := source.Delivery(keyed(id, id[:1]), nil)
				d.NearLimit = true
				require.NoError(t, r.Sink.Deliver(t.Context(), d))
			}
			b.Exec(t, `CREATE TRIGGER refuse BEFORE INSERT ON inbox_messages FOR EACH ROW EXECUTE FUNCTION refuse()`)
			for _, id := range tt.waiting {
				require.NoError(t, r.Sink.Deliver(t.Context(), source.Delivery(keyed(id, id[:1]), nil)))
			}
			b.Exec(t, `DROP TRIGGER refuse ON inbox_messages`)

			close(busy.Release)

			for _, id := range tt.waiting {
				require.Eventually(t, func() bool { return source.Answer(id) == "settled" }, deadline, tick)
			}
			require.Zero(t, b.Effects(t, "a2"), "it follows a1 into the inbox")
			b.Exec(t, `UPDATE inbox_messages SET ready_at = stored_at`)
			testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
			for _, id := range append(tt.waiting, "a1", "b1") {
				require.Equal(t, 1, b.Effects(t, id), id)
			}
		})
	}
}

// A message near the delivery limit was stored, but the answer was lost in an outage. The delivery
// then met its own record, and shadow mode ran it a second time.
func TestNearLimit_StoredWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, source := setup(t), newScripted()
	proxy, large := b.through(t, "")
	config := large.Config()
	config.MaxConns = 1 // so the probe needs a new connection
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{Shadow: true})
	r := start(t, in, source)
	t.Cleanup(func() { require.NoError(t, <-r.Done) })
	t.Cleanup(r.Stop)
	d := source.Delivery(keyed("a1", "a"), nil)
	d.Message.Payload, d.NearLimit = []byte("near the limit"), true
	cut := proxy.CutReply(func(sent []byte) bool {
		stores := bytes.Contains(sent, d.Message.Payload)
		if stores { // the activity recorder sends at the same time, and must not end the outage
			proxy.Refuse(true)
		}
		return stores
	})

	require.NoError(t, r.Sink.Deliver(t.Context(), d))
	<-cut
	require.Empty(t, source.Answer("a1"), "the outage lasts")
	proxy.Refuse(false)

	testkit.AwaitWithin(t, "a settled delivery, its effect and an empty inbox", deadline, func() bool {
		return source.Answer("a1") == "settled" && b.Effects(t, "a1") > 0 && b.InboxRows(t) == 0
	})
	require.Equal(t, 1, b.Effects(t, "a1"))
	require.Zero(t, in.Stats().ShadowDuplicates)
}
