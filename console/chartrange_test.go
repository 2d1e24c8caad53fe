package console_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

var (
	bigChart     = regexp.MustCompile(`<svg class="big"[^>]*><path d="([^"]*)"/><path class="unfinished" d="([^"]*)"`)
	currentRange = regexp.MustCompile(`<a [^>]*aria-current="true">[^<]*`)
)

func (p *page) chartRange() string { return textOf(currentRange.FindString(p.html)) }

func TestCharts_Range(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 5)
	b.Exec(t, `UPDATE dead_letters SET last_failed_at = now() - (ARRAY['10 minutes', '3 hours', '20 hours', '6 days', '8 days']::interval[])[id]`)
	ann := b.visit(t, "ann")
	bars := func(p *page) int {
		paths := strings.Join(bigChart.FindStringSubmatch(p.html)[1:], "")
		return strings.Count(paths, "M") - strings.Count(paths, "v-0h")
	}
	usual := heading.FindString(ann.get("").says(http.StatusOK, "last 6 hours").html)

	for name, want := range map[string]int{"15 minutes": 1, "1 hour": 1, "6 hours": 2, "24 hours": 3, "7 days": 4} {
		p := ann.cause().follow(name).says(http.StatusOK, "5 messages have been dead-lettered")

		require.Equal(t, want, bars(p), name)
		require.Equal(t, want, bars(p.follow("Reload")), name)
		require.Equal(t, usual, heading.FindString(p.follow("Overview").says(http.StatusOK, "last "+strings.TrimPrefix(name, "1 ")).html), name)
		b.visit(t, "ben").get("").says(http.StatusOK, "last 6 hours")
	}
	ann.get("outbox?range=7d").says(http.StatusOK)
	ann.get("?range=1y").says(http.StatusBadRequest, "no such range")
	ben := b.visit(t, "ben")
	cookie := "semel_console_range_" + ben.get("").url.Port()
	ben.do(http.MethodGet, ben.base, nil, "Cookie", cookie+"=1y").says(http.StatusOK, "last 6 hours")
	ben.do(http.MethodGet, ben.base, nil, "Cookie", cookie+"=7d").says(http.StatusOK, "last 7 days")

	// Another console on the same host has its own choice.
	_, other := serve(t, b.Pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize})
	ann.do(http.MethodGet, other+"/ann/", nil).says(http.StatusOK, "last 6 hours")
}

// An incident has lasted a few minutes. Its chart has a scale, and a bar for each minute.
func TestCharts_FreshIncident(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 14)
	b.Exec(t, `UPDATE dead_letters SET last_failed_at = now() - (id - 1) / 2 * interval '1 min'`)

	p := b.visit(t, "ann").cause().says(http.StatusOK, "peak: 2 in 1 minute")

	require.Equal(t, 7, strings.Count(bigChart.FindString(p.html), "v-34h18.2"))
}

// An incident of 6 minutes was three thin bars on 6 hours, because another consumer had an older one.
func TestCharts_FitThePage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 1)
	b.Exec(t, `UPDATE dead_letters SET created_at = now() - interval '6 min', last_failed_at = now() - interval '6 min';
		INSERT INTO consumers (id, name, paused_at) VALUES (consumer_id('mail'), 'mail', now() - interval '3 h'), (consumer_id('idle'), 'idle', NULL);
		INSERT INTO inbox_messages (consumer_id, message_id, ready_at) SELECT consumer_id('mail'), gen_random_uuid(), now() FROM generate_series(1, 5);
		SELECT outbox_write('order', '1', 'OrderPacked', '{}'); UPDATE outbox SET created_at = now() - interval '30 min'`)
	ann := b.visit(t, "ann")

	for path, want := range map[string]string{
		"": "6 hours", "consumer?name=mail": "6 hours", "consumer?name=idle": "6 hours",
		"consumer?name=shipping": "15 minutes", "dead": "15 minutes", "outbox": "1 hour",
	} {
		require.Equal(t, want, ann.get(path).chartRange(), path)
	}
	require.Equal(t, "15 minutes", ann.get("dead").follow("“shipping” fails").chartRange())
	require.Equal(t, "6 hours", ann.get("consumer?name=shipping").follow("6 hours").chartRange(), "the operator's choice wins")
}

// failingMinutes reports 6 minutes in which almost all attempts of "shipping" failed.
const failingMinutes = `INSERT INTO consumers (id, name) VALUES (consumer_id('shipping'), 'shipping') ON CONFLICT DO NOTHING;
	INSERT INTO activity_figures (consumer_id, minute, handled, failed)
	SELECT consumer_id('shipping'), date_trunc('minute', now()) - n * interval '1 min', 2, 18 FROM generate_series(0, 5) AS n`

func TestCharts_RatesOfAConsumer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, failingMinutes)

	p := b.visit(t, "ann").get("consumer?name=shipping")

	charts := bigChart.FindAllStringSubmatch(p.html, -1)
	require.Len(t, charts, 2)
	require.Equal(t, 6, strings.Count(charts[1][0], "v-34h"))
	p.says(http.StatusOK, "Handled: 2 per minute", "Failed attempts: 18 per minute", "Duplicates: 0 per minute none reported in the last 15 minutes")
}

// After one choice of a range, no page could fit its charts again.
func TestCharts_BackToAutomatic(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, failingMinutes)
	p := b.visit(t, "ann").get("consumer?name=shipping").follow("7 days")

	p = p.follow("automatic")

	require.Equal(t, "15 minutes", p.chartRange())
	require.Equal(t, "15 minutes", p.follow("Overview").chartRange())
}

// A sample includes the dead messages that block their keys. The chart called them waiting.
func TestCharts_BacklogWithParkedMessages(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, failingMinutes+`; UPDATE activity_figures SET waiting = 7; UPDATE consumers SET paused_at = now()`)
	p := b.visit(t, "ann").get("").says(http.StatusOK, "peak: 7 waiting in total")

	b.Exec(t, `INSERT INTO dead_letters (consumer_id, message_id, reason) VALUES (consumer_id('shipping'), gen_random_uuid(), 'permanent');
		INSERT INTO inbox_messages (consumer_id, message_id, key, parked_at, dead_letter_id)
		SELECT consumer_id, message_id, 'order-1', now(), id FROM dead_letters`)

	p.await("peak: 7 waiting or dead")
}
