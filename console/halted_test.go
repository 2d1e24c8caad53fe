package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A consumer has retries, a dead letter and an account that is down. While it handles no messages, each page
// says so, and none promises progress.
func TestPages_NameAHaltedConsumer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const stop = `UPDATE activity_processes SET seen_at = now() - interval '40 s', stopped_at = now() - interval '40 s';`
	tests := []struct{ name, change, want string }{
		{name: "Running", change: `SELECT`},
		{name: "Paused", change: `UPDATE consumers SET paused_at = now()`, want: "is paused"},
		{name: "Stopped", change: stop, want: "is not running"},
		{name: "Retired", change: stop + `UPDATE consumers SET retired_at = now()`, want: "is retired"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.hold(t, 3, "acct_7")
			b.Exec(t, `
				INSERT INTO dead_letters (consumer_id, message_id, reason, fingerprint) VALUES (consumer_id('shipping'), gen_random_uuid(), 'mismatch', 1);
				INSERT INTO inbox_messages (consumer_id, message_id, ready_at, attempts, errors, first_failed_at, last_failed_at)
				VALUES (consumer_id('shipping'), gen_random_uuid(), now() + interval '1 h', 1, '{busy}', now(), now());
				INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at)
				VALUES (gen_random_uuid(), consumer_id('shipping'), 'host/1', now() - interval '3 h', now() + interval '1 h');
				INSERT INTO activity_pauses (process_id, number, began_at, dependency, cause, error)
				SELECT id, 1, now() - interval '1 min', 'acct_7', 'dependency', 'status 500' FROM activity_processes`)
			b.Exec(t, tt.change)
			ann := b.visit(t, "ann")

			pages := []*page{ann.cause()}
			for _, path := range []string{"", "consumer?name=shipping", "accounts", "account?consumer=shipping&name=acct_7", "waiting", "message?letter=1", "pause?consumer=shipping"} {
				pages = append(pages, ann.get(path))
			}
			pages = append(pages, ann.get("waiting").press("Run 1 now"), ann.cause().press("Replay all", "confirm", "1"), ann.get("message?letter=1"))

			for _, p := range pages {
				if tt.want == "" {
					p.says(http.StatusOK).omits("Its messages wait until")
					continue
				}
				p.says(http.StatusOK, tt.want).omits("tests it", "keeps testing", "No action required yet", "tries", "is retrying", "again, now", "continue as")
			}
			if tt.want != "" {
				// The title of a row has the console's quotation marks around each name.
				pages[1].says(http.StatusOK, "Messages of “shipping” are waiting for “acct_7”, and the consumer "+tt.want).omits(`"acct_7"`)
			}
		})
	}
}

// The link "Waiting" counts all messages of a consumer, so its page does too, even if none has failed.
func TestWaiting_CountsMessagesWithoutAFailure(t *testing.T) {
	t.Parallel()

	b := setup(t)
	require.NoError(t, b.Inbox.Ready(t.Context()))
	b.Exec(t, `INSERT INTO inbox_messages (consumer_id, message_id, ready_at)
		SELECT consumer_id('shipping'), gen_random_uuid(), now() FROM generate_series(1, 543)`)

	b.visit(t, "ann").get("consumer?name=shipping").follow("Waiting: ").says(http.StatusOK, "543 messages of “shipping” are waiting").omits("No message")
}

// Two operators retire a consumer from the same page. Only the first one has decided anything.
func TestOverview_RetiredTwice(t *testing.T) {
	t.Parallel()

	b := setup(t)
	scenes.StoppedSinceYesterday(t, b.DB)
	stale := b.visit(t, "ben").get("").await("Retire")
	b.visit(t, "ann").get("").press("Retire “shipping”")

	stale.press("Retire “shipping”").says(http.StatusConflict, "already retired")

	require.EqualValues(t, 1, b.Count(t, `SELECT count(*) FROM decisions`))
}
