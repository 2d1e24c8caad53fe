package inbox_test

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestShadow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := map[string]func(*testing.T, *testBundle, *inbox.Inbox, []*handler.Message) error{
		"ProcessBatch": func(t *testing.T, _ *testBundle, in *inbox.Inbox, msgs []*handler.Message) error {
			t.Helper()
			_, err := in.ProcessBatch(t.Context(), msgs)
			return err
		},
		"StoreAll": func(t *testing.T, _ *testBundle, in *inbox.Inbox, msgs []*handler.Message) error {
			t.Helper()
			_, err := in.StoreAll(t.Context(), msgs)
			return err
		},
		"StoreTx": func(t *testing.T, b *testBundle, in *inbox.Inbox, msgs []*handler.Message) error {
			t.Helper()
			return pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) (errs error) {
				for _, msg := range msgs {
					_, err := in.StoreTx(t.Context(), tx, msg)
					errs = errors.Join(errs, err)
				}
				return errs
			})
		},
	}
	for name, accept := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var logged strings.Builder
			in := b.Inbox(t, effect, inbox.Config{Shadow: true, MaxBatch: 10, Logger: slog.New(slog.NewTextHandler(&logged, nil))})

			require.NoError(t, accept(t, b, in, []*handler.Message{message("a"), message("a"), message("a"), message("b")}))
			require.NoError(t, accept(t, b, in, []*handler.Message{{ID: "a", Payload: []byte("changed")}, message("b"), message("")}))

			require.Equal(t, 3, strings.Count(logged.String(), "would_be=duplicate"))
			require.Equal(t, []int64{3, 2}, []int64{in.Stats().ShadowDuplicates, in.Stats().ShadowRejected})
			works(t, in)
			testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
			require.Equal(t, []int{4, 2, 1}, []int{b.Effects(t, "a"), b.Effects(t, "b"), b.Effects(t, "")})
			require.Empty(t, b.Letters(t))
			require.Equal(t, []handler.Outcome{handler.Duplicate}, processAll(t, b.Inbox(t, effect, inbox.Config{}), message("a")), "after the switch")
		})
	}
}

// Shadow mode ran a message under a random id, although its own id was free.
// Its redelivery after that mode became a dead letter, whose replay doubled the effect.
func TestShadow_RedeliveryAfterTheMode(t *testing.T) {
	t.Parallel()

	blank := plainRecord("t/0/1")
	blank.ID = " "
	tests := map[string]struct{ earlier, msg *handler.Message }{
		"TwoIDs":     {earlier: &handler.Message{ID: "a0"}, msg: &handler.Message{ID: "a1", AliasID: "a0"}},
		"Resent":     {earlier: &handler.Message{ID: "a1", AliasID: "a0"}, msg: &handler.Message{ID: "a2", AliasID: "a0"}},
		"AliasOwner": {earlier: &handler.Message{ID: "a1", AliasID: "a0"}, msg: &handler.Message{ID: "a0"}},
		"Mismatch":   {earlier: message("a0"), msg: &handler.Message{ID: "a0", Payload: []byte("changed")}},
		"UnusableID": {earlier: message("a0"), msg: blank},
	}
	for way, accept := range inboxkit.WaysToAccept() {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			for name, tt := range tests {
				var runs atomic.Int64
				count := func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
					if msg.ID == tt.msg.ID && bytes.Equal(msg.Payload, tt.msg.Payload) {
						runs.Add(1)
					}
					return nil
				}
				shadow := b.InboxOn(t, b.Pool, name, count, inbox.Config{Shadow: true, MaxBatch: 10})
				requireOutcome(t, shadow, tt.earlier, handler.Processed)
				b.PassDays(t, 13)

				for range 2 {
					require.Contains(t, []handler.Outcome{handler.Processed, handler.Stored}, accept(t, b.Bundle, shadow, tt.msg), name)
				}
				stop := works(t, shadow)
				testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
				stop()
				require.GreaterOrEqual(t, runs.Load(), int64(2), "%s: shadow mode skips nothing", name)
				require.EqualValues(t, 2, shadow.Stats().ShadowDuplicates+shadow.Stats().ShadowRejected, "%s: once for each delivery", name)
				b.PassDays(t, 2)
				b.PurgeRecords(t)

				require.Equal(t, handler.Duplicate, accept(t, b.Bundle, b.InboxOn(t, b.Pool, name, count, inbox.Config{}), asRedelivery(tt.msg)), name)
			}
			require.Empty(t, b.Letters(t))
		})
	}
}

func TestShadow_FailingCopyBecomesADeadLetter(t *testing.T) {
	t.Parallel()

	b := setup(t)
	healthy := b.Inbox(t, effect, inbox.Config{Shadow: true})
	failing := b.Inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("refused") }, inbox.Config{Shadow: true, Retry: inbox.Retry{Attempts: 2}})
	processAll(t, healthy, message("a"))

	require.Equal(t, []handler.Outcome{handler.Dead}, processAll(t, failing, message("a")))
	_, err := healthy.Replay(t.Context(), b.Letters(t)[0].ID)

	require.NoError(t, err)
	require.EqualValues(t, 1, failing.Stats().ShadowDuplicates, "once for both attempts")
	require.Equal(t, 2, b.Effects(t, "a"))
}

func TestShadow_Limits(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{Shadow: true, MaxPayload: 100})
	for _, id := range []string{"large", ""} {
		large := &handler.Message{ID: id, Key: []byte("k"), Payload: make([]byte, 101)}
		require.Equal(t, []handler.Outcome{handler.Dead, handler.Duplicate}, processAll(t, in, large, asRedelivery(large)), "id %q", id)
	}

	b.Exec(t, `UPDATE consumers SET purged_before = now()`)
	expired := message("expired")
	expired.Origin.Time = time.Now().AddDate(0, -1, 0)
	require.Equal(t, []handler.Outcome{handler.Processed}, processAll(t, in, expired))
	require.EqualValues(t, 1, in.Stats().ShadowRejected)
	require.Equal(t, []handler.Outcome{handler.Duplicate}, processAll(t, b.Inbox(t, effect, inbox.Config{}), message("expired")))

	_, err := inbox.New(b.Pool, "shipping", effect, inbox.Config{Shadow: true, Prepare: func(context.Context, *handler.Message) error { return nil }})
	require.ErrorContains(t, err, "Shadow and Prepare")
}

// Each delivery of a copy has a new random id. Its stalls were counted under that id, so
// they never reached their bound. Ten deliveries also looked like ten different messages
// with a common fault, for which no message spends an attempt.
func TestShadow_StallingCopyBecomesADeadLetter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in, _ := b.stalling(t, effect, inbox.Config{Shadow: true, QuickAttempts: 1})
	requireOutcome(t, in, message("a"), handler.Processed)
	b.failsAtCommit(t)

	// The test decides when the stalls are old enough, so the server's speed does not matter.
	inbox.StallAge(in, time.Hour)
	for range max(policy.MaxStalls, policy.ManyStalled+1) {
		_, err := in.Process(t.Context(), message("a"))
		require.ErrorIs(t, err, inbox.ErrOutage)
	}
	inbox.StallAge(in, 0)

	testkit.AwaitWithin(t, "a settled copy", deadline, func() bool {
		_, err := in.Process(t.Context(), message("a"))
		return err == nil
	})

	b.onlyLetter(t, "tablespace is full")
}

// The replay of a mismatch has a row in the inbox, but no record yet. A further copy of that mismatch
// could not be stored under the same id, and was refused as if its key were full.
func TestShadow_MismatchWhoseReplayWaits(t *testing.T) {
	t.Parallel()

	for _, way := range []string{"Store", "StoreTx"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			b, other := setup(t), message("m1")
			other.Payload = []byte(`{"other":true}`)
			plain, inShadow := b.Inbox(t, effect, inbox.Config{}), b.Inbox(t, effect, inbox.Config{Shadow: true})
			requireOutcome(t, plain, message("m1"), handler.Processed)
			requireOutcome(t, plain, other, handler.Mismatch)
			require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))

			var err error
			if way == "Store" {
				_, err = inShadow.Store(t.Context(), other)
			} else {
				err = pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
					_, err := inShadow.StoreTx(t.Context(), tx, other)
					return err
				})
			}

			require.NoError(t, err)
			require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM inbox_messages`), "the replay and the copy")
		})
	}
}

// The copy must not run first: if it died, it could not be parked, because the waiting replay has the row of its id.
func TestShadow_StrictCopyWaitsBehindTheReplay(t *testing.T) {
	t.Parallel()

	b, first, other := setup(t), message("m1"), message("m1")
	first.Key, other.Key, other.Payload = []byte("k"), []byte("k"), []byte(`{"other":true}`)
	plain := b.Inbox(t, effect, inbox.Config{Ordering: inbox.Strict})
	requireOutcome(t, plain, first, handler.Processed)
	requireOutcome(t, plain, other, handler.Mismatch)
	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
	refuse := func(context.Context, pgx.Tx, *handler.Message) error { return handler.Permanent(errors.New("refused")) }

	requireOutcome(t, b.Inbox(t, refuse, inbox.Config{Shadow: true, Ordering: inbox.Strict}), other, handler.Stored)

	require.Equal(t, 2, b.Count(t, `SELECT count(*) FROM inbox_messages`), "the replay and the copy")
	require.Len(t, b.Letters(t), 1)
}
