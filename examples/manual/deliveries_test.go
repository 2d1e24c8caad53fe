package manual

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDeliveries(t *testing.T) {
	t.Parallel()

	const events, secret = 5, "whsec_c2VtZWwgdGVzdCBzZWNyZXQgb2YgMzIgYnl0ZXMgISE="
	services.Postgres(t)
	db := inboxtest.Database(t, DeliveryTables)
	var received testkit.Log
	var released, failedOnce atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintln(&received, r.URL.Path, r.Header.Get("Webhook-Id"))
		switch {
		case r.URL.Path == "/hanging":
			_ = testkit.Poll(t.Context(), "the release", released.Load)
		case r.URL.Path == "/gone":
			http.Error(w, "\x00\xff", http.StatusNotFound)
		case r.URL.Path == "/shaky" && !failedOnce.Swap(true):
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	t.Cleanup(server.Close)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO endpoints (id, url, secret, failures)
		VALUES ('hanging', $1 || '/hanging', $2, 0), ('shaky', $1 || '/shaky', $2, 0), ('healthy', $1 || '/healthy', $2, 0),
			('gone', $1 || '/gone', $2, 5000), ('invalid', 'no url', $2, 12)`, server.URL, secret)
	require.NoError(t, err)
	for _, endpoint := range []string{"hanging", "gone", "invalid", "deleted", "shaky", "healthy"} {
		for n := range events {
			d := Webhook{Event: fmt.Sprint("evt_", n), Type: "paid", Endpoint: endpoint, Body: []byte(`{}`), Deadline: time.Now().Add(time.Hour)}
			require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return Deliver(t.Context(), tx, d) }))
		}
	}

	for range 2 {
		startReplica(t, db.Pool, Deliveries(db.Pool, server.Client().Transport))
	}

	awaitRows(t, db.Pool, 2*events, `deliveries WHERE delivered AND endpoint IN ('healthy', 'shaky')`)
	awaitRows(t, db.Pool, 3*events, `deliveries WHERE NOT delivered`)
	require.Len(t, received.Lines("/healthy evt_"), events)
	require.Len(t, received.Lines("/gone"), 1, "a resting endpoint gets no request")
	released.Store(true)
	awaitRows(t, db.Pool, 3*events, `deliveries WHERE delivered`)
	require.Zero(t, countRows(t, db.Pool, `semel.dead`))
}

func TestPublicTransport_RefusesItsOwnMachine(t *testing.T) {
	t.Parallel()

	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()

	_, err := PublicTransport().DialContext(t.Context(), "tcp", server.Listener.Addr().String())

	require.ErrorIs(t, err, errInternal)
}

// This test dials nothing.
func TestIsPublic(t *testing.T) {
	t.Parallel()

	for want, addresses := range map[bool]string{
		true: `192.0.2.1 ::ffff:192.0.2.1 100.63.255.255 100.128.0.0 172.32.0.1 2001:db8::1`,
		false: `0.0.0.0 0.1.2.3 127.0.0.2 10.0.0.1 172.16.0.1 192.168.0.1 169.254.0.1 100.64.0.1 198.19.0.1 224.0.0.1 255.255.255.255
			:: ::1 fe80::1 fe80::1%eth0 fec0::1 fd00::1 ff02::1
			::ffff:10.0.0.1 ::ffff:100.64.0.1 ::10.0.0.1 64:ff9b::10.0.0.1 2002:a00:1:: 2002:a00:1::%eth0 2001:0:a00:1::`,
	} {
		for address := range strings.FieldsSeq(addresses) {
			require.Equal(t, want, isPublic(netip.MustParseAddr(address)), address)
		}
	}
}
