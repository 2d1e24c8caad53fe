package console_test

import (
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/testkit/services"
)

// hold adds n messages to the backlog of each account.
func (b *testBundle) hold(t *testing.T, n int, accounts ...string) {
	t.Helper()
	require.NoError(t, dedup.NewStore(b.Schema).Register(t.Context(), b.Pool, "shipping"))
	b.Exec(t, `
		INSERT INTO inbox_messages (consumer_id, message_id, ready_at, waits_for, waits_since)
		SELECT consumer_id('shipping'), gen_random_uuid(), now() + interval '1 h', account, now()
		FROM unnest($1::text[]) AS account, generate_series(1, $2::int)`, accounts, n)
}

func TestAccounts_FindAndOpen(t *testing.T) {
	t.Parallel()

	b, accounts := setup(t), []string{markup, ""}
	for n := range 60 {
		accounts = append(accounts, fmt.Sprint("bank.example/acct_", 100+n))
	}
	b.hold(t, 2, accounts...)
	ann := b.visit(t, "ann")

	list := ann.get("").follow("62 breakers").says(http.StatusOK, "are waiting for 62 accounts")
	list.omits("Previous accounts").follow("More of the 62").says(http.StatusOK, "acct_159").follow("Previous accounts").says(http.StatusOK, "acct_100")
	ann.get("accounts?skip=100").follow("Previous accounts").says(http.StatusOK, "acct_159")
	list.follow("“”").says(http.StatusOK, "Messages are waiting for “”")
	found := ann.get("message?q=IMG").follow("1 account")
	require.NotContains(t, found.html+found.follow(markup).says(http.StatusOK, "Waiting2", "No process has reported").html, "<img")
	ann.get("account?consumer=shipping&name=gone").says(http.StatusOK, "No messages are waiting for “gone”")
	ann.get("account").says(http.StatusNotFound)
}

// Only one message of an account can run, and its breaker stays open. The pages blamed the provider,
// although that message may be the cause.
func TestAccounts_SoleMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.hold(t, 1, "acct_7")
	b.Exec(t, `UPDATE inbox_messages SET message_text = $1`, markup)
	recorder := activity.New(activity.Config{
		Pool: b.Pool, Schema: b.Schema, Retention: time.Hour, Logger: slog.New(slog.DiscardHandler),
		Consumer: pgtype.Int4{Int32: dedup.ConsumerID("shipping"), Valid: true},
	})
	t.Cleanup(recorder.Attend(nil))
	recorder.Pause(activity.Dependency, "acct_7", errors.New("status 500"))
	require.NoError(t, recorder.Flush(t.Context()))
	ann := b.visit(t, "ann")

	for _, path := range []string{"", "account?consumer=shipping&name=acct_7"} {
		page := ann.get(path).says(http.StatusOK, markup, "status 500", "either that message or the provider", "semel inbox remove -seq 1")
		require.NotContains(t, page.html, "<img")
		require.NotContains(t, page.html, "is unavailable")
	}
}

// A backlog grew from 109 to 671 under the heading "No action required yet", and its start moved.
func TestAccounts_Growth(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.hold(t, 109, "acct_7")
	overview := b.visit(t, "ann").get("").says(http.StatusOK, "“acct_7”: unknown", "longest wait")

	b.hold(t, 671-109, "acct_7")

	require.NotContains(t, overview.await("“acct_7”: grew by 562 in").says(http.StatusOK, calm).html, "No action required yet")
}
