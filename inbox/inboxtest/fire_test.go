package inboxtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestFire(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, codec := setup(t), codectest.New("k1")
	require.NoError(t, pgx.BeginFunc(t.Context(), b.db.Pool, func(tx pgx.Tx) (err error) {
		for _, id := range []string{"adds", "waits", "fails", "unknown"} {
			timer := inbox.Timer{ID: id, Type: id, After: 24 * time.Hour, Payload: []byte("7")}
			err = errors.Join(err, inbox.NewTimers("", "expiry").WithCodec(codec).Set(t.Context(), tx, timer))
		}
		return err
	}))
	adds := handler.JSON(func(ctx context.Context, tx pgx.Tx, amount int, _ *handler.Message) error {
		_, err := tx.Exec(ctx, add, amount)
		return err
	})
	fails := func(context.Context, pgx.Tx, *handler.Message) error { return errors.New("no such order") }
	h := handler.Mux(map[string]handler.Func{"adds": adds, "waits": adds, "fails": fails}, nil)
	fire := func(id string) string {
		return failureOf(t, func(t testing.TB) {
			inboxtest.Fire(t, b.db, "expiry", id, h, inboxtest.Config(inbox.Config{Codec: codec}))
		})
	}

	require.Empty(t, fire("adds"))
	var total int
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT total FROM totals`).Scan(&total))
	require.Equal(t, 7, total)

	require.Contains(t, fire("adds"), "there is no such timer")
	require.Contains(t, fire("fails"), "no such order")
	require.Contains(t, fire("unknown"), "it was postponed")
}

// Each call fires the name's present timer, and leaves the next one. A blocked key fails the test at once.
func TestFire_NameAndKey(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	set := func(ctx context.Context, tx pgx.Tx, name string) error {
		return inbox.NewTimers("", "billing").Set(ctx, tx, inbox.Timer{Name: name, Type: name, Key: []byte("ann"), After: time.Hour})
	}
	require.NoError(t, pgx.BeginFunc(t.Context(), b.db.Pool, func(tx pgx.Tx) error {
		return errors.Join(set(t.Context(), tx, "renew"), set(t.Context(), tx, "fails"))
	}))
	h := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == "fails" {
			return errors.New("no such plan")
		}
		_, err := tx.Exec(ctx, add, 7)
		return errors.Join(err, set(ctx, tx, "renew"))
	}
	fire := func(name string) string {
		return failureOf(t, func(t testing.TB) {
			inboxtest.Fire(t, b.db, "billing", name, h, inboxtest.Config(inbox.Config{Ordering: inbox.ViaInbox}))
		})
	}

	require.Empty(t, fire("renew"))
	require.Empty(t, fire("renew"))
	require.Regexp(t, "its handler failed.*no such plan", fire("fails"))
	require.Contains(t, fire("renew"), `it is waiting behind message "fails#`)

	var total int
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT total FROM totals`).Scan(&total))
	require.Equal(t, 14, total)
}
