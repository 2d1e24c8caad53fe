package dlqjobs_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// An edited message and its original were both handled (ServicePulse#2424).
// The edit has one effect in the message's place, and a later copy of the original is a duplicate.
func TestEdit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, nil)
	b.kill(t, 1, 1)
	b.send(t, handler.Stored, "next", "m1", "good")
	b.work(t)

	require.NoError(t, b.store.Edit(t.Context(), b.Pool, 1, []byte("still bad"), "ann"))
	require.Empty(t, b.effects(t))
	b.send(t, handler.Duplicate, "m1", "m1", "bad")
	require.NoError(t, b.store.Edit(t.Context(), b.Pool, 1, []byte("good"), "ben"))

	require.Equal(t, []string{"m1 good", "next good"}, b.effects(t))
	b.failure.Store(nil)
	b.send(t, handler.Duplicate, "m1", "m1", "bad")
	require.ErrorIs(t, b.store.Edit(t.Context(), b.Pool, 1, nil, "cat"), inboxstore.ErrNoDeadLetter)
	require.ErrorIs(t, b.store.Edit(t.Context(), b.Pool, 9, nil, "cat"), inboxstore.ErrNoDeadLetter)
	edits, err := b.store.Edits(t.Context(), b.Pool, 1)
	require.NoError(t, err)
	require.Len(t, edits, 2)
	require.Equal(t, []string{"ann", "bad", "ben", "still bad"}, []string{edits[0].By, string(edits[0].Before), edits[1].By, string(edits[1].Before)})
	require.NotZero(t, edits[0].At)
	require.Equal(t, []string{"edit 1 ann", "replay 1 ann", "edit 1 ben", "replay 1 ben"}, b.decisions(t))
}

// decodeHook runs f once, while a replay has read its letter and not queued it yet.
type decodeHook struct {
	handler.Codec
	f func()
}

func (h *decodeHook) Decode(ctx context.Context, stored []byte, keyID string) ([]byte, error) {
	if f := h.f; f != nil {
		h.f = nil
		f()
	}
	return h.Codec.Decode(ctx, stored, keyID)
}

func TestEdit_OvertakesAReplay(t *testing.T) {
	t.Parallel()

	codec := &decodeHook{Codec: codectest.New("k1")}
	b := setup(t, codec)
	b.kill(t, 1, 1)
	b.failure.Store(nil)
	codec.f = func() {
		require.NoError(t, b.store.WithCodec(codec).Edit(t.Context(), b.Pool, 1, []byte("good"), "ann"))
	}

	_, err := b.in.Replay(t.Context(), 1)

	require.NoError(t, err)
	require.Equal(t, []string{"m1 good"}, b.effects(t))
}

func TestEdit_LosesToAReplay(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.kill(t, 1, 1)
	var editor errgroup.Group
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `UPDATE dead_letters SET state = 'replaying'`)
		editor.Go(func() error { return b.store.Edit(t.Context(), b.Pool, 1, []byte("good"), "ann") })
		b.awaitBlocked(t, tx)
		return err
	}))

	require.ErrorIs(t, editor.Wait(), inboxstore.ErrNoDeadLetter)
	letter, err := dlqstore.New(b.Schema).Load(t.Context(), b.Pool, 1)
	require.NoError(t, err)
	require.Equal(t, "bad", string(letter.Message.Payload))
	require.Empty(t, b.decisions(t))
}

func TestEdit_WithACodec(t *testing.T) {
	t.Parallel()

	codec := codectest.New("k1")
	b := setup(t, codec)
	b.send(t, handler.Dead, "m1", "m1", "first secret")
	codec.Add("k2")

	require.ErrorIs(t, b.store.Edit(t.Context(), b.Pool, 1, []byte("second secret"), "ann"), handler.ErrCodec)
	require.NoError(t, b.store.WithCodec(codec).Edit(t.Context(), b.Pool, 1, []byte("second secret"), "ann"))

	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "secret"))
	letter, err := dlqstore.New(b.Schema).WithCodec(codec).Load(t.Context(), b.Pool, 1)
	require.NoError(t, err)
	require.Equal(t, []any{"second secret", "k2", handler.Headers{{Name: "h", Value: []byte("v")}}}, []any{string(letter.Message.Payload), letter.KeyID, letter.Message.Headers})
	edits, err := b.store.WithCodec(codec).Edits(t.Context(), b.Pool, 1)
	require.NoError(t, err)
	require.Equal(t, "first secret", string(edits[0].Before))
	edits, err = b.store.Edits(t.Context(), b.Pool, 1)
	require.NoError(t, err)
	require.True(t, edits[0].Encoded)
}

func TestEdit_OriginalIsRedactedAndPurged(t *testing.T) {
	t.Parallel()

	b := setup(t, nil)
	b.send(t, handler.Dead, "m1", "", "secret")
	b.send(t, handler.Dead, "m2", "", "bad")
	require.NoError(t, b.store.Edit(t.Context(), b.Pool, 1, []byte("good"), "ann"))
	b.work(t)
	b.effects(t)
	require.Equal(t, []string{"dead_letter_edits"}, codectest.TablesWith(t, b.Pool, b.Schema, "secret"))
	b.exec(t, `UPDATE dead_letters SET resolved_at = resolved_at - interval '2 hours', last_failed_at = now() - interval '2 hours'`)
	letters := dlqstore.New(b.Schema)

	_, err := letters.Purge(t.Context(), b.Pool, dlqstore.PurgeConfig{RedactAfter: time.Hour, Open: true})

	require.NoError(t, err)
	require.Empty(t, codectest.TablesWith(t, b.Pool, b.Schema, "secret"))
	edits, err := b.store.Edits(t.Context(), b.Pool, 1)
	require.NoError(t, err)
	require.True(t, edits[0].Redacted)
	require.ErrorIs(t, b.store.Edit(t.Context(), b.Pool, 2, nil, "ann"), inboxstore.ErrRedacted)

	_, err = letters.Purge(t.Context(), b.Pool, dlqstore.PurgeConfig{MaxAge: time.Hour})
	require.NoError(t, err)
	edits, err = b.store.Edits(t.Context(), b.Pool, 1)
	require.NoError(t, err)
	require.Empty(t, edits)
}
