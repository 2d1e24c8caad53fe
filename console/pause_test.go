package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

const pausedConsumers = `SELECT count(*) FROM consumers WHERE paused_at IS NOT NULL`

func TestPause(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	require.NoError(t, b.Inbox.Ready(t.Context()))
	ann, ben := b.visit(t, "ann"), b.visit(t, "ben")
	const reason = "<b>bad</b> deploy"

	bensForm := ben.get("").follow("Pause shipping")
	firstPause := ann.get("").follow("Pause shipping").press("Pause", "why", reason).says(http.StatusOK, "“shipping” is paused", "ann", reason)
	bensForm.press("Pause", "why", "me too").says(http.StatusConflict, "ann decided first")
	ben.get("").says(http.StatusOK, "ann paused it at", reason).
		follow("Resume shipping").press("Resume").says(http.StatusOK, "“shipping” is not paused", "It was last resumed at").
		press("Pause", "why", "still bad")

	firstPause.press("Resume").says(http.StatusConflict, "ben decided first")

	require.EqualValues(t, 1, b.Count(t, pausedConsumers))
	ann.get("decisions").says(http.StatusOK, "annpaused the consumer ("+reason+")shipping", "benresumed the consumershipping")
}

func TestPause_Refused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	require.NoError(t, b.Inbox.Ready(t.Context()))
	ann, viewer := b.visit(t, "ann"), b.visit(t, "viewer")
	form := ann.get("pause?consumer=shipping")

	ann.get("pause?consumer=shipment").says(http.StatusNotFound, "no such consumer")
	form.press("Pause", "why", strings.Repeat("x", 1001)).says(http.StatusBadRequest, "at most 1,000 characters")
	form.press("Pause", "token", "").says(http.StatusForbidden, "the form is not valid")
	require.NotContains(t, viewer.get("").html, "pause?")
	viewer.get("pause?consumer=shipping").press("Pause").says(http.StatusForbidden, "You do not have permission to do this")
	require.Zero(t, b.Count(t, pausedConsumers))

	form.press("Pause", "why", "deploy")
	viewer.get("").follow("Show the pause").press("Resume").says(http.StatusForbidden, "You do not have permission to do this")
	require.EqualValues(t, 1, b.Count(t, pausedConsumers))
}

// A page still offers Resume after the pause has ended. Pressing it changes nothing, and says so.
func TestPause_ResumedTwice(t *testing.T) {
	t.Parallel()

	const resumedAt = `SELECT (extract(epoch FROM resumed_at) * 1e6)::bigint FROM consumers`
	b := setup(t)
	require.NoError(t, b.Inbox.Ready(t.Context()))
	paused := b.visit(t, "ann").get("pause?consumer=shipping").press("Pause", "why", "deploy")
	paused.press("Resume").says(http.StatusOK, "It was last resumed at", "That resume delays the purge of its records until")
	first := b.Count(t, resumedAt)

	paused.press("Resume").says(http.StatusConflict, "Nothing changed: the consumer is not paused")

	require.Equal(t, first, b.Count(t, resumedAt))
}
