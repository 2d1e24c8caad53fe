package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	operator "github.com/semel-go/semel/internal/operator/actions"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/consoletest"
)

var historyRow = regexp.MustCompile(`(?s)<li class="\w*"><span class="when">(.*?)</span>(.*?)</li>`)

// historyRows returns the time and the text of each row of a history that contains the text.
func (p *page) historyRows(text string) (times, texts []string) {
	for _, match := range historyRow.FindAllStringSubmatch(p.html, -1) {
		if row := textOf(match[2]); strings.Contains(row, text) {
			times, texts = append(times, match[1]), append(texts, row)
		}
	}
	return times, texts
}

// reuseID handles an invoice, which makes a call. It then sends another invoice under the same id, which
// becomes dead letter 1.
func (b *testBundle) reuseID(t *testing.T) {
	t.Helper()
	b.Fixed.Store(true)
	for i, want := range []handler.Outcome{handler.Processed, handler.Mismatch} {
		msg := consoletest.Order(1)
		msg.Type, msg.Payload = "invoice.requested", fmt.Appendf(nil, "secret-%d", i)
		outcome, err := b.Inbox.Process(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, want, outcome)
	}
}

// replayAs replays dead letter 1, and requires its outcome.
func (b *testBundle) replayAs(t *testing.T, want handler.Outcome) {
	t.Helper()
	outcome, err := b.Inbox.Replay(t.Context(), 1)
	require.NoError(t, err)
	require.Equal(t, want, outcome)
}

// decideUnknownCall resolves the only unknown call as ann, and replays its dead letter.
func (b *testBundle) decideUnknownCall(t *testing.T, decision callstore.Decision) {
	t.Helper()
	b.Exec(t, `UPDATE calls SET deadline = now()`)
	unknown, err := callstore.New(b.Schema).List(t.Context(), b.Pool, callstore.Filter{State: callstore.Unknown})
	require.NoError(t, err)
	require.Len(t, unknown, 1)
	require.NotZero(t, unknown[0].LetterID)
	act := operator.NewStore(b.Schema)
	call, err := act.ResolveCall(t.Context(), b.Pool, unknown[0].Ref, callstore.Resolution{Decision: decision, By: "ann"})
	require.NoError(t, err)
	require.NoError(t, act.ReplayAfterCall(t.Context(), b.Pool, call, "ann"))
}

// A replayed mismatch charges a second time. The history has both handlings, each with its call. The replay
// overwrites the time in the first message's record, so that handling shows no time.
func TestHistory_ReplayedMismatch(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.reuseID(t)
	viewer := b.visit(t, "viewer")
	before := viewer.get("message?q=evt-1").says(http.StatusOK, "received different content under a known id")
	times, _ := before.historyRows("handled")
	require.Regexp(t, `^[\d:]+$`, strings.Join(times, " "))

	b.replayAs(t, handler.Processed)

	for _, query := range []string{"q=evt-1", "q=order-1", "letter=1"} {
		p := viewer.get("message?"+query).says(http.StatusOK, "2 messages")
		times, rows := p.historyRows("handled")
		require.Regexp(t, `^– [\d:]+$`, strings.Join(times, " "))
		require.Contains(t, rows[0], "The time is not stored")
		_, made := p.historyRows("the call create-invoice is done")
		require.Len(t, made, 2)
		for _, pair := range [][]string{rows, made} {
			require.NotContains(t, pair[0], "different content")
			require.Contains(t, pair[1], "different content")
		}
		require.NotContains(t, p.html, "secret")
	}
}

// The replay of a mismatch loses the response of its call. The history leads to that call and not to the first
// message's, the call knows its dead letter, and "not done" replays that letter.
func TestHistory_UnknownCallOfAMismatch(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.reuseID(t)
	b.Fixed.Store(false)
	b.replayAs(t, handler.Dead)
	b.Fixed.Store(true)
	var claimedAs string
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT message_id::text FROM calls WHERE state = 4`).Scan(&claimedAs))

	for _, id := range []string{"evt-1", claimedAs} {
		p := b.visit(t, "ann").get("message?q="+id).says(http.StatusOK, "2 messages", "gave up again")
		require.Regexp(t, `href="call\?consumer=-?\d+&amp;message=`+claimedAs+`&amp;step=create-invoice">resolve the call`, p.html)
	}

	b.decideUnknownCall(t, callstore.NotDone)
	b.Work(t)
	b.Await(t, 2, `SELECT count(*) FROM effects`)
	_, rows := b.visit(t, "ann").get("message?q=evt-1").historyRows("ann decided that the call create-invoice was not done")
	require.Len(t, rows, 1)
	require.Contains(t, rows[0], "different content")
}

// Each decision on a call reads differently. Once the call is decided, the history no longer asks for that.
func TestHistory_DecisionOnACall(t *testing.T) {
	t.Parallel()

	for decision, want := range map[callstore.Decision][]string{
		callstore.WasDone: {"ann decided that the call create-invoice was done", "is done, as an operator decided"},
		callstore.NotDone: {"ann decided that the call create-invoice was not done", "was not done, as an operator decided"},
		callstore.Retry:   {"ann allowed a retry of the call create-invoice with the same key", "was allowed a retry"},
	} {
		t.Run(string(decision), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.LoseAnswer(t, 1)
			b.decideUnknownCall(t, decision)
			b.Exec(t, `DELETE FROM inbox_messages; UPDATE dead_letters SET state = 'open'`) // as after semel calls resolve

			p := b.visit(t, "ann").get("message?q=evt-1").says(http.StatusOK, want...).says(http.StatusOK, "to replay or discard")

			require.NotContains(t, p.html, "resolve the call")
		})
	}
}

// A retry clears an event's quarantine, but its row keeps the error. The history shows that error before the
// decision, and without a time.
func TestHistory_RetriedEvent(t *testing.T) {
	t.Parallel()

	b := setup(t)
	id := b.Quarantine(t, "order-1", "record too large")
	ann := b.visit(t, "ann")
	require.Contains(t, ann.get("message?q="+id).html, `href="event?id=`+id+`">it needs a decision`)

	require.NoError(t, operator.NewStore(b.Schema).RetryEvent(t.Context(), b.Pool, id, "ann", nil))
	b.Exec(t, `UPDATE outbox SET published_at = now()`)

	times, rows := ann.get("message?q=" + id).historyRows("")
	require.Len(t, rows, 4)
	require.Equal(t, "–", times[1])
	require.Regexp(t, `1 failed attempt.*record too large.*any quarantine`, rows[1])
	require.Regexp(t, `ann retried the event.*`+id, rows[2])
}

// Two messages of one key have the same type, so each row names its message. A decision shows its text.
func TestHistory_StepsNameTheirMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	second := consoletest.Order(2)
	second.Key = []byte("order-1")
	b.Kill(t, consoletest.Order(1))
	b.Kill(t, second)
	b.Exec(t, `INSERT INTO decisions (action, decided_by, detail, consumer_id, message_id, dead_letter_id)
		SELECT 'discard', 'ann', 'refunded <by> hand', consumer_id, message_id, id FROM dead_letters WHERE id = 2`)

	p := b.visit(t, "ann").get("message?q=order-1")

	_, rows := p.historyRows("")
	require.NotEmpty(t, rows)
	for _, row := range rows {
		require.Regexp(t, `Message evt-[12] at “shipping”`, row)
	}
	_, rows = p.historyRows("refunded <by> hand")
	require.Len(t, rows, 1)
	require.Contains(t, rows[0], "evt-2")
}

// A message is due for a retry or a timer is scheduled, but the consumer will not run it. The history says so
// beside each of them.
func TestHistory_ConsumerThatDoesNotRun(t *testing.T) {
	t.Parallel()

	const runs = `INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at)
		VALUES (gen_random_uuid(), consumer_id('shipping'), 'p', now(), now() + interval '1 hour');`
	for state, sql := range map[string]string{
		"running": runs + `UPDATE consumers SET retired_at = now() - interval '1 day'`,
		"paused":  runs + `UPDATE consumers SET paused_at = now()`,
		"stopped": `UPDATE consumers SET ran_until = now() - interval '1 hour'`,
		"retired": `UPDATE consumers SET ran_until = now() - interval '1 hour', retired_at = now()`,
	} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.Delay(t, 1, 2, "no carrier for %s")
			b.Exec(t, `UPDATE inbox_messages SET correlation_id = 'req-1';
				UPDATE inbox_messages SET waits_for = 'carrier', waits_since = now() WHERE message_text = 'evt-2';
				INSERT INTO timers (consumer_id, message_id, message_text, due_at, causation_id, correlation_id)
				VALUES (consumer_id('shipping'), message_id('renew'), 'renew', now() + interval '1 day', 'req-1', 'req-1');
				INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT consumer_id, message_id, 4 FROM timers;`+sql)

			p := b.visit(t, "ann").get("message?q=req-1").says(http.StatusOK, "3 messages")

			_, rows := p.historyRows("“shipping” is ")
			if state == "running" {
				require.Empty(t, rows)
				return
			}
			require.Len(t, rows, 3)
			require.Equal(t, 3, strings.Count(strings.Join(rows, ""), "“shipping” is "+state))
			require.Equal(t, 3, strings.Count(textOf(p.html), "the consumer is "+state), "in the table")
			require.Equal(t, 3, strings.Count(strings.Join(rows, ""), "The message runs only if"))
			p.omits("It runs", "next attempt is at")
		})
	}
}

// An operator types composed accents, and the key and the error have combining ones, or the reverse. Both
// searches find the message, and the search in errors shows when it died.
func TestSearch_BothUnicodeForms(t *testing.T) {
	t.Parallel()

	const composed, combining = "Jos\u00e9 N\u00fa\u00f1ez", "Jose\u0301 Nu\u0301n\u0303ez"
	for stored, typed := range map[string]string{composed: combining, combining: composed} {
		b := setup(t)
		msg := consoletest.Order(1)
		msg.Key = []byte(stored)
		b.Kill(t, msg)
		ann := b.visit(t, "ann")

		ann.get("message?q="+url.QueryEscape(typed)).says(http.StatusOK, "has given up")
		ann.get("dead?search="+url.QueryEscape(strings.ToUpper(typed))).says(http.StatusOK, "1 dead letter has")
		ann.get("dead?search=Jose+Nunez").says(http.StatusOK, "No dead letter has")
	}
}

// The result of a search in errors has the same times as the list without a search.
func TestSearch_ShowsWhenALetterDied(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 1)
	b.Exec(t, `UPDATE dead_letters SET created_at = '2020-03-01 12:00:00Z'`)
	ann, died := b.visit(t, "ann"), regexp.MustCompile(`<td class="when">(.*?)</td>`)

	listed := died.FindString(ann.get("dead").html)

	require.Regexp(t, `\d:\d`, listed)
	require.Equal(t, listed, died.FindString(ann.get("dead?search=carrier").html))
}

// A producer sends a huge type, key and correlation id. No page repeats them whole, not even in a menu or a link.
func TestPages_HugeNames(t *testing.T) {
	t.Parallel()

	b := setup(t)
	huge := strings.Repeat("x", 1<<20)
	msg := consoletest.Order(1)
	msg.Type, msg.Key, msg.CorrelationID = huge, []byte(huge), huge
	b.Kill(t, msg)
	b.Delay(t, 2, 2, "no carrier for %s")
	b.Exec(t, `UPDATE inbox_messages SET message_type = $1::text, key = convert_to($1, 'UTF8')`, huge)
	b.Exec(t, `INSERT INTO timers (consumer_id, message_id, message_text, due_at, message_type, key, key_hash, key_lock)
		VALUES (consumer_id('shipping'), message_id('renew'), 'renew', now() + interval '1 day', $1::text, convert_to($1, 'UTF8'), 1, 1)`, huge)
	ann := b.visit(t, "ann")

	pages := []*page{ann.get("dead").follow("fails on")}
	for _, address := range []string{
		"", "dead", "dead?search=carrier", "message?letter=1", "message?q=evt-2", "waiting", "timers", "timer?consumer=shipping&id=renew", "consumer?name=shipping",
	} {
		pages = append(pages, ann.get(address))
	}
	for _, p := range pages {
		if p.status != http.StatusOK || len(p.html) > 100<<10 {
			t.Errorf("%s has the status %d and %d bytes", p.url, p.status, len(p.html))
		}
	}
}
