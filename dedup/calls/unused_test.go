package calls_test

import (
	"cmp"
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// callThen processes a message whose call is answered. Its handler fails with the
// errors, one for each attempt. After that it runs behind the middleware.
func (b *testBundle) callThen(t *testing.T, middleware handler.Middleware, errs ...error) *inbox.Inbox {
	t.Helper()
	send := func(ctx context.Context, key string, _ invoice) ([]byte, error) { return b.provider.call(ctx, key) }
	record := func(ctx context.Context, tx pgx.Tx, _ invoice, result []byte, _ *handler.Message) (err error) {
		if len(errs) > 0 {
			err, errs = errs[0], errs[1:]
			return err
		}
		_, err = tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, string(result))
		return err
	}
	route := handler.Prepared(calls.Step(b.ledger, step, send, calls.Options{KeyTTL: hour}), record)
	in, err := inbox.New(b.Pool, consumer, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if len(b.provider.requests()) > 0 && len(errs) == 0 {
			return middleware(route)(ctx, tx, msg)
		}
		return route(ctx, tx, msg)
	}, inbox.Config{Schema: b.Schema, QuickAttempts: 2, QuickDelay: time.Millisecond, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	_, err = in.Process(t.Context(), &handler.Message{ID: b.msg.ID, Payload: []byte(`{"Cents":30}`)})
	require.NoError(t, err)
	return in
}

func passOn(next handler.Func) handler.Func { return next }

func endAs(outcome handler.Outcome) handler.Middleware {
	return func(handler.Func) handler.Func {
		return func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
			if outcome != handler.Processed {
				handler.CauseFrom(ctx).End(outcome)
			}
			return nil
		}
	}
}

func (b *testBundle) purgeLater(t *testing.T) {
	t.Helper()
	b.age(t, 2*dedup.MinRetention)
	b.exec(t, `UPDATE processed_messages SET processed_at = now() - interval '2 days'`)
	_, err := dedup.NewStore(b.Schema).Purge(t.Context(), b.Pool, dedup.MinRetention, dedup.PurgeConfig{})
	require.NoError(t, err)
	_, err = dedup.NewStore(b.Schema).PurgeCalls(t.Context(), b.Pool, dedup.MinRetention, dedup.PurgeConfig{})
	require.NoError(t, err)
}

// A call was answered, and its message then ended without its effect.
// The provider had done work that nothing recorded, and no operator was told.
func TestStep_AnsweredWithoutAnEffect(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		end  func(*testing.T, *testBundle)
	}{
		{name: "Superseded", end: func(t *testing.T, b *testBundle) { b.callThen(t, endAs(handler.Superseded)) }},
		{name: "SkippedInARetry", end: func(t *testing.T, b *testBundle) { b.callThen(t, endAs(handler.Skipped), errReset) }},
		{name: "MiddlewareReturnsNil", end: func(t *testing.T, b *testBundle) { b.callThen(t, endAs(handler.Processed)) }},
		{name: "MiddlewareReturnsNilInARetry", end: func(t *testing.T, b *testBundle) { b.callThen(t, endAs(handler.Processed), errReset) }},
		{name: "AnsweredLate", end: func(t *testing.T, b *testBundle) {
			b.provider.before = func() { b.settled(t, handler.Superseded) }
			b.callThen(t, passOn)
		}},
		{name: "Discarded", end: func(t *testing.T, b *testBundle) {
			b.callThen(t, passOn, handler.Permanent(errReset))
			require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, 1, "ann"))
		}},
		{name: "ByAnEarlierRelease", end: func(t *testing.T, b *testBundle) {
			b.callThen(t, passOn)
			b.exec(t, `UPDATE processed_messages SET outcome = $1`, int16(handler.Superseded))
			b.purgeLater(t)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupEngine(t)

			tt.end(t, b)

			b.requireShownAs(t, callstore.Unknown)
			call, err := b.store().Load(t.Context(), b.Pool, b.ref())
			require.NoError(t, err)
			require.Contains(t, call.Error, "its message ended without its effect")
			require.False(t, call.UnderWay)
			b.purgeLater(t)
			b.requireShownAs(t, callstore.Unknown)

			require.Len(t, b.resolve(t, callstore.Resolution{Decision: callstore.WasDone}), 1)
			call, err = b.store().Load(t.Context(), b.Pool, b.ref())
			require.NoError(t, err)
			require.Equal(t, "invoice 1", string(call.Result))
			b.requireShownAs(t, callstore.Done)
			b.exec(t, `DELETE FROM dead_letters`) // a resolved call stays while its letter can be reopened
			b.purgeLater(t)
			_, err = b.store().Load(t.Context(), b.Pool, b.ref())
			require.ErrorIs(t, err, callstore.ErrNotFound)
		})
	}
}

func TestStep_ReopenedLetterKeepsItsAnswer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupEngine(t)
	in, store := b.callThen(t, passOn, handler.Permanent(errReset)), inboxstore.New(b.Schema)
	require.NoError(t, store.Discard(t.Context(), b.Pool, 1, "ann"))

	require.NoError(t, store.Reopen(t.Context(), b.Pool, 1, "ann"))
	_, err := in.Replay(t.Context(), 1)

	require.NoError(t, err)
	b.requireOneEffect(t)
	require.Len(t, b.provider.requests(), 1)
	b.requireShownAs(t, callstore.Done)
}

// Two routes share a type, as when a middleware finds the route in the payload. The one that calls
// inside its transaction took effect in a retry, and an operator was told that it had not.
func TestDo_InAHandlerBesideAPreparedRoute(t *testing.T) {
	t.Parallel()

	b, attempts := setupEngine(t), 0
	prepared := handler.Prepared(
		func(context.Context, invoice, *handler.Message) (int, error) { return 0, nil },
		func(context.Context, pgx.Tx, invoice, int, *handler.Message) error { return nil })
	in, err := inbox.New(b.Pool, consumer, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID != b.msg.ID {
			return prepared(ctx, tx, msg)
		}
		result, err := b.ledger.Do(ctx, msg, step, b.provider.call, calls.Options{KeyTTL: hour})
		attempts++
		if err != nil || attempts == 1 {
			return cmp.Or(err, errReset)
		}
		_, err = tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, string(result))
		return err
	}, inbox.Config{Schema: b.Schema, QuickAttempts: 2, QuickDelay: time.Millisecond, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)

	for _, id := range []string{"other", b.msg.ID} {
		_, err := in.Process(t.Context(), &handler.Message{ID: id, Payload: []byte(`{"Cents":30}`)})
		require.NoError(t, err)
	}

	b.requireOneEffect(t)
	b.requireShownAs(t, callstore.Done)
}
