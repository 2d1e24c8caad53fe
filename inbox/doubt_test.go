package inbox_test

import (
	"bytes"
	"context"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A message without an id becomes a dead letter, and that COMMIT gets no answer. Near the delivery limit,
// the message got a second letter. And if the COMMIT had failed, it took the letter of another message
// with the same body for its own, and was lost.
func TestBadID_LetterWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name                 string
		nearLimit, committed bool
		reusesID             bool
	}{
		{name: "Committed", committed: true},
		{name: "CommittedNearLimit", committed: true, nearLimit: true},
		{name: "RolledBack"},
		{name: "RolledBackNearLimit", nearLimit: true},
		{name: "RolledBackAndIDReused", reusesID: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, source, body := setup(t), newScripted(), []byte("one more seat")
			proxy, large := b.through(t, "")
			config := large.Config()
			config.MaxConns = 1 // so the probe needs a new connection
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{Activity: inbox.ActivityOff})
			r := start(t, in, source)
			t.Cleanup(func() { require.NoError(t, <-r.Done) })
			t.Cleanup(r.Stop)
			var isWritten atomic.Bool
			cut := proxy.CutReply(func(sent []byte) bool {
				if _, rest, found := bytes.Cut(sent, body); found {
					isWritten.Store(true)
					sent = rest
				}
				commits := isWritten.Load() && bytes.Contains(bytes.ToLower(sent), []byte("commit\x00"))
				if commits {
					proxy.Refuse(true)
				}
				return commits
			})
			d := source.Delivery(&handler.Message{Key: []byte("ann"), Payload: body}, nil)
			d.NearLimit = tt.nearLimit

			require.NoError(t, r.Sink.Deliver(t.Context(), d))
			<-cut
			testkit.Await(t, "the letter", func() bool { return len(b.Letters(t)) == 1 })
			if !tt.committed {
				b.Exec(t, `DELETE FROM dead_letters; DELETE FROM processed_messages`)
			}
			if tt.reusesID { // as after a failover that loses the sequence's last step
				b.Exec(t, `ALTER TABLE dead_letters ALTER id RESTART`)
			}
			requireOutcome(t, b.Inbox(t, effect, inbox.Config{}), &handler.Message{Key: []byte("ben"), Payload: body}, handler.Dead)
			require.Empty(t, source.Answer(""), "the outage lasts")
			proxy.Refuse(false)

			testkit.Await(t, "the acknowledgement", func() bool { return source.Answer("") == "settled" })
			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM dead_letters WHERE key = 'ann'`))
			require.Equal(t, 2, b.Count(t, `SELECT sum(count) FROM dead_letters`))
			require.EqualValues(t, 1, in.Stats().Dead)
		})
	}
}

// Store commits with its only statement, and a pooler can report a lost server after that commit.
// Its error code was taken for a rollback, so shadow mode stored the message again as a copy.
// A record with another payload cannot come from that commit, so shadow mode must still run the message.
func TestStore_OutageCodeInShadowMode(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name     string
		recorded []string // the payloads that are stored under the id before the second try
		wantRows int
	}{
		{name: "OwnCommit", recorded: []string{"own"}, wantRows: 1},
		{name: "Mismatch", recorded: []string{"other"}, wantRows: 2},
		{name: "CopyOfAMismatch", recorded: []string{"other", "own"}, wantRows: 3},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.Exec(t, `
				CREATE FUNCTION crash() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'server lost' USING ERRCODE = '08P01'; END $$;
				CREATE TRIGGER crash BEFORE INSERT ON inbox_messages FOR EACH ROW EXECUTE FUNCTION crash()`)
			other := b.Inbox(t, effect, inbox.Config{Shadow: true})
			var tries atomic.Int64
			record := inbox.ObserverFunc(func(ctx context.Context, e inbox.Event) {
				if e.Kind != inbox.Storing || tries.Add(1) != 2 {
					return
				}
				b.Exec(t, `DROP TRIGGER crash ON inbox_messages`)
				for _, payload := range tt.recorded {
					_, err := other.Store(ctx, &handler.Message{ID: "m1", Payload: []byte(payload)})
					require.NoError(t, err)
				}
			})
			in := b.Inbox(t, effect, inbox.Config{Shadow: true, Observer: record})

			_, err := in.Store(t.Context(), &handler.Message{ID: "m1", Payload: []byte("own")})

			require.NoError(t, err)
			require.Equal(t, tt.wantRows, b.InboxRows(t))
		})
	}
}
