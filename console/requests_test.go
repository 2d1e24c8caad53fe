package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMessage_Request(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := b.Pool.Exec(t.Context(), `
		INSERT INTO responses (idempotency_key, scope, api, fingerprint, route, status, response, keep_until)
		VALUES ('8e03978e', '<i>bob</i>', 'shop', gen_random_uuid(), 'POST /orders', 201, 'secret', now())`)
	require.NoError(t, err)

	p := b.visit(t, "ann").get("message?q=8e03978e")

	p.says(http.StatusOK, "Found: 1 request", "shop responded to POST /orders of the account <i>bob</i> with 201")
	require.NotContains(t, p.html, "<i>bob")
	require.NotContains(t, p.html, "secret")
}
