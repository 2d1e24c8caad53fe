package manual

import (
	"context"
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/transports/memory"
)

// setupTopUp starts the top-up t1 of 500 cents.
func setupTopUp(t *testing.T) *inboxtest.DB {
	t.Helper()
	db := database(t, `CREATE TABLE wallets (id text PRIMARY KEY, cents bigint)`,
		`CREATE TABLE top_ups (id text PRIMARY KEY, wallet text, cents bigint, status text, debit_id text)`)
	commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
		return startTopUp(ctx, tx, "ann", topUp{Reference: "t1", Cents: 500})
	})
	return db
}

func debitSucceeds(string) pspResponse {
	return pspResponse{http.StatusOK, debitJSON("d1", "succeeded")}
}

func debitJSON(id, status string) string {
	return fmt.Sprintf(`{"id": %q, "reference": "t1", "status": %q}`, id, status)
}

// The response and a webhook arrive in either order. The first response is lost, and the first commit of the final
// status fails. The wallet gets the money once, and only for a debit that has succeeded.
func TestTopUps_EitherOrder(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, response, webhook, want string
		isWebhookFirst                bool
	}{
		{name: "PendingThenWebhook", response: "pending", webhook: "succeeded", want: "succeeded"},
		{name: "WebhookThenPending", response: "pending", webhook: "succeeded", want: "succeeded", isWebhookFirst: true},
		{name: "ResponseThenWebhook", response: "succeeded", webhook: "succeeded", want: "succeeded"},
		{name: "WebhookThenResponse", response: "succeeded", webhook: "succeeded", want: "succeeded", isWebhookFirst: true},
		{name: "StaleWebhook", response: "succeeded", webhook: "pending", want: "succeeded"},
		{name: "FailedThenPending", response: "pending", webhook: "failed", want: "failed", isWebhookFirst: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := setupTopUp(t)
			failCommits(t, db, 1, "top_ups", `NEW.status = '`+tt.want+`'`)
			var endpoint atomic.Pointer[inbox.Inbox]
			sendWebhook := func() {
				if _, err := endpoint.Load().Process(t.Context(), &handler.Message{ID: "evt_1", Payload: []byte(debitJSON("d1", tt.webhook))}); err != nil {
					t.Error(err)
				}
			}
			psp := newFakePSP(t, func(string) pspResponse {
				if tt.isWebhookFirst {
					sendWebhook()
				}
				return pspResponse{http.StatusOK, debitJSON("d1", tt.response)}
			})
			psp.losesResponses.Store(true)
			requests, webhooks := TopUps(db.Pool, psp.provider(t, db))
			in, err := inbox.New(db.Pool, webhooks.Name, webhooks.Handler, webhooks.Config)
			require.NoError(t, err)
			endpoint.Store(in)

			inboxtest.Advance(t, db, 0, requests)
			if !tt.isWebhookFirst {
				sendWebhook()
			}

			require.Equal(t, 2, countRows(t, db.Pool, `semel.processed WHERE outcome = 'processed'`))
			require.Len(t, psp.requests(), 1)
			require.Equal(t, 1, countRows(t, db.Pool, `top_ups WHERE debit_id = 'd1' AND status = '`+tt.want+`'`))
			require.Equal(t, tt.want == "succeeded", countRows(t, db.Pool, `wallets WHERE cents = 500`) == 1)
		})
	}
}

// On two replicas, the response and a webhook both wait for the top-up's row. Only one of them credits the wallet.
func TestTopUps_BothAtOnce(t *testing.T) {
	t.Parallel()

	db, psp := setupTopUp(t), newFakePSP(t, debitSucceeds)
	tx, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	_, err = tx.Exec(t.Context(), `SELECT FROM top_ups FOR UPDATE`)
	require.NoError(t, err)
	requests, webhooks := TopUps(db.Pool, psp.provider(t, db))
	queue := memory.NewQueue("debits")
	webhooks.Source = memory.NewSource(queue)
	startReplica(t, db.Pool, requests)
	startReplica(t, db.Pool, webhooks)
	awaitRows(t, db.Pool, 1, waitingForRows)
	queue.Publish(t.Context(), []*handler.Message{{ID: "evt_1", Payload: []byte(debitJSON("d1", "succeeded"))}})
	awaitRows(t, db.Pool, 2, waitingForRows)

	require.NoError(t, tx.Commit(t.Context()))

	awaitRows(t, db.Pool, 2, `semel.processed WHERE outcome = 'processed'`)
	require.Equal(t, 1, countRows(t, db.Pool, `wallets WHERE cents = 500`))
}

// A webhook contradicts the response, or reports a second debit. Each is left to an operator.
func TestTopUps_Contradictions(t *testing.T) {
	t.Parallel()

	db, psp := setupTopUp(t), newFakePSP(t, debitSucceeds)
	requests, webhooks := TopUps(db.Pool, psp.provider(t, db))
	inboxtest.Advance(t, db, 0, requests)

	for _, body := range []string{debitJSON("d1", "failed"), debitJSON("d2", "succeeded"), debitJSON("d1", "disputed")} {
		require.Equal(t, handler.Dead, inboxtest.Deliver(t, db, webhooks, handler.Message{Payload: []byte(body)}), body)
	}

	require.Equal(t, 1, countRows(t, db.Pool, `wallets WHERE cents = 500`))
}
