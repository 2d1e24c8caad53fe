package manual

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/provider"
)

const invoicesTable = `CREATE TABLE invoices (
	id text PRIMARY KEY, cents bigint, state text, charge_id text, declines int NOT NULL DEFAULT 0, refunded bool NOT NULL DEFAULT false)`

// fakePSP executes a request once for each idempotency key, and returns the same response to a repeat.
type fakePSP struct {
	*httptest.Server

	// losesResponses makes the first response to each key an HTML page, as from a proxy.
	losesResponses atomic.Bool

	// mu guards responses and executed.
	mu        sync.Mutex
	responses map[string]pspResponse
	executed  []string
}

type pspResponse struct {
	status int
	body   string
}

func succeeds(string) pspResponse {
	return pspResponse{http.StatusOK, `{"id": "ch_1", "status": "succeeded"}`}
}

func declines(string) pspResponse {
	return pspResponse{http.StatusPaymentRequired, `{"status": "declined"}`}
}

// newFakePSP passes each new request to execute, as its path and its body with a space between them.
func newFakePSP(t *testing.T, execute func(request string) pspResponse) *fakePSP {
	t.Helper()
	p := &fakePSP{responses: map[string]pspResponse{}}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		key, request := r.Header.Get("Idempotency-Key"), r.URL.Path+" "+string(body)
		p.mu.Lock()
		defer p.mu.Unlock()
		response, isRepeat := p.responses[key]
		if !isRepeat {
			response = execute(request)
			p.responses[key] = response
			p.executed = append(p.executed, request)
			if p.losesResponses.Load() {
				response = pspResponse{http.StatusOK, "<html>Please wait</html>"}
			}
		}
		w.WriteHeader(response.status)
		_, _ = io.WriteString(w, response.body)
	}))
	t.Cleanup(p.Close)
	return p
}

// requests returns the requests that the provider has executed.
func (p *fakePSP) requests() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.executed)
}

func (p *fakePSP) provider(t *testing.T, db *inboxtest.DB) *provider.Provider {
	t.Helper()
	psp, err := NewPSP(db.Pool, p.URL, "test")
	require.NoError(t, err)
	return psp
}

func database(t *testing.T, statements ...string) *inboxtest.DB {
	t.Helper()
	return inboxtest.DatabaseOn(t, services.Postgres(t), strings.Join(statements, ";\n"))
}

func commit(t *testing.T, db *inboxtest.DB, f func(ctx context.Context, tx pgx.Tx) error) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return f(t.Context(), tx) }))
}

// failCommits lets the commit fail for the first transactions that write a row which meets the condition.
// When the test ends, it checks that they have failed.
func failCommits(t *testing.T, db *inboxtest.DB, times int, table, condition string) {
	t.Helper()
	_, err := db.Pool.Exec(t.Context(), fmt.Sprintf(`
		CREATE SEQUENCE commits;
		CREATE FUNCTION fail_commit() RETURNS trigger LANGUAGE plpgsql AS $$
		BEGIN
			IF nextval('commits') <= %d THEN RAISE 'the test fails this commit'; END IF;
			RETURN NULL;
		END $$;
		CREATE CONSTRAINT TRIGGER fail_commit AFTER INSERT OR UPDATE ON %s INITIALLY DEFERRED
		FOR EACH ROW WHEN (%s) EXECUTE FUNCTION fail_commit()`, times, table, condition))
	require.NoError(t, err)
	t.Cleanup(func() {
		var tried int
		require.NoError(t, db.Pool.QueryRow(context.WithoutCancel(t.Context()), `SELECT last_value FROM commits`).Scan(&tried))
		require.Greater(t, tried, times)
	})
}
