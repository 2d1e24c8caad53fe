package systemtest_test

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/publicdata"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// Payloads of GitHub and Stripe are signed and sent over HTTP, half of them twice.
// Each arrives once, byte for byte.
func TestWebhook_MadeUpPayloads(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	t.Run("GitHub", func(t *testing.T) {
		t.Parallel()
		requireGitHubArrives(t, madeUpGitHubMessages())
	})
	t.Run("Stripe", func(t *testing.T) {
		t.Parallel()
		requireStripeArrives(t, map[string]json.RawMessage{
			"event":    []byte(`{"object": "event", "created": 1767225600, "livemode": false, "request": {"id": null}}`),
			"charge":   []byte(`{"id": "ch_1", "object": "charge", "amount": 1250, "currency": "eur", "description": "Crème brûlée <2>"}`),
			"customer": []byte(`{"id": "cus_1", "object": "customer", "name": "山田 花子", "metadata": {}, "address": null}`),
			"invoice":  []byte(`{"id": "in_1", "object": "invoice", "lines": {"data": [{"type": "item", "quantity": 2, "rate": 7.50}]}}`),
			"balance":  []byte(`{"object": "balance", "available": [{"amount": -300, "currency": "usd"}]}`),
		})
	})
}

// The same holds for the example payloads that the providers publish.
func TestWebhook_PublicPayloads(t *testing.T) {
	t.Parallel()
	services.Long(t)

	t.Run("GitHub", func(t *testing.T) {
		t.Parallel()
		requireGitHubArrives(t, publicGitHubMessages(t))
	})
	t.Run("Stripe", func(t *testing.T) {
		t.Parallel()
		var fixtures struct{ Resources map[string]json.RawMessage }
		require.NoError(t, json.Unmarshal(publicdata.Read(t, "stripe-fixtures3.json"), &fixtures))
		require.Greater(t, len(fixtures.Resources), 100)
		requireStripeArrives(t, fixtures.Resources)
	})
}

func requireGitHubArrives(t *testing.T, msgs []*handler.Message) {
	t.Helper()
	var sent []callback
	for _, msg := range msgs {
		sent = append(sent, callback{
			id: "github:" + msg.ID, body: msg.Payload, kind: msg.Type,
			headers: map[string]string{"X-GitHub-Event": msg.Type, "X-GitHub-Delivery": msg.ID},
		})
	}
	requireByteForByte(t, webhook.GitHub("example-github-secret"), sent, webhook.Config{Types: kindsOf(sent)})
}

// requireStripeArrives sends one event for each resource, formatted as Stripe sends
// it. The resource named "event" is the envelope for the others.
func requireStripeArrives(t *testing.T, resources map[string]json.RawMessage) {
	t.Helper()
	var sent []callback
	for name, resource := range resources {
		if name == "event" || strings.HasPrefix(name, "deleted_") {
			continue
		}
		var event map[string]any
		require.NoError(t, json.Unmarshal(resources["event"], &event))
		id, kind := "evt_"+name, name+".updated"
		event["id"], event["type"], event["data"] = id, kind, map[string]any{"object": resource}
		body, err := json.MarshalIndent(event, "", "  ")
		require.NoError(t, err)
		sent = append(sent, callback{id: "stripe:" + id, kind: kind, body: body})
	}
	requireByteForByte(t, webhook.Stripe(stripeSecret), sent, webhook.Config{})
}

// callback is a provider's request, with the expected id and type.
type callback struct {
	id, kind string
	body     []byte
	headers  map[string]string
}

// kindsOf names every type, so that ping events are stored too.
func kindsOf(sent []callback) []string {
	var kinds []string
	for _, c := range sent {
		if !slices.Contains(kinds, c.kind) {
			kinds = append(kinds, c.kind)
		}
	}
	return kinds
}

func requireByteForByte(t *testing.T, preset webhook.Preset, sent []callback, cfg webhook.Config) {
	t.Helper()
	b := setupDatabase(t)
	b.exec(t, `CREATE TABLE bodies (id text NOT NULL, kind text NOT NULL, body bytea NOT NULL)`)
	in := b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO bodies VALUES ($1, $2, $3)`, msg.ID, msg.Type, msg.Payload)
		return err
	}, inbox.Config{})
	startWorker(t, in)
	e := b.endpoint(t, in, preset, cfg)

	for i, c := range sent {
		for range 1 + i%2 {
			require.Equal(t, http.StatusOK, e.status(t, c.body, c.headers), c.id)
		}
	}
	require.Equal(t, webhook.Stats{Stored: int64(len(sent)), Duplicate: int64(len(sent) / 2)}, e.hook.Stats())
	testkit.Await(t, "all to be handled", func() bool {
		var n int
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM bodies`).Scan(&n))
		return n >= len(sent)
	})

	rows, err := b.Pool.Query(t.Context(), `SELECT id, kind, body FROM bodies`)
	require.NoError(t, err)
	got := map[string]callback{}
	for rows.Next() {
		var c callback
		require.NoError(t, rows.Scan(&c.id, &c.kind, &c.body))
		require.NotContains(t, got, c.id, "handled twice")
		got[c.id] = c
	}
	require.NoError(t, rows.Err())
	require.Len(t, got, len(sent))
	for _, c := range sent {
		require.Equal(t, c.kind, got[c.id].kind, c.id)
		require.True(t, bytes.Equal(c.body, got[c.id].body), "%s: the bytes of its body", c.id)
	}
	require.Empty(t, b.allLetters(t))
}
