package console_test

import (
	"net/http"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

var firstRow = regexp.MustCompile(`(?s)<li class="top">.*?</h3>`)

// The overview names each incident first, and leaves a healthy service alone.
func TestOverview_Scenes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	first := map[string]string{
		"EveryMessageFails":     "Messages of “shipping” keep failing",
		"StoppedSinceYesterday": "“shipping” does not run",
		"FailingEvents":         "The relay fails to publish 30 events",
		"OneBlockingKey":        "“shipping”: key account-7 holds up 50 messages",
		"OneLimitedAccount":     "Messages of “shipping” wait for “acct_7”",
		"MessagesHaveNoKey":     "“shipping” gets no message with a key, so Strict orders nothing",
		"MessagesHaveNoType":    "“shipping” skips messages that have no type",
		"EveryWebhookRefused":   "“shipping” refuses every request to endpoint stripe",
	}
	for _, scene := range scenes.All() {
		t.Run(scene.Name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			scene.Stage(t, b.DB)
			ann := b.visit(t, "ann")

			page := ann.get("").await("Figures of").says(http.StatusOK, scene.Shows...)

			require.Equal(t, first[scene.Name], textOf(firstRow.FindString(page.html)))
			require.Equal(t, len(scene.Kinds) == 0, regexp.MustCompile(calm).MatchString(page.html))
			if scene.Name == "FailingEvents" {
				outbox := ann.get("outbox").says(http.StatusOK, append(scene.Shows, "30 fail with an error", "Outbox 31")...)
				require.NotContains(t, outbox.html, "is late")
			}
		})
	}
}

func TestOverview_Retire(t *testing.T) {
	t.Parallel()

	b := setup(t)
	scenes.StoppedSinceYesterday(t, b.DB)
	b.visit(t, "viewer").get("").await("Retire").press("Retire “shipping”").says(http.StatusForbidden)
	stale := b.visit(t, "ben").get("").says(http.StatusOK, "The last count was 740, at ")

	ann := b.visit(t, "ann")
	ann.get("").press("Retire “shipping”").says(http.StatusOK, calm, "retired")

	ann.get("decisions").says(http.StatusOK, "annretired the consumershipping")
	b.Exec(t, `UPDATE activity_processes SET stopped_at = NULL, seen_at = now() + interval '1 h'`)
	stale.press("Retire “shipping”").says(http.StatusConflict, "the consumer runs")
}

// A concern without a template of its own had no title.
func TestOverview_RetiredWithDueTimers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	scenes.StoppedSinceYesterday(t, b.DB)
	b.Exec(t, `INSERT INTO timers (consumer_id, message_id, message_text, due_at, set_at)
		VALUES (consumer_id('shipping'), message_id('renew'), 'renew', now() - interval '1 h', now() - interval '2 h')`)

	b.visit(t, "ann").get("").await("Retire").press("Retire “shipping”").says(http.StatusOK, "is retired, but its due timers", "go back to this name")
}

func TestOverview_UnreadablePartIsNotCalm(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `ALTER TABLE losses RENAME TO gone`)

	b.visit(t, "ann").get("").says(http.StatusOK, "Not everything could be checked", "The losses of commits cannot be read")
}
