package providers_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

func goCardlessEvent(n int) string {
	return fmt.Sprintf(`{"id":"EV%d","resource_type":"payments","action":"confirmed","links":{"payment":"PM%d"}}`, n, n)
}

func goCardlessNotice(events ...string) notice {
	return notice{body: `{"events":[` + strings.Join(events, ",") + `]}`}
}

func goCardlessEvents(count int) notice {
	events := make([]string, count)
	for i := range events {
		events[i] = goCardlessEvent(i)
	}
	return goCardlessNotice(events...)
}

func TestGoCardless_StoresARequestInOneTransaction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, count := range []int{250, 2500} {
		t.Run(fmt.Sprint(count), func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			preset := webhook.GoCardless("secret")
			hook := newHook(t, newInbox(t, db), preset, signedAt)

			for range 2 {
				require.Equal(t, http.StatusOK, respond(hook, goCardlessEvents(count).signedBy(t, preset)).Code)
			}

			require.Equal(t, webhook.Stats{Stored: int64(count), Duplicate: int64(count)}, hook.Stats())
			var rows, transactions int
			err := db.Pool.QueryRow(t.Context(), `SELECT count(*), count(DISTINCT xmin::text) FROM inbox_messages`).Scan(&rows, &transactions)
			require.NoError(t, err)
			require.Equal(t, count, rows)
			require.Equal(t, 1, transactions)
		})
	}
}

func TestGoCardless_UnreadableEventSparesTheOthers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	preset := webhook.GoCardless("secret")
	hook := newHook(t, newInbox(t, pgtest.New(t)), preset, signedAt)

	for _, n := range []notice{goCardlessNotice(goCardlessEvent(1), `17`, goCardlessEvent(2)), {body: `{"events":{}}`}} {
		require.Equal(t, http.StatusOK, respond(hook, n.signedBy(t, preset)).Code)
	}

	require.Equal(t, webhook.Stats{Stored: 2, Dead: 2}, hook.Stats())
}
