package manual

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/oauth2/clientcredentials"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// One order is open, one was cancelled in time, and one is cancelled during its booking. Only the last needs a job
// that undoes the booking.
func TestShipments(t *testing.T) {
	t.Parallel()

	services.Postgres(t)
	db := inboxtest.Database(t, `CREATE TABLE orders AS SELECT id, id = 'early' AS cancelled, NULL AS parcel FROM unnest('{open, early, late}'::text[]) AS id`)
	var cancelled testkit.Log
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close")
		var p packed
		_ = json.NewDecoder(r.Body).Decode(&p)
		switch {
		case r.URL.Path == "/token":
			w.Header().Set("Content-Type", "application/json")
			_, _ = io.WriteString(w, `{"access_token": "t1", "expires_in": 3600}`)
		case r.Header.Get("Authorization") != "Bearer t1":
			w.WriteHeader(http.StatusUnauthorized)
		case strings.HasSuffix(r.URL.Path, "/cancel"):
			fmt.Fprintln(&cancelled, r.URL.Path)
		default:
			_, _ = db.Pool.Exec(r.Context(), `UPDATE orders SET cancelled = true WHERE id = $1 AND id = 'late'`, p.Order)
			fmt.Fprintf(w, `{"number": "P-%s"}`, p.Order)
		}
	}))
	t.Cleanup(server.Close)
	queue := memory.NewQueue("shipments")
	carrier, err := NewCarrier(db.Pool, server.URL, &clientcredentials.Config{TokenURL: server.URL + "/token"})
	require.NoError(t, err)
	startReplica(t, db.Pool, Shipments(db.Pool, memory.NewSource(queue), carrier), Returns(carrier))

	for _, order := range []string{"open", "early", "late"} {
		queue.Publish(t.Context(), []*handler.Message{{ID: order, Type: "order.packed", Payload: fmt.Appendf(nil, `{"order": %q}`, order)}})
	}

	awaitRows(t, db.Pool, 4, `semel.processed_messages WHERE outcome = 1`)
	awaitRows(t, db.Pool, 2, `orders WHERE parcel = 'P-' || id AND id <> 'early'`)
	awaitRows(t, db.Pool, 1, `orders WHERE parcel IS NULL`)
	require.Len(t, cancelled.Lines("/cancel"), 1)
	require.Len(t, cancelled.Lines("/parcels/P-late/cancel"), 1)
}
