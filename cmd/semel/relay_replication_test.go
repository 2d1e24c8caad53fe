package main_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// The schema's name needs quotes, which the names of slots cannot have.
func TestRelay_Replication(t *testing.T) {
	t.Parallel()
	services.Long(t)

	server := pgserver.New(t, "")
	db := &pgtest.DB{Schema: `Shop's "événements"`, URL: server.URL()}
	var err error
	db.Pool, err = pgxpool.New(t.Context(), db.URL)
	require.NoError(t, err)
	t.Cleanup(db.Pool.Close)
	_, err = schema.Up(t.Context(), db.Pool, db.Schema, 0)
	require.NoError(t, err)
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(endpoint.Close)

	relay := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, "-replication", "-http", endpoint.URL)

	require.Eventually(t, func() bool { return strings.Contains(relay.stderr.String(), "relay is streaming the WAL") }, deadline, 10*time.Millisecond, "%s", relay.stderr)
	_, err = db.Pool.Exec(t.Context(), schema.Qualify(`SELECT semel.outbox_write('order', '1', 'OrderPaid', '{}')`, db.Schema))
	require.NoError(t, err)
	testkit.Await(t, "the publication of all events", func() bool { return waiting(t, db) == 0 })
	relay.stop(t, syscall.SIGTERM)
	require.NotContains(t, relay.stderr.String(), "cannot stream")
}
