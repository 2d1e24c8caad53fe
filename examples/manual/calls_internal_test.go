package manual

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

func TestCharge_DeclinedCardIsAResult(t *testing.T) {
	t.Parallel()

	for status, want := range map[int]handler.Outcome{http.StatusPaymentRequired: handler.Processed, http.StatusUnprocessableEntity: handler.Dead} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(server.Close)
		b := inboxkit.Setup(t)
		b.Exec(t, `CREATE TABLE orders AS SELECT 7::bigint AS id, 'open' AS status`)
		ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema})
		require.NoError(t, err)
		bank := provider{url: server.URL, client: server.Client()}
		in := b.Inbox(t, handler.Prepared(calls.Step(ledger, "capture", bank.charge, calls.Options{KeyTTL: time.Hour}), record), inbox.Config{})

		outcome, err := in.Process(t.Context(), &handler.Message{ID: "a", Payload: []byte(`{"order": 7, "cents": 100}`)})

		require.NoError(t, err)
		require.Equal(t, want, outcome)
		require.Equal(t, want == handler.Processed, b.Count(t, `SELECT count(*) FROM orders WHERE status = 'declined'`) == 1)
	}
}

// A provider answers 200 with a huge body. The sample must neither read all of it, nor return a part as the result.
func TestSend_LimitsTheResponse(t *testing.T) {
	t.Parallel()

	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write(make([]byte, 8<<20)) }))
	t.Cleanup(server.Close)

	read, err := provider{url: server.URL, client: server.Client()}.send(t.Context(), "key", authorized{Cents: 100})

	require.ErrorAs(t, err, new(*http.MaxBytesError))
	require.LessOrEqual(t, len(read), 1<<20)
}
