package handwritten

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
)

// WebhookTable creates the table of callbacks. It has a minimal row and an
// index of pending callbacks.
const WebhookTable = `
CREATE TABLE callbacks (
    received_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    handled_at  timestamptz,
    id          text        NOT NULL PRIMARY KEY,
    type        text        NOT NULL,
    payload     bytea
);
CREATE INDEX callbacks_received_at_idx ON callbacks (received_at) WHERE handled_at IS NULL`

// StoreWebhook stores a callback unless it is a duplicate.
const StoreWebhook = `INSERT INTO callbacks (id, type, payload) VALUES ($1, $2, $3) ON CONFLICT DO NOTHING`

// Webhook receives Stripe's events. It verifies them with Semel's hash and
// tolerance and stores them in one INSERT. Unlike Semel, it compares no
// payloads, keeps no headers and accepts one secret. It has no timeouts for
// slow bodies or a slow database.
type Webhook struct {
	Pool   *pgxpool.Pool
	Secret []byte
}

// ServeHTTP implements [http.Handler].
func (h *Webhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodPost {
		w.WriteHeader(http.StatusMethodNotAllowed)
		return
	}
	body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 1<<20))
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if !h.verify(r.Header.Get("Stripe-Signature"), body) {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	var event struct{ ID, Type string }
	if err := json.Unmarshal(body, &event); err != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	if _, err := h.Pool.Exec(r.Context(), StoreWebhook, event.ID, event.Type, body); err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusOK)
}

func (h *Webhook) verify(header string, body []byte) bool {
	var at, signature string
	for part := range strings.SplitSeq(header, ",") {
		switch name, value, _ := strings.Cut(part, "="); name {
		case "t":
			at = value
		case "v1":
			signature = value
		}
	}
	seconds, err := strconv.ParseInt(at, 10, 64)
	if err != nil || time.Since(time.Unix(seconds, 0)).Abs() > 5*time.Minute {
		return false
	}
	got, err := hex.DecodeString(signature)
	if err != nil {
		return false
	}
	mac := hmac.New(sha256.New, h.Secret)
	mac.Write([]byte(at))
	mac.Write([]byte{'.'})
	mac.Write(body)
	return hmac.Equal(mac.Sum(nil), got)
}

// TakeWebhook locks, marks and returns the oldest free callback in one statement. Like Semel, it
// keeps the id to recognise copies, and drops the payload, which the mark would write again.
const TakeWebhook = `
UPDATE callbacks
SET handled_at = now(), payload = NULL
FROM (
    SELECT id, payload
    FROM callbacks
    WHERE handled_at IS NULL
    ORDER BY received_at
    LIMIT 1
    FOR UPDATE SKIP LOCKED
) AS oldest
WHERE callbacks.id = oldest.id
RETURNING callbacks.id, callbacks.type, oldest.payload`

// WebhookWorker handles the callbacks that [Webhook] has stored, when [Poll] calls its Next. It is
// safe for concurrent use. Concurrent calls may handle the callbacks of one object in any order.
type WebhookWorker struct {
	Pool *pgxpool.Pool
	Work handler.Func
}

// Next handles one callback and returns 1, or returns 0 if none is free. The mark and the effect
// share a transaction.
func (w *WebhookWorker) Next(ctx context.Context) (int, error) {
	tx, err := w.Pool.Begin(ctx)
	if err != nil {
		return 0, fmt.Errorf("begin: %w", err)
	}
	defer func() { _ = tx.Rollback(ctx) }() // no-op after the commit
	msg := &handler.Message{}
	err = tx.QueryRow(ctx, TakeWebhook).Scan(&msg.ID, &msg.Type, &msg.Payload)
	if errors.Is(err, pgx.ErrNoRows) {
		return 0, nil
	}
	if err != nil {
		return 0, fmt.Errorf("take a callback: %w", err)
	}
	if err := w.Work(ctx, tx, msg); err != nil {
		return 0, err
	}
	if err := tx.Commit(ctx); err != nil {
		return 0, fmt.Errorf("commit callback %q: %w", msg.ID, err)
	}
	return 1, nil
}
