package main_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// twoRequests has one key of two accounts. The key of the first has expired.
const twoRequests = `
	INSERT INTO responses (idempotency_key, scope, api, fingerprint, route, status, response, response_codec, created_at, keep_until) VALUES
		('8e03978e', '\x626f621b5b324aff', 'shop', gen_random_uuid(), 'POST', 402, 'secret', 'k1', '2026-03-01 01:58:02Z', '2026-03-02 01:58:02Z'),
		('8e03978e', 'ann', 'shop', gen_random_uuid(), 'POST /orders', 201, E'\nsecret', NULL, '2026-03-01 02:00:00Z', '2999-01-01Z')`

func TestShow_Requests(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), twoRequests)
	require.NoError(t, err)
	operator := asRole(t, db, "-operator")

	text, asJSON := mustRun(t, operator, "show", "8e03978e"), mustRun(t, operator, "show", "8e03978e", "-json")

	requireGolden(t, "history_requests.txt", text)
	requireGolden(t, "history_requests.json", asJSON)
	require.NotContains(t, text+asJSON, "secret")
}

func TestInboxPurge_Responses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), twoRequests+`; INSERT INTO consumers (id, name) VALUES (consumer_id('ledger'), 'ledger')`)
	require.NoError(t, err)
	app := asRole(t, db, "-application")

	require.Contains(t, semel(t, db.URL, "inbox", "purge", "-schema", db.Schema).stdout, "delete the responses")
	require.NotContains(t, mustRun(t, app, "inbox", "purge", "-consumer", "ledger", "-yes"), "responses")
	require.Contains(t, mustRun(t, app, "inbox", "purge", "-older", "1d", "-yes"), "\n1 responses deleted\n")
	require.NotContains(t, mustRun(t, app, "inbox", "purge", "-yes"), "responses")
	require.Contains(t, mustRun(t, db, "show", "8e03978e"), "account ann")
}
