package console_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// An operator discards an event while the standby is unavailable, and the commit's wait is
// cancelled. The console reports no success, because a failover would bring the event back.
func TestDecision_CancelledWaitForTheStandby(t *testing.T) {
	t.Parallel()
	services.Long(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	pool, err := pgxpool.New(t.Context(), pair.URL()+"&search_path="+schema.Default)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = schema.Up(t.Context(), pool, schema.Default, 0)
	require.NoError(t, err)
	service := &consoletest.Service{DB: &pgtest.DB{Schema: schema.Default, Pool: pool}}
	service.Quarantine(t, "order-1", "too large")
	_, url := serve(t, pool, console.Config{Authorize: consoletest.Authorize})
	event := visit(t, url+"/ann/").get("outbox").follow("order-1")
	pair.Standby.Stop()

	answered := make(chan *page, 1)
	go func() {
		defer close(answered)
		answered <- event.press("Discard 1 event")
	}()
	for {
		select {
		case answer := <-answered:
			require.NotNil(t, answer)
			answer.says(http.StatusServiceUnavailable, "A failover can still undo this action")
			return
		case <-time.After(20 * time.Millisecond):
			pair.Primary.CancelWaiting(t)
		}
	}
}
