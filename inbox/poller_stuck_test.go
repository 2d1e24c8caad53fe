package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// In a rolling deploy, a process with Strict stored messages behind one that a process with BestEffort was running.
// That process readied no successor, and the key stalled for up to ten minutes.
func TestOrdering_RollingDeploy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name      string
		first     error          // first is the result of the key's first message.
		remaining inbox.Ordering // remaining is the ordering of the process that outlives the deploy.
		want      []string
	}{
		{name: "ToStrict", remaining: inbox.Strict, want: []string{"m1", "m2", "m3", "m4"}},
		{name: "ToViaInboxAfterADeath", first: handler.Permanent(errors.New("no")), remaining: inbox.ViaInbox, want: []string{"m2", "m3", "m4"}},
		{name: "ToBestEffort", remaining: inbox.BestEffort, want: []string{"m1", "m2", "m3", "m4"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			s := b.sequence(t, func(*handler.Message) error { return nil })
			running, release := make(chan struct{}), make(chan struct{})
			bestEffort := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if msg.ID != "m1" {
					return s.handle(ctx, tx, msg)
				}
				close(running)
				<-release
				return errors.Join(tt.first, s.handle(ctx, tx, msg))
			}, inbox.Config{Ordering: inbox.BestEffort})
			_, err := bestEffort.Store(t.Context(), keyed("m1", "k"))
			require.NoError(t, err)
			stopBestEffort := works(t, bestEffort)
			<-running
			stricter := inbox.Strict
			if tt.remaining == inbox.ViaInbox {
				stricter = inbox.ViaInbox
			}
			var log testkit.Log
			ordered := b.Inbox(t, s.handle, inbox.Config{Ordering: stricter, Logger: log.Logger(slog.LevelWarn)})
			if tt.remaining != inbox.BestEffort {
				works(t, ordered)
			}
			for _, id := range []string{"m2", "m3", "m4"} {
				_, err := ordered.Store(t.Context(), keyed(id, "k"))
				require.NoError(t, err)
			}

			close(release)
			if tt.remaining != inbox.BestEffort {
				stopBestEffort()
			}

			// On a busy machine, the search for each stuck row may pause for half a minute.
			testkit.AwaitCount(t, "an empty inbox", 0, func() int { return b.InboxRows(t) })
			require.Equal(t, tt.want, s.seen(t))
			require.Empty(t, log.Lines("unblocked messages"), "a deploy is no fault")
		})
	}
}

// A search of all keys in one statement kept due messages waiting for seconds. Beyond a million
// keys it ran into its timeout, and stuck keys never went on.
func TestWork_FindsStuckKeysAmongMany(t *testing.T) {
	t.Parallel()

	b := setup(t)
	s := b.sequence(t, func(*handler.Message) error { return nil })
	in := b.Inbox(t, s.handle, inbox.Config{Ordering: inbox.Strict})
	for _, id := range []string{"first", "last"} {
		_, err := in.Store(t.Context(), keyed(id, id))
		require.NoError(t, err)
	}
	// The two messages wait for no predecessor, and 1,500 keys whose second message waits for a retry lie between them.
	b.Exec(t, `UPDATE inbox_messages SET ready_at = NULL, key_hash = CASE WHEN key = 'first' THEN -9223372036854775808 ELSE 9223372036854775807 END`)
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, key_hash, ready_at)
		SELECT (SELECT id FROM consumers), gen_random_uuid(), n / 2, CASE WHEN n % 2 = 0 THEN now() + interval '1 day' END FROM generate_series(2, 3001) AS n`)

	works(t, in)

	testkit.AwaitWithin(t, "the removal of the stuck messages", deadline, func() bool { return b.InboxRows(t) == 3000 })
	require.ElementsMatch(t, []string{"first", "last"}, s.seen(t))
}

// The poller paused for 50 times the duration of a search. So one search that had waited for the server
// left stuck keys waiting for minutes.
func TestWork_FindsStuckKeysAfterASlowSearch(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	var searches atomic.Int32
	config, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	config.MaxConns = 6
	config.ConnConfig.Tracer = pgtest.Tracer{AfterBatchQuery: func(s pgtest.Statement) {
		if strings.Contains(s.SQL, "WITH RECURSIVE waiting") && searches.Add(1) == 1 {
			time.Sleep(2 * time.Second)
		}
	}}
	in := b.InboxOn(t, openPool(t, config), "shipping", effect, inbox.Config{Ordering: inbox.Strict})
	works(t, in)
	testkit.Await(t, "the first search", func() bool { return searches.Load() > 0 })

	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		_, err := in.StoreTx(t.Context(), tx, keyed("stuck", "k"))
		require.NoError(t, err)
		_, err = tx.Exec(t.Context(), `UPDATE inbox_messages SET ready_at = NULL`)
		return err
	}))

	testkit.Await(t, "the stuck message", func() bool { return in.Stats().Processed == 1 })
}

// A process with BestEffort starts after one with Strict. A message that it stores must not
// overtake those that still wait behind the first of their key.
func TestOrdering_ChangedToBestEffortKeepsTheStoredOrder(t *testing.T) {
	t.Parallel()

	b := setup(t)
	s := b.sequence(t, func(*handler.Message) error { return nil })
	strict := b.Inbox(t, s.handle, inbox.Config{Ordering: inbox.Strict})
	bestEffort := b.Inbox(t, s.handle, inbox.Config{Ordering: inbox.BestEffort})
	for _, id := range []string{"m1", "m2", "m3"} {
		_, err := strict.Store(t.Context(), keyed(id, "k"))
		require.NoError(t, err)
	}
	_, err := bestEffort.Store(t.Context(), keyed("m4", "k"))
	require.NoError(t, err)

	works(t, bestEffort)

	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, []string{"m1", "m2", "m3", "m4"}, s.seen(t))
}

// The search for rows that are dated in the future reads all delayed rows. Due messages waited for it.
func TestWork_PollsDuringTheDateCheck(t *testing.T) {
	t.Parallel()

	b, release := setup(t), make(chan struct{})
	var began atomic.Bool
	config, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	config.MaxConns = 6
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeBatch: func(batch []pgtest.Statement) {
		if strings.Contains(batch[len(batch)-1].SQL, "WITH misdated") {
			began.Store(true)
			<-release
		}
	}}
	in := b.InboxOn(t, openPool(t, config), "shipping", effect, inbox.Config{})
	works(t, in)
	defer close(release)
	testkit.Await(t, "the date check", began.Load)

	_, err = in.Store(t.Context(), message("due"))

	require.NoError(t, err)
	testkit.Await(t, "the due message", func() bool { return in.Stats().Processed == 1 })
}
