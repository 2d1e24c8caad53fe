package manual

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/provider"
)

// A deploy replaces the lower-level call by the typed one, or is rolled back, while a message is unfinished.
// The provider captures the payment once. Without the old step's name it does so twice, as the reference warns.
func TestCaptures_MovingOver(t *testing.T) {
	t.Parallel()

	type constructor = func(*pgxpool.Pool, handler.Source, string) (semel.Consumer, error)
	withoutStep := func(pool *pgxpool.Pool, _ handler.Source, url string) (semel.Consumer, error) {
		bank, err := NewPSP(pool, url, "test")
		return semel.Consumer{Name: "captures", Handler: provider.Call[authorized, capture]{
			Request: func(p authorized) provider.Request { return provider.Request{Path: "/captures", Body: p} },
			Then:    recordCapture,
		}.At(bank).Func()}, err
	}
	tests := []struct {
		name          string
		before, after constructor
		captures      int
	}{
		{name: "Forward", before: Captures, after: TypedCaptures, captures: 1},
		{name: "Back", before: TypedCaptures, after: Captures, captures: 1},
		{name: "WithoutStep", before: Captures, after: withoutStep, captures: 2},
	}
	for _, tt := range tests {
		for _, moment := range []string{"AfterALostResponse", "AfterAStoredResult"} {
			t.Run(tt.name+moment, func(t *testing.T) {
				t.Parallel()

				db := database(t, `CREATE TABLE orders AS SELECT 7::bigint AS id, 'open' AS status`)
				psp := newFakePSP(t, succeeds)
				if moment == "AfterALostResponse" {
					psp.losesResponses.Store(true)
				} else {
					failCommits(t, db, 1, "orders", "true")
				}
				before, err := tt.before(db.Pool, nil, psp.URL)
				require.NoError(t, err)
				after, err := tt.after(db.Pool, nil, psp.URL)
				require.NoError(t, err)

				require.Equal(t, handler.Stored, inboxtest.Deliver(t, db, before, authorized{Order: 7, Cents: 100}))
				inboxtest.Advance(t, db, 0, after)

				require.Equal(t, slices.Repeat([]string{`/captures {"order":7,"cents":100}`}, tt.captures), psp.requests())
				require.Equal(t, 1, countRows(t, db.Pool, `orders WHERE status = 'succeeded'`))
			})
		}
	}
}

// A provider responds with 200 and a huge body. The sample must neither read all of it, nor return a part as the result.
func TestSend_LimitsTheResponse(t *testing.T) {
	t.Parallel()

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"status": "`+strings.Repeat("x", 8<<20)+`"}`)
	}))
	t.Cleanup(server.Close)

	read, err := acquirer{url: server.URL, client: server.Client()}.send(t.Context(), "key", authorized{Cents: 100})

	require.ErrorAs(t, err, new(*http.MaxBytesError))
	require.Empty(t, read)
}
