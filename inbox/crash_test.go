package inbox_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A message crashed every process that received it, and other messages
// were blamed too (pg-transactional-outbox; DBOS). A stored message becomes a
// dead letter after the third crash. All others take effect once, and the
// process keeps running.
func TestCrash_StoredMessageKillsTheProcess(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name      string
		crashType string
		strict    bool
		single    bool // gives the pool one connection
	}{
		{name: "Exit", crashType: child.ByExit},
		{name: "StackOverflow", crashType: child.ByStackOverflow},
		{name: "ConcurrentMapWrites", crashType: child.ByMapWrites},
		{name: "ExitInOrder", crashType: child.ByExit, strict: true},
		{name: "ExitOnOneConnection", crashType: child.ByExit, single: true},
	}
	for _, tt := range services.Sample(tests, 1) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const n, keys, killer = 100, 10, 30
			b := setup(t)
			cfg := inbox.Config{}
			if tt.strict {
				cfg.Ordering = inbox.Strict
			}
			in := b.Inbox(t, effect, cfg)
			behind := 0 // counts the messages that wait for the killer in its key
			for i := range n {
				msg := keyed(fmt.Sprint("evt_", i), fmt.Sprint(i%keys))
				if i == killer {
					msg.Type = tt.crashType
				} else if tt.strict && i > killer && i%keys == killer%keys {
					behind++
				}
				_, err := in.Store(t.Context(), msg)
				require.NoError(t, err)
			}

			spawn := func() *child.Process {
				// A process can die between a neighbour's commit and the removal of its old marks. Those wait for the purge.
				b.Exec(t, `DELETE FROM attempt_journal WHERE message_id NOT IN (SELECT message_id FROM inbox_messages)`)
				return b.spawn(t, childArgs{Mode: childWorks, Strict: tt.strict, OneConnection: tt.single})
			}
			crashes, alive := child.RestartUntil(t, spawn, func() bool {
				return b.Count(t, `SELECT count(*) FROM effects`) >= n-1-behind && b.Count(t, `SELECT count(*) FROM dead_letters`) > 0
			})

			require.Equal(t, 3, crashes)
			letters := b.Letters(t)
			require.Len(t, letters, 1)
			require.Equal(t, dlq.Crashed, letters[0].Reason)
			require.Equal(t, fmt.Sprint("evt_", killer), letters[0].Message.ID)
			require.Contains(t, letters[0].Errors[0], "while it was handling this message (3 times)")
			if tt.strict { // the key continues after an operator's decision
				require.Equal(t, behind+1, b.InboxRows(t))
				require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, letters[0].ID, "ann"))
			}
			_, err := in.Store(t.Context(), message("after"))
			require.NoError(t, err)
			testkit.AwaitWithin(t, "the later effect and an empty inbox", child.Timeout, func() bool { return b.InboxRows(t) == 0 && b.Effects(t, "after") == 1 })
			alive.Finish(t)
			rows, err := b.Pool.Query(t.Context(), `SELECT DISTINCT message_id || ' ' || count(*) FROM effects GROUP BY message_id HAVING count(*) <> 1 OR message_id = $1`, fmt.Sprint("evt_", killer))
			require.NoError(t, err)
			wrong, err := pgx.CollectRows(rows, pgx.RowTo[string])
			require.NoError(t, err)
			require.Empty(t, wrong)
			require.Equal(t, n, b.Count(t, `SELECT count(*) FROM effects`))
			require.Zero(t, b.Count(t, `SELECT count(*) FROM attempt_journal`), "the journal is empty")
			require.Len(t, b.Letters(t), 1)
		})
	}
}

// Messages that were only waiting when their process died were blamed
// for the crash. A message that waits for its key, a suspect or a lock runs no
// user code. It is handled after any number of kills.
func TestCrash_KilledWhileWaiting(t *testing.T) {
	t.Parallel()
	services.Long(t)

	const kills = 5
	tests := []struct {
		name  string
		store []*handler.Message

		// locked is the id whose record another session locks.
		locked string

		// crashed counts the messages that run at every kill. The ids in handled take effect in the end.
		crashed int
		handled []string

		// waitsFor is a query. The test kills the process once the query counts a row.
		waitsFor string
	}{
		{
			name: "BehindASuspect", crashed: 1, handled: []string{"behind"},
			store: []*handler.Message{{ID: "block", Type: typeBlock, Key: []byte("k")}, {ID: "behind", Key: []byte("k")}},
			waitsFor: `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND backend_start > $2
				AND state = 'idle in transaction' AND clock_timestamp() - state_change > interval '0.3 s'`,
		},
		{
			name: "ForALock", handled: []string{"locked"}, locked: "locked",
			store:    []*handler.Message{{ID: "locked"}},
			waitsFor: `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND backend_start > $2 AND wait_event_type = 'Lock'`,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.Inbox(t, effect, inbox.Config{})
			for _, msg := range tt.store {
				_, err := in.Store(t.Context(), msg)
				require.NoError(t, err)
			}
			holder, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			_, err = holder.Exec(t.Context(), `SELECT FROM processed_messages WHERE message_text = $1 FOR UPDATE`, tt.locked)
			require.NoError(t, err)
			t.Cleanup(func() { _ = holder.Rollback(t.Context()) })

			letters := func() int { return b.Count(t, `SELECT count(*) FROM dead_letters`) }
			for range kills {
				var now time.Time // by the database's clock
				require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT clock_timestamp()`).Scan(&now))
				w := b.worker(t)
				testkit.AwaitWithin(t, "a waiting process or a dead letter", child.Timeout, func() bool {
					return b.Count(t, tt.waitsFor, b.Schema, now) > 0 || letters() > 0
				})
				w.Kill()
			}
			require.NoError(t, holder.Rollback(t.Context()))
			w := b.worker(t)
			testkit.AwaitWithin(t, "an empty inbox", child.Timeout, func() bool { return b.InboxRows(t) == 0 })
			err = w.Terminate(t)
			if !w.KilledBy(syscall.SIGTERM) { // with no work left, the signal may arrive before its handler is installed
				require.NoError(t, err)
			}

			for _, id := range tt.handled {
				require.Equal(t, 1, b.Effects(t, id), id)
			}
			require.Equal(t, tt.crashed, letters())
		})
	}
}

func redelivered(id string) *handler.Message {
	msg := message(id)
	msg.Origin.Redelivered = true
	return msg
}

// During outages the journal could not record that attempts had ended,
// and the message became a dead letter "crashed". Only process crashes count.
func TestCrashMarks_OutageIsNotACrash(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	proxy, pool := b.through(t, "")
	var runs atomic.Int32
	in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if runs.Add(1) <= 3 {
			proxy.Refuse(true)
			proxy.Cut()
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	for range 3 {
		_, err := in.Process(t.Context(), redelivered("evt_1"))
		require.ErrorIs(t, err, inbox.ErrOutage)
		proxy.Refuse(false)
	}

	requireOutcome(t, in, redelivered("evt_1"), handler.Processed)
	require.Zero(t, b.Count(t, `SELECT count(*) FROM attempt_journal`))
}

// Copies still running in this process counted as crashes, and the
// third copy became a dead letter. All copies but one are duplicates.
func TestCrashMarks_RunningCopyIsNotACrash(t *testing.T) {
	t.Parallel()

	const copies = 4
	b := setup(t)
	var running atomic.Int32
	var done sync.WaitGroup
	defer done.Wait()
	held, release := context.WithCancel(t.Context())
	defer release()
	in := b.Inbox(t, effect, inbox.Config{ID: func(msg *handler.Message) (string, error) {
		running.Add(1)
		<-held.Done()
		return msg.ID, nil
	}})
	for i := range int32(copies) {
		done.Go(func() { _, _ = in.Process(t.Context(), redelivered("evt_1")) })
		require.Eventually(t, func() bool { return running.Load() > i }, deadline, tick)
	}
	release()
	done.Wait()

	require.EqualValues(t, copies-1, in.Stats().Duplicates)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.Empty(t, b.Letters(t))
	require.Zero(t, b.Count(t, `SELECT count(*) FROM attempt_journal`))
}

// A replay calls Config.ID, which may be the code that crashes. After two crashes it runs
// alone, or the third would make a dead letter of a healthy neighbour.
func TestCrashMarks_ReplayFindsItsIDAlone(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	processAll(t, b.Inbox(t, inboxkit.FailPermanently, inbox.Config{}), distinctKeys(2)...)
	for _, letter := range b.Letters(t) {
		require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, letter.ID, "ann"))
	}
	b.Exec(t, `UPDATE inbox_messages SET lease_owner = gen_random_uuid()`)
	b.Exec(t, `INSERT INTO attempt_journal (consumer_id, message_id) SELECT consumer_id, message_id FROM inbox_messages`)
	var calls atomic.Int32
	held, release := context.WithCancel(t.Context())
	defer release()
	works(t, b.Inbox(t, effect, inbox.Config{Workers: 2, ID: func(msg *handler.Message) (string, error) {
		calls.Add(1)
		<-held.Done()
		return msg.ID, nil
	}}))

	require.Eventually(t, func() bool { return calls.Load() > 0 }, deadline, tick)
	testkit.Never(t, "a second call", 300*time.Millisecond, func() bool { return calls.Load() > 1 })

	release()
	testkit.AwaitWithin(t, "both effects", deadline, func() bool { return b.Count(t, `SELECT count(*) FROM effects`) == 2 })
}
