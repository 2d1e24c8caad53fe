package console_test

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// The privileges that the documentation names are enough.
func TestHandler_Privileges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := consoletest.New(t, nil)
	s.KillOrders(t, 1, 3)
	s.Quarantine(t, "order-1", "too large")
	s.LoseAnswer(t, 4)
	s.Delay(t, 5, 5, "no carrier for %s")
	role := s.Schema + "_console"
	s.Exec(t, `CREATE ROLE `+role+`; GRANT `+role+` TO CURRENT_USER`)
	t.Cleanup(func() {
		_, err := s.Pool.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	grant := func(r schema.Role) {
		var sql strings.Builder
		require.NoError(t, schema.Grants(&sql, s.Schema, r, role))
		s.Exec(t, sql.String())
	}
	config := s.Pool.Config()
	config.ConnConfig.RuntimeParams["role"] = role
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, address := serve(t, pool, console.Config{Schema: s.Schema, Authorize: consoletest.Authorize})
	ann := visit(t, address+"/ann/")

	grant(schema.Operator)
	cause := ann.cause().url.String() // After a minute, the failing message takes its place on the overview.
	for _, path := range pages {
		ann.get(path).says(http.StatusOK)
	}
	ann.call("evt-4").says(http.StatusOK)
	ann.get("outbox").follow("OrderPacked").says(http.StatusOK)
	editor := ann.payload().says(http.StatusOK, "secret-1")
	ann.do(http.MethodGet, cause, nil).press("Replay all").says(http.StatusServiceUnavailable, "semel migrate grants")
	ann.get("waiting").press("Run 1 now").says(http.StatusServiceUnavailable, "semel migrate grants")

	grant(schema.Application)
	ann.get("waiting").press("Run 1 now").says(http.StatusOK, "1 message was made ready")
	editor.press("Replay 1 corrected", "payload", `"corrected"`).says(http.StatusOK)
	ann.do(http.MethodGet, cause, nil).press("Discard 2", "confirm", "2").await("2 messages discarded")
	ann.call("evt-4").press("Resolve", "found", "retry", "confirm", "1").says(http.StatusOK)

	grant(schema.Relay)
	ann.get("outbox").follow("OrderPacked").press("Retry 1 event").says(http.StatusOK)
}
