package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestErrorBody(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const reason = "VAT number has expired"
	b := setup(t)
	b.LoseAnswer(t, 1)
	ann := b.visit(t, "ann")
	require.NotContains(t, ann.get("message?letter=1").html, "Show response")
	b.Exec(t, `UPDATE calls SET error_body_at = now(), error_body = $1`, []byte(reason+"<script>alert(1)</script>\u202e"))

	call := "call?" + ann.call("evt-1").url.RawQuery
	for i, path := range []string{"message?letter=1", call} {
		hidden := b.visit(t, "decider").get(path).says(http.StatusOK, "Viewing it requires permission to see payloads")
		require.NotContains(t, hidden.html, "Show response")
		p := ann.get(path)
		require.NotContains(t, p.html+hidden.html, reason)

		shown := p.press("Show response").says(http.StatusOK, reason+`<script>alert(1)</script>\u202e`)

		require.NotContains(t, shown.html, "<script>alert")
		require.EqualValues(t, i+1, b.Count(t, `SELECT count(*) FROM decisions WHERE action = 'look' AND decided_by = 'ann'`))
	}

	p := ann.get(call)
	b.Exec(t, `ALTER TABLE decisions ADD CHECK (false) NOT VALID`)
	require.NotContains(t, p.press("Show response").says(http.StatusServiceUnavailable).html, reason)
	b.Exec(t, `UPDATE calls SET error_body_codec = 'key-1'`)
	p.press("Show response").says(http.StatusConflict, "is encoded")
	b.Exec(t, `UPDATE calls SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL`)
	p.press("Show response").says(http.StatusGone, "was deleted")
}
