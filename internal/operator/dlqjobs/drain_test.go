package dlqjobs_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

const garbage = consoletest.Garbage

// drainBundle is a consumer whose garbage an operator drops with action.
type drainBundle struct {
	*consoletest.Ledger
	store  dlqjobs.Store
	action dlqjobs.Action
}

func setupDrain(t *testing.T, action dlqjobs.Action) *drainBundle {
	t.Helper()
	l := consoletest.NewLedger(t, action == dlqjobs.Remove)
	return &drainBundle{Ledger: l, store: dlqjobs.New(l.Schema), action: action}
}

// eachDrop runs a test for a discard and for a removal.
func eachDrop(t *testing.T, test func(t *testing.T, b *drainBundle)) {
	t.Helper()
	services.Slow(t)
	for _, action := range []dlqjobs.Action{dlqjobs.Discard, dlqjobs.Remove} {
		t.Run(string(action), func(t *testing.T) {
			t.Parallel()
			test(t, setupDrain(t, action))
		})
	}
}

// selectGarbage selects the largest cause.
func (b *drainBundle) selectGarbage(t *testing.T) dlqjobs.Selection {
	t.Helper()
	if b.action == dlqjobs.Remove {
		return b.removal(t).Selection
	}
	groups, err := dlqstore.New(b.Schema).Groups(t.Context(), b.Pool, dlq.Filter{})
	require.NoError(t, err)
	sel, err := b.store.Select(t.Context(), b.Pool, dlq.Filter{Group: groups.List[0].ID})
	require.NoError(t, err)
	return sel
}

func (b *drainBundle) removal(t *testing.T) dlqjobs.Removal {
	t.Helper()
	survey, err := retrying.NewStore(b.Schema).Survey(t.Context(), b.Pool, retrying.Filter{})
	require.NoError(t, err)
	r, err := b.store.SelectRetrying(t.Context(), b.Pool, dlqjobs.RetryFilter{Group: survey.Groups[0].ID})
	require.NoError(t, err)
	return r
}

func (b *drainBundle) start(t *testing.T, sel dlqjobs.Selection, cfg dlqjobs.Config) int64 {
	t.Helper()
	cfg.Action, cfg.By = b.action, "ann"
	job, err := b.store.Start(t.Context(), b.Pool, sel, cfg)
	require.NoError(t, err)
	return job.ID
}

// drive returns the ended job, and what it has left.
func (b *drainBundle) drive(t *testing.T, id int64) (dlqjobs.Job, dlqjobs.Backlog) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	job, err := b.store.Drive(ctx, b.Pool, id, nil)
	require.NoError(t, err)
	left, err := b.store.Backlog(ctx, b.Pool, &job)
	require.NoError(t, err)
	return job, left
}

// Garbage waits behind garbage. Unless the operator asks for more, a job drops only the selected message.
func TestDrain_OnlyOnRequest(t *testing.T) {
	t.Parallel()

	eachDrop(t, func(t *testing.T, b *drainBundle) {
		b.Add(t, "a", 0, garbage, "ok", garbage)
		b.Replica(t)
		b.AwaitFailed(t, 1)

		job, _ := b.drive(t, b.start(t, b.selectGarbage(t), dlqjobs.Config{}))

		require.Equal(t, dlqjobs.Done, job.State)
		b.AwaitFailed(t, 1)
		require.Equal(t, []string{"a-0"}, b.Dropped(t))
	})
}

// Garbage of the same cause is stored after the preview, and on a key that was not selected. The job drops
// neither, and records each of its own for the operator.
func TestDrain_LeavesLaterMessagesAndOtherKeys(t *testing.T) {
	t.Parallel()

	eachDrop(t, func(t *testing.T, b *drainBundle) {
		b.Add(t, "a", 0, garbage, "ok", garbage)
		b.Add(t, "b", 0, garbage, garbage)
		stop := b.Replica(t)
		b.AwaitFailed(t, 2)
		stop()
		b.Add(t, "c", 0, garbage)
		sel := b.selectGarbage(t)
		b.Add(t, "a", 3, garbage)
		b.Replica(t)
		b.AwaitFailed(t, 3)

		job, _ := b.drive(t, b.start(t, sel, dlqjobs.Config{Drain: true, Note: "test entries"}))

		require.Equal(t, dlqjobs.Done, job.State)
		require.Equal(t, []int64{2, 3, 4}, []int64{job.Selected, job.Behind, job.Started})
		b.AwaitFailed(t, 2)
		require.Equal(t, []string{"a-0", "a-2", "b-0", "b-1"}, b.Dropped(t))
		decisions, err := audit.NewStore(b.Schema).List(t.Context(), b.Pool, audit.Filter{Consumer: "ledger"})
		require.NoError(t, err)
		var recorded []string
		for _, d := range decisions {
			recorded = append(recorded, d.By+" "+string(d.Action))
		}
		require.Equal(t, []string{"ann discard", "ann discard", "ann discard", "ann discard", "ann note"}, recorded)
		require.Zero(t, b.Count(t, `SELECT count(*) FROM dead_letter_job_messages`), "a finished job keeps no list of messages")
	})
}

// A transaction stores garbage before the decision, and commits after it. Its seq and its time are earlier than
// those of a message that the job covers, but the operator could not know of it. So it stays, and blocks the key.
func TestDrain_LeavesALateCommit(t *testing.T) {
	t.Parallel()

	eachDrop(t, func(t *testing.T, b *drainBundle) {
		b.Add(t, "a", 0, garbage, garbage, "ok")
		b.Replica(t)
		b.AwaitFailed(t, 1)
		// The row is hidden and restored with its seq, because the storing calls of a key may wait for each other.
		b.Exec(t, `CREATE TABLE late AS SELECT * FROM inbox_messages WHERE message_text = 'a-1';
			DELETE FROM inbox_messages WHERE message_text = 'a-1'`)
		var id int64
		require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
			_, err := tx.Exec(t.Context(), `INSERT INTO inbox_messages OVERRIDING SYSTEM VALUE SELECT * FROM late`)
			id = b.start(t, b.selectGarbage(t), dlqjobs.Config{Drain: true})
			return err
		}))

		job, left := b.drive(t, id)

		require.Equal(t, dlqjobs.Blocked, job.Cause)
		require.Equal(t, []string{"a-0"}, b.Dropped(t))
		require.EqualValues(t, 1, left.Messages)
	})
}

// Two of three keys run into other causes. The job drains the third, stops, and names the blockers. After
// an operator has dropped them, the job continues with the garbage behind them.
func TestDrain_AnotherCause(t *testing.T) {
	t.Parallel()

	eachDrop(t, func(t *testing.T, b *drainBundle) {
		b.Add(t, "a", 0, garbage, consoletest.Refused, garbage)
		b.Add(t, "b", 0, garbage, consoletest.Deferred, "ok")
		b.Add(t, "c", 0, garbage, garbage, garbage, "ok")
		b.Replica(t)
		b.AwaitFailed(t, 3)

		job, left := b.drive(t, b.start(t, b.selectGarbage(t), dlqjobs.Config{Drain: true}))

		require.Equal(t, dlqjobs.Blocked, job.Cause)
		require.Equal(t, []string{"a-0", "b-0", "c-0", "c-1", "c-2"}, b.Dropped(t))
		letter := b.Count(t, `SELECT id FROM dead_letters WHERE state = 'open'`)
		require.Equal(t, dlqjobs.Backlog{Messages: 4, BlockedKeys: 2, Blockers: []dlqjobs.Blocker{
			{Seq: left.Blockers[0].Seq, Key: "a", LetterID: letter, Error: "the account is closed"},
			{Seq: left.Blockers[1].Seq, Key: "b", Error: "the account is locked"},
		}, Consumer: "ledger", Obstacle: "2 keys are blocked by another cause, or by a later message."}, left)

		inboxes := inboxstore.New(b.Schema)
		for _, blocker := range left.Blockers {
			m, err := inboxes.LoadSeq(t.Context(), b.Pool, blocker.Seq)
			require.NoError(t, err)
			_, err = inboxes.Remove(t.Context(), b.Pool, []inboxstore.Record{m.Record}, "ben")
			require.NoError(t, err)
		}
		_, err := b.store.Resume(t.Context(), b.Pool, job.ID, "ben")
		require.NoError(t, err)
		job, _ = b.drive(t, job.ID)
		require.Equal(t, dlqjobs.Done, job.State)
		require.EqualValues(t, 6, job.Started)
		require.Equal(t, []string{"c-3", "b-2"}, b.Effects(t))
	})
}

// No process handles the messages behind the selected one. The job does not wait for ever: it drops the
// selected message, and stops with the reason and the rest.
func TestDrain_ConsumerDoesNotRun(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, sql string
		wait      time.Duration
		want      dlqjobs.Cause
	}{
		{name: "Stopped", sql: `SELECT`, wait: time.Second, want: dlqjobs.NoConsumer},
		{name: "Killed", sql: `UPDATE activity_processes SET stopped_at = NULL, seen_at = now() - interval '1 minute'`, wait: time.Second, want: dlqjobs.NoConsumer},
		{name: "Frozen", sql: `UPDATE activity_processes SET stopped_at = NULL, seen_at = now() + interval '1 hour'`, wait: time.Second, want: dlqjobs.Stalled},
		{name: "Paused", sql: `UPDATE activity_processes SET stopped_at = NULL; UPDATE consumers SET paused_at = now()`, wait: time.Hour, want: dlqjobs.NoConsumer},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			eachDrop(t, func(t *testing.T, b *drainBundle) {
				b.Add(t, "a", 0, garbage, "ok", garbage)
				stop := b.Replica(t)
				b.AwaitFailed(t, 1)
				stop()
				b.Exec(t, tt.sql)

				job, left := b.drive(t, b.start(t, b.selectGarbage(t), dlqjobs.Config{Drain: true, TryWait: tt.wait}))

				require.Equal(t, tt.want, job.Cause)
				require.Equal(t, []string{"a-0"}, b.Dropped(t))
				require.Equal(t, []int64{2, 0}, []int64{left.Total(), left.BlockedKeys})
			})
		})
	}
}

// afterBegin is a database in which another session commits sql right after each BEGIN.
type afterBegin struct {
	*pgxpool.Pool
	sql string
}

func (db afterBegin) BeginTx(ctx context.Context, options pgx.TxOptions) (pgx.Tx, error) {
	tx, err := db.Pool.BeginTx(ctx, options)
	if err != nil {
		return nil, err
	}
	if _, err := db.Exec(ctx, db.sql); err != nil {
		return nil, errors.Join(err, tx.Rollback(ctx))
	}
	return tx, nil
}

// The backlog is an hour old. Its next message becomes ready just while the job looks at it, or is delayed
// for a moment. It blocks nothing, so the job must wait for the consumer.
func TestDrain_OldBacklogIsNotBlocked(t *testing.T) {
	t.Parallel()

	for name, delay := range map[string]string{"JustReadied": "0", "BrieflyDelayed": "5 seconds"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			eachDrop(t, func(t *testing.T, b *drainBundle) {
				b.Add(t, "a", 0, garbage, "ok")
				stop := b.Replica(t)
				b.AwaitFailed(t, 1)
				stop()
				b.Exec(t, `UPDATE inbox_messages SET stored_at = stored_at - interval '1 hour'`)
				id := b.start(t, b.selectGarbage(t), dlqjobs.Config{Drain: true, TryWait: time.Second})
				db := afterBegin{b.Pool, `UPDATE inbox_messages SET ready_at = clock_timestamp() + '` + delay + `'
					WHERE message_text = 'a-1' AND ready_at IS NOT NULL`}

				job, err := b.store.Drive(t.Context(), db, id, nil)

				require.NoError(t, err)
				require.Equal(t, dlqjobs.NoConsumer, job.Cause)
			})
		})
	}
}

// An operator removes a message that was postponed without an error. The one behind it becomes ready just while
// the job looks at it. That is no postponement, so the message must stay.
func TestRemove_PostponedLeavesAReadyMessage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDrain(t, dlqjobs.Remove)
	b.Add(t, "a", 0, "ok", "ok")
	b.Exec(t, `UPDATE inbox_messages SET ready_at = now() + interval '1 hour' WHERE message_text = 'a-0'`)
	id := b.start(t, b.selectGarbage(t), dlqjobs.Config{Drain: true, TryWait: time.Second})
	db := afterBegin{b.Pool, `UPDATE inbox_messages SET ready_at = clock_timestamp() WHERE message_text = 'a-1' AND ready_at IS NOT NULL`}

	_, err := b.store.Drive(t.Context(), db, id, nil)

	require.NoError(t, err)
	require.Equal(t, []string{"a-0"}, b.Dropped(t))
}

// A message of StoreTx is ready although it waits behind its key. The preview counts it, and the job covers it.
func TestDrain_ReadyMessageBehind(t *testing.T) {
	t.Parallel()

	eachDrop(t, func(t *testing.T, b *drainBundle) {
		b.Add(t, "a", 0, garbage, garbage)
		stop := b.Replica(t)
		b.AwaitFailed(t, 1)
		stop()
		b.Exec(t, `UPDATE inbox_messages SET ready_at = now() WHERE message_text = 'a-1'`)
		if b.action == dlqjobs.Remove {
			require.EqualValues(t, 1, b.removal(t).Behind)
		} else {
			behind, err := dlqstore.New(b.Schema).Behind(t.Context(), b.Pool, 1)
			require.NoError(t, err)
			require.Equal(t, map[int64]int64{1: 1}, behind)
		}
		id := b.start(t, b.selectGarbage(t), dlqjobs.Config{Drain: true})
		b.Replica(t)

		b.drive(t, id)

		require.Equal(t, []string{"a-0", "a-1"}, b.Dropped(t))
	})
}

// Without an order, no message waits behind another. A removal takes each selected message, also one without a
// key or behind another cause, and needs no running consumer. It leaves one whose error has changed.
func TestRemove_BestEffort(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDrain(t, dlqjobs.Remove)
	b.Config.Ordering = inbox.BestEffort
	b.Add(t, "a", 0, consoletest.Deferred, garbage, garbage, garbage)
	b.Add(t, "", 0, garbage)
	stop := b.Replica(t)
	b.AwaitFailed(t, 5)
	stop()
	b.Exec(t, `UPDATE inbox_messages SET errors = '{"entry 1 has no amount"}' WHERE message_text = '-0'`)
	r := b.removal(t)
	require.Equal(t, []int64{4, 0}, []int64{r.Count, r.Behind})
	id := b.start(t, r.Selection, dlqjobs.Config{Drain: true})
	b.Exec(t, `UPDATE inbox_messages SET errors = '{timeout}' WHERE message_text = 'a-2'`)

	job, _ := b.drive(t, id)

	require.Equal(t, dlqjobs.Done, job.State)
	require.Equal(t, []string{"-0", "a-1", "a-3"}, b.Dropped(t))
}

// A handler is running the selected message, and holds its claim. The removal gives way, and its wait is bounded.
// After the handler has rolled back, the continued job removes the message.
func TestRemove_RunningHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDrain(t, dlqjobs.Remove)
	b.Add(t, "a", 0, garbage)
	b.Replica(t)
	b.AwaitFailed(t, 1)
	id := b.start(t, b.selectGarbage(t), dlqjobs.Config{TryWait: time.Second})
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `SELECT FROM processed_messages FOR UPDATE`)
		job, left := b.drive(t, id)
		require.Equal(t, dlqjobs.Stalled, job.Cause)
		require.EqualValues(t, 1, left.Messages)
		return err
	}))

	_, err := b.store.Resume(t.Context(), b.Pool, id, "ann")
	require.NoError(t, err)
	b.drive(t, id)
	require.Equal(t, []string{"a-0"}, b.Dropped(t))
}

// The replay of a dead letter waits for a retry. A removal discards that letter, and frees the key.
func TestRemove_RetryingReplay(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDrain(t, dlqjobs.Remove)
	b.Add(t, "a", 0, consoletest.Refused, "ok")
	b.Replica(t)
	b.AwaitFailed(t, 1)
	require.NoError(t, b.store.Edit(t.Context(), b.Pool, 1, []byte(garbage), "ben"))
	b.AwaitFailed(t, 1)

	job, _ := b.drive(t, b.start(t, b.selectGarbage(t), dlqjobs.Config{Drain: true}))

	require.Equal(t, dlqjobs.Done, job.State)
	require.Equal(t, []string{"a-0"}, b.Dropped(t))
	require.Equal(t, []string{"a-1"}, b.Effects(t))
}

func TestStart_RefusesMisplacedDrain(t *testing.T) {
	t.Parallel()

	b := setupDrain(t, dlqjobs.Discard)
	const group = "0123456789ab"
	tests := []struct {
		name string
		sel  dlqjobs.Selection
		cfg  dlqjobs.Config
	}{
		{"NoGroup", dlqjobs.Selection{Filter: dlq.Filter{Consumer: "ledger"}}, dlqjobs.Config{Action: dlqjobs.Discard, Drain: true}},
		{"Limit", dlqjobs.Selection{Filter: dlq.Filter{Group: group, Limit: 5}}, dlqjobs.Config{Action: dlqjobs.Discard, Drain: true}},
		{"Replay", dlqjobs.Selection{Filter: dlq.Filter{Group: group}}, dlqjobs.Config{Action: dlqjobs.Replay, Drain: true}},
		{"RemoveLetters", dlqjobs.Selection{Filter: dlq.Filter{Group: group}}, dlqjobs.Config{Action: dlqjobs.Remove}},
		{"DiscardRetrying", dlqjobs.Selection{Retrying: group}, dlqjobs.Config{Action: dlqjobs.Discard}},
	}
	for _, tt := range tests {
		_, err := b.store.Start(t.Context(), b.Pool, tt.sel, tt.cfg)
		require.ErrorIs(t, err, dlqjobs.ErrInvalid, tt.name)
	}
}

// A removal drains a key whose next message has the same error, but has become a dead letter. The job does not
// call that another cause.
func TestDrain_SameErrorInADeadLetter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDrain(t, dlqjobs.Remove)
	b.Add(t, "a", 0, garbage, garbage, "ok")
	stop := b.Replica(t)
	b.AwaitFailed(t, 1)
	stop()
	b.Config.Retry.Attempts = 1
	b.Replica(t)

	_, left := b.drive(t, b.start(t, b.selectGarbage(t), dlqjobs.Config{Drain: true}))

	require.Contains(t, left.Obstacle, "has failed with the same error, but is a dead letter")
	require.NotContains(t, left.Obstacle, "another cause")
}

// The list of a removal travels in a form. Its largest size, with wide gaps between the messages, must come back whole.
func TestSelection_TokenHoldsTheLargestList(t *testing.T) {
	t.Parallel()

	sel := dlqjobs.Selection{Retrying: "0123456789ab", Search: "EUR", Count: dlqjobs.MaxInToken, At: time.Unix(1, 0).UTC()}
	for n := range int64(dlqjobs.MaxInToken) {
		sel.Seqs = append(sel.Seqs, 1<<50+n*1_000_000_000)
	}

	parsed, err := dlqjobs.ParseSelection(sel.Token())

	require.NoError(t, err)
	require.Equal(t, sel, parsed)
}

// More messages have the cause than a form can hold. The removal takes the oldest, and counts the others.
func TestRemove_Limit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDrain(t, dlqjobs.Remove)
	for _, key := range []string{"a", "b", "c"} {
		b.Add(t, key, 0, garbage)
	}
	b.Replica(t)
	b.AwaitFailed(t, 3)

	r, err := b.store.SelectRetrying(t.Context(), b.Pool, dlqjobs.RetryFilter{Group: b.removal(t).Retrying, Limit: 2})
	require.NoError(t, err)
	b.drive(t, b.start(t, r.Selection, dlqjobs.Config{}))

	require.Equal(t, []int64{2, 1}, []int64{r.Count, r.Beyond})
	require.Equal(t, []string{"a-0", "b-0"}, b.Dropped(t))
}
