package console_test

import (
	"errors"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

var (
	heading  = regexp.MustCompile(`(?s)<h1.*?</h1>`)
	firstRow = regexp.MustCompile(`(?s)<li class="top">.*?</h3>`)
	rowTitle = regexp.MustCompile(`(?s)<h3>.*?</h3>`)
)

// The overview names each incident first, and leaves a healthy service alone.
func TestOverview_Scenes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	first := map[string]string{
		"EveryMessageFails":     "Messages of “shipping” keep failing",
		"StoppedSinceYesterday": "“shipping” is not running",
		"FailingEvents":         "The relay is failing to publish 30 events",
		"OneBlockingKey":        "Key “account-7” of “shipping” is blocking 50 messages",
		"OneLimitedAccount":     "“shipping” has messages waiting for “acct_7”",
		"MessagesHaveNoKey":     "“shipping” is receiving only messages without a key, so Strict ordering has no effect",
		"MessagesHaveNoType":    "“shipping” is skipping messages that have no type",
		"EveryWebhookRefused":   "“shipping” is rejecting every request to endpoint stripe",
	}
	for _, scene := range scenes.All() {
		t.Run(scene.Name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			scene.Stage(t, b.DB)
			ann := b.visit(t, "ann")

			page := ann.get("").await("Figures as of").says(http.StatusOK, scene.Shows...)

			require.Equal(t, first[scene.Name], textOf(firstRow.FindString(page.html)))
			require.Contains(t, textOf(heading.FindString(page.html)), first[scene.Name])
			require.Equal(t, len(scene.Kinds) == 0, regexp.MustCompile(calm).MatchString(page.html))
			if scene.Name == "FailingEvents" {
				outbox := ann.get("outbox").says(http.StatusOK, append(scene.Shows, "30 are failing with an error", "Outbox 31")...)
				require.NotContains(t, outbox.html, "is lagging")
			}
		})
	}
}

// The headline spoke of one cause, the first row of the keys behind it, and other concerns stood between the two.
func TestOverview_OneIncident(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	in := scenes.NewInbox(t, b.DB, inbox.Config{Ordering: inbox.Strict}, func(*handler.Message) error {
		return handler.Permanent(errors.New("no carrier"))
	})
	msgs := scenes.Orders(4)
	msgs[2].Key, msgs[3].Key = msgs[0].Key, msgs[1].Key
	scenes.Deliver(t, in, msgs...)
	b.Await(t, 2, `SELECT count(parked_at) FROM inbox_messages`)
	b.Quarantine(t, "order-1", "too large")
	b.Exec(t, `UPDATE inbox_messages SET parked_at = parked_at - interval '1 h';
		INSERT INTO consumers (id, name, paused_at) VALUES (consumer_id('mail'), 'mail', now() - interval '3 h');
		SELECT outbox_write('order', n::text, 'OrderPacked', '{}') FROM generate_series(1, 9) AS n;
		UPDATE outbox SET created_at = now() - interval '1 h'`)

	p := b.visit(t, "ann").get("")

	titles := rowTitle.FindAllString(p.html, -1)
	require.Len(t, titles, 5)
	for i, want := range []string{"“shipping” rejected", "2 keys of “shipping”", "No Semel relay is running", "The relay has given up", "“mail” was paused"} {
		require.Contains(t, textOf(titles[i]), want)
	}
	require.Equal(t, textOf(titles[0])+". 2 messages are dead-lettered.", textOf(heading.FindString(p.html)))
}

// Messages died after their quick attempts, so none was stored as failing. The row's count was "unknown".
func TestOverview_FailuresWithoutStoredMessages(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, failingMinutes)

	b.visit(t, "ann").get("").says(http.StatusOK, "keep failing", "18 failed attempts per minute", "peak: 18 per minute")
}

func TestOverview_Retire(t *testing.T) {
	t.Parallel()

	b := setup(t)
	scenes.StoppedSinceYesterday(t, b.DB)
	b.visit(t, "viewer").get("").await("Retire").press("Retire “shipping”").says(http.StatusForbidden)
	stale := b.visit(t, "ben").get("").says(http.StatusOK, "last count in its broker: 740 at ")

	ann := b.visit(t, "ann")
	ann.get("").press("Retire “shipping”").says(http.StatusOK, calm, "retired")

	ann.get("decisions").says(http.StatusOK, "annretired the consumershipping")
	b.Exec(t, `UPDATE activity_processes SET stopped_at = NULL, seen_at = now() + interval '1 h'`)
	stale.press("Retire “shipping”").says(http.StatusConflict, "the consumer is running")
}

// A concern without a template of its own had no title.
func TestOverview_RetiredWithDueTimers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	scenes.StoppedSinceYesterday(t, b.DB)
	b.Exec(t, `INSERT INTO timers (consumer_id, message_id, message_text, due_at, set_at)
		VALUES (consumer_id('shipping'), message_id('renew'), 'renew', now() - interval '1 h', now() - interval '2 h')`)

	b.visit(t, "ann").get("").await("Retire").press("Retire “shipping”").says(http.StatusOK, "is retired, but still has due timers", "restore this name")
}

func TestOverview_UnreadablePartIsNotCalm(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `ALTER TABLE losses RENAME TO gone`)

	b.visit(t, "ann").get("").says(http.StatusOK, "Not everything could be checked", "The records of lost database commits cannot be read")
}

// rejectedForTwoHours is the consumer "mail", whose credentials are rejected. One dead letter tells of that too.
const rejectedForTwoHours = `INSERT INTO consumers (id, name) VALUES (consumer_id('mail'), 'mail');
	INSERT INTO dead_letters (consumer_id, message_id, reason, errors) VALUES (consumer_id('mail'), gen_random_uuid(), 'permanent', '{status 401}');
	UPDATE dead_letters SET created_at = now() - interval '2 h', last_failed_at = now() - interval '2 h';
	INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at)
	VALUES (gen_random_uuid(), consumer_id('mail'), 'host/1', now() - interval '3 h', now() + interval '1 h');
	INSERT INTO activity_pauses (process_id, number, began_at, dependency, cause, error)
	SELECT id, 1, now() - interval '2 h', 'smtp.example', 'gate', 'status 401' FROM activity_processes WHERE name = 'host/1'`

// Rejected credentials stopped a consumer. Its row had the rank of its one old dead letter, and looked finished.
func TestOverview_RejectionKeepsItsRank(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 3)
	b.Exec(t, rejectedForTwoHours)

	p := b.visit(t, "ann").get("")

	titles := rowTitle.FindAllString(p.html, -1)
	require.Len(t, titles, 2)
	require.Contains(t, textOf(titles[0]), "smtp.example is rejecting our credentials")
	p.says(http.StatusOK, "still rejected", "replay the dead letters")
}

// A dead letter of an earlier rejection was still open when a new rejection began. Both had one row,
// which dated the new rejection back to that letter, and blamed its dependency for the letter.
func TestOverview_RejectionBesideAnOldLetter(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, tt := range []struct {
		afterLetter string
		wantTitles  []string
	}{
		{afterLetter: "14 min", wantTitles: []string{"smtp.example is rejecting our credentials"}},
		{afterLetter: "16 min", wantTitles: []string{"smtp.example is rejecting the credentials", "a service rejected our credentials"}},
	} {
		b := setup(t)
		b.Exec(t, rejectedForTwoHours)
		b.Exec(t, `UPDATE activity_pauses SET began_at = began_at + $1::text::interval`, tt.afterLetter)

		p := b.visit(t, "ann").get("")

		titles := rowTitle.FindAllString(p.html, -1)
		require.Len(t, titles, len(tt.wantTitles), tt.afterLetter)
		for i, want := range tt.wantTitles {
			require.Contains(t, textOf(titles[i]), want, tt.afterLetter)
		}
		require.Equal(t, len(titles) == 1, strings.Contains(p.html, "still rejected"), tt.afterLetter)
	}
}

// A new rejection added its dead letters to those of an earlier one. Their row dated it back to the oldest letter.
func TestOverview_RejectionHasItsOwnStart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, rejectedForTwoHours)
	starts := regexp.MustCompile(`It started at [^.]*|<p class="s">.*\s+still rejected`)
	want := starts.FindAllString(b.visit(t, "ann").get("").html, -1)
	require.Len(t, want, 2, "the lead and the row")
	b.Exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason, errors, created_at, first_failed_at, last_failed_at)
		SELECT consumer_id('mail'), gen_random_uuid(), 'permanent', '{status 401}', at, at, at FROM (SELECT now() - interval '3 days') AS earlier (at)`)

	p := b.visit(t, "ann").get("").says(http.StatusOK, "2 dead")

	require.Len(t, rowTitle.FindAllString(p.html, -1), 1)
	require.Equal(t, want, starts.FindAllString(p.html, -1))
}

// The lead names a restart only if it preceded the start that the lead names.
func TestOverview_RestartBeforeARejection(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, tt := range map[string]struct {
		rejectedAfter string
		named         bool
	}{"ThisRejection": {"6 min", true}, "EarlierRejection": {"1 h", false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.Exec(t, rejectedForTwoHours)
			b.Exec(t, `INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at)
				VALUES (gen_random_uuid(), consumer_id('mail'), 'host/0', now() - interval '5 h', now() - interval '3 h');
				INSERT INTO dead_letters (consumer_id, message_id, reason, errors, created_at, first_failed_at, last_failed_at)
				SELECT consumer_id('mail'), gen_random_uuid(), 'permanent', '{status 401}', at, at, at FROM (SELECT now() - interval '175 min') AS first (at)`)
			b.Exec(t, `UPDATE activity_pauses SET began_at = now() - interval '3 h' + $1::text::interval`, tt.rejectedAfter)

			lead := regexp.MustCompile(`It started at [^.]*`).FindString(b.visit(t, "ann").get("").html)

			require.NotEmpty(t, lead)
			require.Equal(t, tt.named, strings.Contains(lead, "was restarted"), lead)
		})
	}
}

// Only the last hour is judged, so longer failures always seemed to have begun an hour ago.
func TestOverview_FailuresOlderThanTheHistory(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for minutes, want := range map[string]string{"30": " for 3", "90": " or earlier"} {
		b := setup(t)
		b.Exec(t, strings.Replace(failingMinutes, "(0, 5)", "(0, "+minutes+")", 1))

		b.visit(t, "ann").get("").says(http.StatusOK, "keep failing", want)
	}
}
