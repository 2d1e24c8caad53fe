package inbox_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// A privilege revoked at run time is logged as an outage and spends no attempt.
func TestFault_PrivilegeRevokedWhileRunning(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool := b.AsApplication(t)
	right := `UPDATE, INSERT ON ` + pgx.Identifier{b.Schema, "processed_messages"}.Sanitize()
	role := pool.Config().ConnConfig.User
	logged := &testkit.Log{}
	in := b.InboxOn(t, pool, "shipping", effect, inbox.Config{Logger: slog.New(slog.NewTextHandler(logged, nil))})
	src := newScripted()
	r := start(t, in, src)

	b.Exec(t, `REVOKE `+right+` FROM `+role)
	require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(message("evt_1"), nil)))
	require.Eventually(t, func() bool {
		return logged.Has("database unavailable", "permission denied for table processed_messages", "42501")
	}, deadline, tick)
	require.Empty(t, src.Answer("evt_1"))
	b.Exec(t, `GRANT `+right+` TO `+role)

	require.Eventually(t, func() bool { return src.Answer("evt_1") == "settled" }, deadline, tick)
	r.Stop()
	require.NoError(t, r.Wait(t))
	require.Zero(t, in.Stats().FailedAttempts)
	require.Empty(t, b.Letters(t))
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// The application privileges from semel migrate grants are sufficient for the
// engine.
func TestGrants_ApplicationRunsTheEngine(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.requireWholeEngine(t, b.AsApplication(t))
}

// requireWholeEngine requires that each statement of the engine works on pool.
func (b *testBundle) requireWholeEngine(t *testing.T, pool *pgxpool.Pool) {
	t.Helper()
	var fixed atomic.Bool
	in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == "broken" && !fixed.Load() {
			return handler.Permanent(errors.New("broken"))
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Prepare: func(context.Context, *handler.Message) error { return nil }})

	process := func(want handler.Outcome, msg *handler.Message) {
		t.Helper()
		outcome, err := in.Process(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, want, outcome)
	}
	process(handler.Processed, message("evt_1"))
	process(handler.Duplicate, message("evt_1"))
	process(handler.Mismatch, &handler.Message{ID: "evt_1", Payload: []byte("another")})
	process(handler.Dead, &handler.Message{Payload: []byte("no id")})
	process(handler.Duplicate, asRedelivery(&handler.Message{Payload: []byte("no id")})) // raises the letter's count
	process(handler.Dead, &handler.Message{ID: "evt_2", Type: "broken"})

	dead := b.Letters(t)
	require.Equal(t, []dlq.Reason{dlq.Mismatch, dlq.BadID, dlq.Permanent}, []dlq.Reason{dead[0].Reason, dead[1].Reason, dead[2].Reason})
	require.EqualValues(t, 2, dead[1].Count)
	for _, want := range []handler.Outcome{handler.Dead, handler.Processed} {
		outcome, err := in.Replay(t.Context(), dead[2].ID)
		require.NoError(t, err)
		require.Equal(t, want, outcome)
		fixed.Store(true)
	}

	b.InsertRecords(t, "shipping", "purged-", 10, "20 days")
	b.MakePurgeDue(t)
	testhook.Of(in).PurgeEvery(6*time.Hour, tick)
	queue := memory.NewQueue("payments")
	require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{message("evt_3")})...))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- in.Run(ctx, memory.NewSource(queue)) }()
	require.NoError(t, queue.Wait(t.Context()))
	testkit.AwaitWithin(t, "the purge of the old records", deadline, func() bool { return b.Count(t, `SELECT count(*) FROM processed WHERE message LIKE 'purged-%'`) == 0 })
	process(handler.Dead, inboxkit.Old("purged-1", 21*day))
	cancel()
	require.NoError(t, <-done)
	require.Equal(t, 1, b.Effects(t, "evt_3"))
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM dead_letters WHERE reason = 'too_old'`))
}
