package console_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

var bigChart = regexp.MustCompile(`<svg class="big"[^>]*><path d="([^"]*)"`)

func TestCharts_Range(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 5)
	b.Exec(t, `UPDATE dead_letters SET last_failed_at = now() - (ARRAY['10 minutes', '3 hours', '20 hours', '6 days', '8 days']::interval[])[id]`)
	ann := b.visit(t, "ann")
	bars := func(p *page) int { return strings.Count(bigChart.FindStringSubmatch(p.html)[1], "M") }
	heading := regexp.MustCompile(`(?s)<h1.*?</h1>`)
	usual := heading.FindString(ann.get("").says(http.StatusOK, "last 6 hours").html)

	for name, want := range map[string]int{"72 minutes": 1, "6 hours": 2, "24 hours": 3, "7 days": 4} {
		p := ann.cause().follow(name).says(http.StatusOK, "5 messages have died")

		require.Equal(t, want, bars(p), name)
		require.Equal(t, want, bars(p.follow("Reload")), name)
		require.Equal(t, usual, heading.FindString(p.follow("Overview").says(http.StatusOK, "last "+name).html), name)
		b.visit(t, "ben").get("").says(http.StatusOK, "last 6 hours")
	}
	ann.get("outbox?range=7d").says(http.StatusOK)
	ann.get("?range=1y").says(http.StatusBadRequest, "no such range")
}

// An incident of ten minutes had three thin bars without a scale, and the unfinished one looked like its end.
func TestCharts_FreshIncident(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 14)
	b.Exec(t, `UPDATE dead_letters SET last_failed_at = now() - (id - 1) / 2 * interval '1 min'`)

	p := b.visit(t, "ann").cause().says(http.StatusOK, "peak: 2 in 1 minute")

	require.Equal(t, 7, strings.Count(bigChart.FindStringSubmatch(p.html)[1], "v-34h15"))
	b.Exec(t, `DELETE FROM dead_letters WHERE id = 1`)
	require.Regexp(t, `class="unfinished" d="M273 36v-(34|17)h`, p.follow("Reload").html, "as high as the minute before")
}
