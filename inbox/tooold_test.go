package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// purged marks the consumer's records older than age as purged.
func (b *testBundle) purged(t *testing.T, age string) {
	t.Helper()
	b.Exec(t, `INSERT INTO consumers (id, name, purged_before) VALUES (consumer_id('shipping'), 'shipping', clock_timestamp() - $1::text::interval)
		ON CONFLICT (id) DO UPDATE SET purged_before = excluded.purged_before`, age)
}

// A message whose record may have been purged becomes a dead letter without
// running. Other messages are handled normally.
func TestTooOld(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		msg    *handler.Message
		purged string // empty means never purged
		cfg    inbox.Config
		want   handler.Outcome
	}{
		{name: "BeforeThePurge", msg: inboxkit.Old("evt_1", 20*day), purged: "14 days", want: handler.Dead},
		{name: "Before", msg: inboxkit.Old("evt_1", 2*day+time.Minute), purged: "2 days", want: handler.Dead},
		{name: "After", msg: inboxkit.Old("evt_1", 2*day-time.Hour), purged: "2 days", want: handler.Processed},
		{name: "AfterThePurge", msg: inboxkit.Old("evt_1", 13*day), purged: "14 days", want: handler.Processed},
		{name: "NothingWasPurged", msg: inboxkit.Old("evt_1", 1000*day), want: handler.Processed},
		{name: "Young", msg: inboxkit.Old("evt_1", time.Hour), purged: "14 days", want: handler.Processed},
		{name: "NoTime", msg: message("evt_1"), purged: "14 days", want: handler.Processed},
		{name: "TooOldRun", msg: inboxkit.Old("evt_1", 20*day), purged: "14 days", cfg: inbox.Config{TooOld: inbox.TooOldRun}, want: handler.Processed},
		{name: "StillRecorded", msg: inboxkit.Old("known", 20*day), purged: "14 days", want: handler.Duplicate},
		{name: "RecordedWithOtherPayload", msg: &handler.Message{ID: "known", Origin: handler.Origin{Time: time.Now().Add(-20 * day)}}, purged: "14 days", want: handler.Mismatch},
		{name: "NoUsableID", msg: inboxkit.Old("", 20*day), purged: "14 days", want: handler.Dead},
	}
	for _, tt := range tests {
		for _, prepared := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s/Prepare=%t", tt.name, prepared), func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				cfg := tt.cfg
				var prepares atomic.Int32
				if prepared {
					cfg.Prepare = func(context.Context, *handler.Message) error {
						prepares.Add(1)
						return nil
					}
				}
				in := b.Inbox(t, effect, cfg)
				_, err := in.Process(t.Context(), message("known"))
				require.NoError(t, err)
				if tt.purged != "" {
					b.purged(t, tt.purged)
				}
				prepares.Store(0)

				outcome, err := in.Process(t.Context(), tt.msg)
				require.NoError(t, err)
				require.Equal(t, tt.want, outcome)

				ran := 0
				if tt.want == handler.Processed {
					ran = 1
				}
				require.Equal(t, ran, b.Count(t, `SELECT count(*) FROM effects WHERE message_id <> 'known'`))
				if prepared {
					require.EqualValues(t, ran, prepares.Load(), "Prepare must not repeat external effects")
				}
				if tt.want != handler.Dead || tt.msg.ID == "" {
					require.Zero(t, in.Stats().TooOld)
					require.Zero(t, b.Count(t, `SELECT count(*) FROM dead_letters WHERE reason = 'too_old'`))
					return
				}
				require.EqualValues(t, 1, in.Stats().TooOld)
				require.Zero(t, in.Stats().FailedAttempts)
				letter := b.Letters(t)[0]
				require.Equal(t, dlq.TooOld, letter.Reason)
				require.Zero(t, letter.Attempts)
				require.Equal(t, tt.msg.Payload, letter.Message.Payload)
				require.Contains(t, letter.Errors[0], "replay it if it was not")
				events := b.Events.Kinds(inbox.DeadLettered)
				require.Len(t, events, 1)
				require.Equal(t, "too_old", events[0].Reason)
				require.ErrorIs(t, events[0].Err, inbox.ErrTooOld)

				// An operator confirms that the message was never handled.
				replayed, err := in.Replay(t.Context(), letter.ID)
				require.NoError(t, err)
				require.Equal(t, handler.Processed, replayed)
				require.Equal(t, 1, b.Effects(t, "evt_1"))
				again, err := in.Process(t.Context(), tt.msg)
				require.NoError(t, err)
				require.Equal(t, handler.Duplicate, again)
			})
		}
	}
}

// A purge deletes a record while a copy's claim waits for it. The claim
// succeeds and must see the new purged_before, even if its snapshot is older.
func TestTooOld_PurgedWhileItWaits(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, level := range []pgx.TxIsoLevel{"", pgx.RepeatableRead, pgx.Serializable} {
		t.Run(string(level), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			in := b.InboxOn(t, b.Pool, "shipping", effect, inbox.Config{TxOptions: pgx.TxOptions{IsoLevel: level}, LockTimeout: deadline})
			msg := inboxkit.Old("evt_1", 20*day)
			_, err := in.Process(t.Context(), msg)
			require.NoError(t, err)
			b.Exec(t, `UPDATE processed_messages SET processed_at = processed_at - interval '19 days'`)
			purge, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer func() { _ = purge.Rollback(context.WithoutCancel(t.Context())) }()
			_, err = purge.Exec(t.Context(), `DELETE FROM processed_messages`)
			require.NoError(t, err)
			_, err = purge.Exec(t.Context(), `UPDATE consumers SET purged_before = clock_timestamp() - interval '19 days'`)
			require.NoError(t, err)

			outcome := make(chan handler.Outcome, 1)
			go func() {
				o, err := in.Process(t.Context(), msg)
				if err != nil {
					t.Error(err)
				}
				outcome <- o
			}()
			testkit.AwaitWithin(t, "a claim that waits for the lock", deadline, func() bool {
				return b.Count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event_type = 'Lock'`, b.Schema) > 0
			})
			require.NoError(t, purge.Commit(t.Context()))

			require.Equal(t, handler.Dead, <-outcome)
			require.Equal(t, 1, b.Effects(t, "evt_1"))
			require.Equal(t, dlq.TooOld, b.Letters(t)[0].Reason)
		})
	}
}

// An operator reset the consumer group to the start of a topic. After 100
// expired messages, intake pauses with an error and the rest stay in the
// broker. Only a restart resumes intake.
func TestTooOld_ManyInARow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.purged(t, "14 days")
	log := &testkit.Log{}
	in := b.Inbox(t, effect, inbox.Config{Workers: 4, Logger: slog.New(slog.NewTextHandler(log, nil))})
	src := &inboxkit.Pausing{Scripted: newScripted()}
	r := inboxkit.StartSource(t, in, src, src.Scripted)
	const all = 250
	for n := range all {
		require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(inboxkit.Old(fmt.Sprintf("evt_%d", n), 20*day), nil)))
	}

	require.Eventually(t, src.Paused.Load, deadline, tick)
	testkit.AwaitCount(t, "dead letters", 100, func() int { return b.Count(t, `SELECT count(*) FROM dead_letters`) })
	require.Eventually(t, func() bool { return log.Has("level=ERROR", "intake paused until restart", "TooOldRun") }, deadline, tick)
	require.Eventually(t, func() bool { return len(b.Events.Kinds(inbox.Paused)) == 1 }, deadline, tick)
	require.ErrorIs(t, b.Events.Kinds(inbox.Paused)[0].Err, inbox.ErrTooOld)
	require.True(t, in.Stats().Paused)
	require.Zero(t, in.Stats().Outages)

	r.Stop()
	require.NoError(t, r.Wait(t), "the drain does not wait for an operator")
	require.False(t, src.Paused.Load(), "the source may be run again")
	require.False(t, in.Stats().Paused)
	settled := 0
	for n := range all {
		switch answer := src.Answer(fmt.Sprintf("evt_%d", n)); answer {
		case "settled":
			settled++
		default:
			require.Equal(t, inbox.ErrDraining.Error(), answer)
		}
	}
	require.Equal(t, 100, settled)
	require.Equal(t, 100, b.Count(t, `SELECT count(*) FROM dead_letters WHERE reason = 'too_old'`))
	require.Zero(t, b.Count(t, `SELECT count(*) FROM effects`))
	require.EqualValues(t, 100, in.Stats().TooOld)

	// The operator decides that the messages were never handled.
	in = b.Inbox(t, effect, inbox.Config{TooOld: inbox.TooOldRun})
	again := newScripted()
	r = start(t, in, again)
	for n := range all {
		require.NoError(t, r.Sink.Deliver(t.Context(), again.Delivery(inboxkit.Old(fmt.Sprintf("evt_%d", n), 20*day), nil)))
	}
	testkit.AwaitCount(t, "processed messages", all-100, func() int64 { return in.Stats().Processed })
	testkit.AwaitCount(t, "duplicates", 100, func() int64 { return in.Stats().Duplicates })
	r.Stop()
	require.NoError(t, r.Wait(t))
}

// A handled message resets the count of consecutive expired messages.
func TestTooOld_NotInARow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.purged(t, "14 days")
	in := b.Inbox(t, effect, inbox.Config{Workers: 1})
	queue := memory.NewQueue("payments")
	var msgs []*handler.Message
	for n := range 160 {
		msgs = append(msgs, inboxkit.Old(fmt.Sprintf("old_%d", n), 20*day))
		if n%80 == 79 {
			msgs = append(msgs, message(fmt.Sprintf("young_%d", n)))
		}
	}
	require.NoError(t, errors.Join(queue.Publish(t.Context(), msgs)...))
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := make(chan error, 1)
	go func() { done <- in.Run(ctx, memory.NewSource(queue)) }()
	waiting, stop := context.WithTimeout(t.Context(), 3*deadline)
	defer stop()
	require.NoError(t, queue.Wait(waiting))
	cancel()
	require.NoError(t, <-done)

	require.EqualValues(t, 160, in.Stats().TooOld)
	require.EqualValues(t, 2, in.Stats().Processed)
	require.Empty(t, b.Events.Kinds(inbox.Paused))
}

// Process has no source to pause. It returns ErrTooOld for each further expired
// message, until another message is handled.
func TestTooOld_ManyThroughProcess(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.purged(t, "14 days")
	in := b.Inbox(t, effect, inbox.Config{})
	for n := range 100 {
		outcome, err := in.Process(t.Context(), inboxkit.Old(fmt.Sprintf("evt_%d", n), 20*day))
		require.NoError(t, err)
		require.Equal(t, handler.Dead, outcome)
	}
	for range 2 {
		_, err := in.Process(t.Context(), inboxkit.Old("evt_100", 20*day))
		require.ErrorIs(t, err, inbox.ErrTooOld)
		require.ErrorContains(t, err, "after 100 in a row")
	}
	require.Len(t, b.Letters(t), 100)

	_, err := in.Process(t.Context(), message("young"))
	require.NoError(t, err)
	outcome, err := in.Process(t.Context(), inboxkit.Old("evt_100", 20*day))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
}

// After a purge, messages with a timestamp of 0 or in seconds became dead
// letters and paused the consumer. Such a time is unknown, for every source.
func TestTooOld_ImplausibleTime(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	b.purged(t, "14 days")
	now := time.Now()
	for _, millis := range []int64{0, -1, 1, now.Unix(), 9_999_999_999, now.UnixMicro(), now.UnixNano()} {
		msg := message(fmt.Sprint("evt_", millis))
		msg.Origin.Time = time.UnixMilli(millis)
		requireProcessedAs(t, in, msg, handler.Processed)
	}
	requireProcessedAs(t, in, inboxkit.Old("historic", 40*365*day), handler.Dead)
}
