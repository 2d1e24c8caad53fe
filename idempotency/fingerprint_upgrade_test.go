package idempotency_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/internal/testkit/release"
)

// These are rows for the body "a book". [TestUpgrade_RepeatedRequests] shows that release schema25 writes
// the first and reads the second, which has the fingerprint of [ignoreCase].
const (
	rowColumns = `fingerprint, status, response`
	oldRow     = `'3d991153-2445-83c8-a23b-1bdd140d1d6c', 201, E'"Content-Type" "text/plain"\n\nold order'`
	newRow     = `'3d991153-2445-83c8-a23b-1bdd140d1d6c', 201, E'"Content-Type" "text/plain"\n` +
		`"Idempotent-Replayed" "671391e2-762a-80b0-a044-d6668f1d2a5d"\n"Location" "/orders/1"\n\norder 1: a book'`
)

func (b *testBundle) requireRow(t *testing.T, row string) {
	t.Helper()
	require.Equal(t, 1, b.count(t, `responses WHERE (`+rowColumns+`) = (`+row+`)`))
}

// A deploy sets Fingerprint. Repeats of earlier requests still get their responses, and new
// rows have the form that the remaining old processes read.
func TestSchema25_Rows(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `INSERT INTO responses (idempotency_key, scope, api, route, keep_until, `+rowColumns+`)
		VALUES ('old', 'ann', 'shop', 'POST', 'infinity', `+oldRow+`)`)
	for _, cfg := range []idempotency.Config{{Fingerprint: ignoreCase}, {}} {
		h := b.keys(t, cfg).Handler(placeOrder)

		require.Equal(t, answer{201, http.Header{"Content-Type": {"text/plain"}}, "old order", true}, post(h, "old"))
		require.Equal(t, 422, serve(h, newRequest("old", "A BOOK")).Status)
		require.Equal(t, "order 1: a book", post(h, "new").Body)
	}
	b.requireRow(t, newRow)
	require.Equal(t, 1, b.count(t, "orders"))
}

// Processes of release schema25 and of this tree get each other's repeats, with and without Fingerprint.
func TestUpgrade_RepeatedRequests(t *testing.T) {
	t.Parallel()

	old := buildSchema25(t)
	for _, cfg := range []idempotency.Config{{Fingerprint: ignoreCase}, {}} {
		b := setup(t)
		h := b.keys(t, cfg).Handler(placeOrder)
		current := func(key string) string {
			w := httptest.NewRecorder()
			h.ServeHTTP(w, newRequest(key, "a book"))
			return fmt.Sprintln(w.Code, w.Header(), w.Body)
		}

		require.Equal(t, "201 map[Content-Type:[text/plain] Location:[/orders/1]] order 1: a book\n", current("new"))
		require.Equal(t, "201 map[Content-Type:[text/plain]] old order\n", old(b, "old", "a book"))

		for _, key := range []string{"new", "old"} {
			require.Contains(t, current(key), "Idempotent-Replayed:[true]")
			require.Equal(t, current(key), old(b, key, "a book"))
			require.Regexp(t, "^422 ", old(b, key, "A BOOK"))
		}
		require.Equal(t, 2, b.count(t, "orders"))
		b.requireRow(t, oldRow)
		if cfg.Fingerprint != nil {
			b.requireRow(t, newRow)
		}
	}
}

// buildSchema25 returns a function that passes a request to a process of that release.
func buildSchema25(t *testing.T) func(b *testBundle, key, body string) string {
	t.Helper()
	binary := release.Schema25.Build(t, "../internal/testkit/release/testdata/requests/main.go")

	return func(b *testBundle, key, body string) string {
		process := exec.CommandContext(t.Context(), binary, b.URL, b.Schema, key, body)
		process.Stderr = t.Output()
		out, err := process.Output()
		require.NoError(t, err)
		return string(out)
	}
}
