package providers_test

import (
	"context"
	"log/slog"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

const mollieToken = "example-token-in-the-url"

func mollieCall(query, form string) *http.Request {
	r := notice{form, map[string]string{"Content-Type": "application/x-www-form-urlencoded"}}.unsigned()
	r.URL.RawQuery = query
	return r
}

// A payment and its refund send the same call. The handler that the docstring describes
// sees two changes, however often each call is repeated.
func TestMollieClassic_TwoChangesOfState(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE payments (id text PRIMARY KEY, states text[]); INSERT INTO payments VALUES ('tr_1', '{open}')`)
	require.NoError(t, err)
	var atMollie atomic.Pointer[string]
	in, err := inbox.New(db.Pool, "payments", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if _, err := tx.Exec(ctx, `SELECT FROM payments WHERE id = $1 FOR UPDATE`, string(msg.Key)); err != nil {
			return err
		}
		_, err := tx.Exec(ctx, `UPDATE payments SET states = states || $2::text WHERE id = $1 AND states[cardinality(states)] <> $2`,
			string(msg.Key), *atMollie.Load())
		return err
	}, inbox.Config{Schema: db.Schema, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	hook := newHook(t, in, webhook.MollieClassic(mollieToken), signedAt)
	startWork(t, in)

	for _, state := range []string{"paid", "refunded"} {
		atMollie.Store(&state)
		for range 2 {
			require.Equal(t, http.StatusOK, respond(hook, mollieCall("token="+mollieToken, "id=tr_1")).Code)
		}
		testkit.Await(t, "the calls are handled", func() bool { return in.Stats().Processed == hook.Stats().Stored })
	}

	var states []string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT states FROM payments`).Scan(&states))
	require.Equal(t, []string{"open", "paid", "refunded"}, states)
}
