package main_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDLQ_Replay(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	s.send(t, handler.Dead, "sad", "p1")
	s.send(t, handler.Stored, "sad", "p2")
	s.send(t, handler.Dead, "x", "x1")
	s.send(t, handler.Dead, "y", "y1")
	s.fixTimes(t)

	r := s.semel(t, "dlq", "replay", "1", "2")
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: nothing was done: add -yes to do it\n", r.stderr)
	requireGolden(t, "replay.txt", r.stdout)
	require.Equal(t, dlq.Open, s.letter(t, 1).State)
	require.Equal(t, result{"", "semel: load dead letter 99: no such dead letter\n", 1}, s.semel(t, "dlq", "replay", "1", "99", "-yes"))
	require.Equal(t, dlq.Open, s.letter(t, 1).State)

	// Without a worker, the replay waits.
	r = s.semel(t, "dlq", "replay", "1", "-yes", "-by", "ann")
	require.Zero(t, r.code, r.stderr)
	requireGolden(t, "replay_yes.txt", r.stdout)
	require.Equal(t, dlq.Replaying, s.letter(t, 1).State)
	require.Equal(t, "ann", s.letter(t, 1).DecidedBy)
	require.Contains(t, mustRun(t, s.db, "inbox", "list", "-state", "ready"), "p1")

	s.exec(t, `UPDATE dead_letters SET redacted_at = clock_timestamp() WHERE id = 3`)
	require.Contains(t, mustRun(t, s.db, "dlq", "discard", "2", "-yes", "-by", "bob"), "1 of 1 discarded\n")
	r = s.semel(t, "dlq", "replay", "1", "2", "3", "-yes", "-by", "ann")
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: 3 of 3 dead letters were not changed\n", r.stderr, r.stdout)
	require.Contains(t, r.stdout, "\n0 of 3 queued for replay\n"+
		"1 is replaying: a replay is in progress, decided by ann\n"+
		"2 is discarded: semel dlq replay -reopen 2 makes it a new message, decided by bob\n"+
		"3 is open: its payload was deleted\n")
	r = s.semel(t, "dlq", "discard", "2", "-yes", "-json")
	require.Equal(t, 1, r.code)
	require.JSONEq(t, `[{"id": 2, "changed": false, "state": "discarded", "why": "semel dlq replay -reopen 2 makes it a new message, decided by bob"}]`, r.stdout)
	r = s.semel(t, "dlq", "replay", "-reopen", "1", "3", "-yes")
	require.Contains(t, r.stdout, "3 is open: ")

	s.repaired.Store(true)
	s.startWorker(t)
	testkit.Await(t, "a resolved letter", func() bool { return s.letter(t, 1).State == dlq.Resolved })
	testkit.Await(t, "both effects", func() bool { return len(s.effects(t)) == 2 })
	require.Equal(t, []string{"p1", "p2"}, s.effects(t))
	r = s.semel(t, "dlq", "discard", "1", "-yes")
	require.Contains(t, r.stdout, "1 is resolved: it was already replayed, decided by ann\n")
	r = s.semel(t, "dlq", "replay", "1", "-yes")
	require.Contains(t, r.stdout, "1 is resolved: it was already replayed, decided by ann\n")

	require.Contains(t, mustRun(t, s.db, "dlq", "replay", "-reopen", "2", "-yes"), "1 of 1 queued for replay as new messages\n")
	testkit.Await(t, "the second resolved letter", func() bool { return s.letter(t, 2).State == dlq.Resolved })
	require.Equal(t, []string{"p1", "p2", "x1"}, s.effects(t))
	require.Contains(t, s.letter(t, 2).DecidedBy, "@", "defaults to user@host")
}

func TestDLQ_ReplayMany(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 30
	s := newShop(t)
	var want []string
	for i := range n {
		id := fmt.Sprintf("m%02d", i)
		s.send(t, handler.Dead, id, id)
		want = append(want, id)
	}
	s.fixTimes(t)
	s.exec(t, `UPDATE dead_letters SET owner = 'ann' WHERE id <= 12`)

	r := s.semel(t, "dlq", "replay", "-consumer", "shipping", "-reason", "permanent")
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: nothing was done: add -yes to do it\n", r.stderr)
	requireGolden(t, "replay_many.txt", r.stdout)
	require.Equal(t, result{"", "semel: no consumer \"unknown\": there are \"shipping\"\n", 1}, s.semel(t, "dlq", "replay", "-consumer", "unknown", "-yes"))
	require.Equal(t, "no dead letters\n", mustRun(t, s.db, "dlq", "replay", "-consumer", "shipping", "-reason", "exhausted"))
	r = s.semel(t, "dlq", "replay", "-owner", "ann", "-limit", "2", "-json")
	require.JSONEq(t, `{"ids": [1, 2]}`, r.stdout)

	// The handler still fails, so the replay stops early.
	stop := s.startWorker(t)
	r = s.semel(t, "dlq", "replay", "-consumer", "shipping", "-rate", "3/s", "-stop-after", "3", "-yes")
	require.Equal(t, 1, r.code)
	require.Contains(t, r.stderr, "too many replayed messages were dead-lettered again")
	open, err := dlq.NewStore(s.db.Schema).Count(t.Context(), s.db.Pool, dlq.Filter{State: dlq.Open})
	require.NoError(t, err)
	require.GreaterOrEqual(t, open, int64(3))
	testkit.Await(t, "an open letter for each message", func() bool {
		open, err := dlq.NewStore(s.db.Schema).Count(t.Context(), s.db.Pool, dlq.Filter{State: dlq.Open})
		return err == nil && open == n
	})
	require.Equal(t, 1, s.letter(t, n).Attempts, "the last one was not tried again")
	stop()

	// The handler is repaired, but no worker is running.
	s.repaired.Store(true)
	require.JSONEq(t, `{"job": 2, "chosen": 12, "begun": [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12], "refused": [], "handled": 0, "superseded": 0, "skipped": 0, "died_again": 0, "waiting": 12, "stopped": false}`,
		mustRun(t, s.db, "dlq", "replay", "-owner", "ann", "-rate", "1000/s", "-stop-after", "-1", "-yes", "-json"))
	s.startWorker(t)
	testkit.Await(t, "twelve effects", func() bool { return len(s.effects(t)) == 12 })
	out := mustRun(t, s.db, "dlq", "replay", "-consumer", "shipping", "-rate", "1000/s", "-yes")
	require.Contains(t, out, " replay 18 dead letters, oldest first, 1000/s:\n")
	require.Contains(t, out, "\n18 of 18 queued for replay: ")
	testkit.Await(t, "all effects", func() bool { return len(s.effects(t)) == n })
	require.ElementsMatch(t, want, s.effects(t))
}

// The inbox row of a pending replay was deleted manually. Its dead letter would
// stay in state replaying forever, so it can be replayed again.
func TestDLQ_ReplayAfterRowWasDeleted(t *testing.T) {
	t.Parallel()

	s := newShop(t)
	s.send(t, handler.Dead, "sad", "p1")
	require.Contains(t, mustRun(t, s.db, "dlq", "replay", "1", "-yes", "-by", "ann"), "1 of 1 queued for replay\n")
	require.Contains(t, s.semel(t, "dlq", "replay", "1", "-yes").stdout, "1 is replaying: a replay is in progress, decided by ann\n")
	s.exec(t, `DELETE FROM inbox_messages`)

	require.Contains(t, mustRun(t, s.db, "dlq", "list", "-state", "replaying"), "p1")
	require.Contains(t, mustRun(t, s.db, "dlq", "replay", "1", "-yes", "-by", "bob"), "1 of 1 queued for replay\n")
	require.Equal(t, "bob", s.letter(t, 1).DecidedBy)

	s.repaired.Store(true)
	s.startWorker(t)
	testkit.Await(t, "a resolved letter", func() bool { return s.letter(t, 1).State == dlq.Resolved })
	require.Equal(t, []string{"p1"}, s.effects(t))
}

// A dead letter is replayed from two tabs and by a bulk command at the
// same time (ServiceControl#4797). Its effect happens once.
func TestDLQ_ReplayFromTwoTabsAndInABulk(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	n := services.Size(15, 60)
	s := newShop(t)
	var want []string
	for i := range n {
		id := fmt.Sprintf("m%02d", i)
		s.send(t, handler.Dead, id, id)
		s.send(t, handler.Stored, id, id+"-next")
		want = append(want, id, id+"-next")
	}
	s.repaired.Store(true)
	s.startWorker(t)
	s.startWorker(t)

	store := inboxstore.New(s.db.Schema)
	in := s.consumer(t, s.db.Pool)
	replays := []func(id int64) error{
		func(id int64) error { return store.Replay(t.Context(), s.db.Pool, id, "ann") },
		func(id int64) error { return store.Replay(t.Context(), s.db.Pool, id, "bob") },
		func(id int64) error {
			_, err := in.Replay(t.Context(), id)
			return err
		},
	}
	var wg sync.WaitGroup
	for _, replay := range replays {
		wg.Go(func() {
			for id := int64(n); id > 0; id-- { // the bulk replay starts at the other end
				if err := replay(id); !errors.Is(err, inbox.ErrNoDeadLetter) { // another replay may win the race
					require.NoError(t, err)
				}
			}
		})
	}
	wg.Go(func() {
		r := s.semel(t, "dlq", "replay", "-consumer", "shipping", "-rate", "100/s", "-yes", "-json")
		var done struct {
			Chosen  int
			Begun   []int64
			Refused []struct{ ID int64 }
			Died    int `json:"died_again"`
			Stopped bool
		}
		require.NoError(t, json.Unmarshal([]byte(r.stdout), &done), r.stderr)
		require.Equal(t, done.Chosen, len(done.Begun)+len(done.Refused))
		require.Zero(t, done.Died)
		require.False(t, done.Stopped)
	})
	wg.Wait()

	testkit.Await(t, "an empty inbox", func() bool { return mustRun(t, s.db, "inbox", "status") == "the inbox is empty\n" })
	require.ElementsMatch(t, want, s.effects(t))
	for id := int64(1); id <= int64(n); id++ {
		require.Equal(t, dlq.Resolved, s.letter(t, id).State)
	}
}

// The replay of a superseded message has no effect. The bulk report and the
// dead letter both show that.
func TestDLQ_ReplaySuperseded(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newShop(t)
	guarded := dedup.NewStore(s.db.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(s.handle)
	in, err := inbox.New(s.db.Pool, "shipping", guarded, inbox.Config{Schema: s.db.Schema, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	send := func(id, key string, version int64, want handler.Outcome) {
		t.Helper()
		outcome, err := in.Process(t.Context(), &handler.Message{ID: id, Type: "order.updated", Key: []byte(key), Version: version})
		require.NoError(t, err)
		require.Equal(t, want, outcome)
	}
	send("m1", "order-1", 1, handler.Dead)
	send("m2", "order-2", 1, handler.Dead)
	send("m3", "order-3", 1, handler.Dead)
	s.repaired.Store(true)
	send("m4", "order-1", 2, handler.Processed)
	send("m5", "order-3", 2, handler.Processed)
	s.exec(t, `UPDATE dead_letters SET first_failed_at = '2026-03-01 12:00Z', last_failed_at = '2026-03-01 12:00Z'`)

	// The lock delays the last replay until the others have finished.
	begins, err := s.db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = begins.Rollback(t.Context()) }()
	_, err = begins.Exec(t.Context(), `SELECT FROM dead_letters WHERE id = 3 FOR UPDATE`)
	require.NoError(t, err)
	ended := make(chan result, 1)
	go func() { ended <- s.semel(t, "dlq", "replay", "-consumer", "shipping", "-rate", "1000/s", "-yes") }()
	letters := dlq.NewStore(s.db.Schema)
	for _, id := range []int64{1, 2} {
		testkit.Await(t, "a replaying letter", func() bool {
			l, err := letters.Load(t.Context(), s.db.Pool, id)
			return err == nil && l.State == dlq.Replaying
		})
		_, err = in.Replay(t.Context(), id) // stands in for a worker
		require.NoError(t, err)
	}
	require.NoError(t, begins.Commit(t.Context()))
	r := <-ended
	require.Zero(t, r.code, r.stderr)
	requireGolden(t, "replay_superseded.txt", r.stdout)

	require.Contains(t, mustRun(t, s.db, "dlq", "show", "1"), "\nstate           resolved\noutcome         superseded: a newer version was already handled, so this had no effect\n")
	require.Contains(t, mustRun(t, s.db, "dlq", "show", "2"), "\nstate           resolved\noutcome         processed\n")
	require.NotContains(t, mustRun(t, s.db, "dlq", "show", "3"), "outcome")
	var shown struct{ Outcome string }
	require.NoError(t, json.Unmarshal([]byte(mustRun(t, s.db, "dlq", "show", "1", "-json")), &shown))
	require.Equal(t, "superseded", shown.Outcome)

	outcome, err := in.Replay(t.Context(), 3)
	require.NoError(t, err)
	require.Equal(t, handler.Superseded, outcome)
	require.ElementsMatch(t, []string{"m2", "m4", "m5"}, s.effects(t))
}
