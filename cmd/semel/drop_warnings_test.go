package main_test

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

func (s *shop) setTimers(t *testing.T, timers ...inbox.Timer) {
	t.Helper()
	for _, timer := range timers {
		require.NoError(t, pgx.BeginFunc(t.Context(), s.db.Pool, func(tx pgx.Tx) error {
			return inbox.NewTimers(s.db.Schema, "shipping").Set(t.Context(), tx, timer)
		}))
	}
}

// An operator discarded the dead run of a recurring timer. Nothing said that this ends the series.
func TestPreviews_WarnOfASeries(t *testing.T) {
	t.Parallel()

	const named, run, clock = "its series ends", "the period of a dropped run", "drops the record of its last period"
	s := newShop(t)
	s.setTimers(t, inbox.Timer{Name: "renew:ann", Key: []byte("ann")}, inbox.Timer{ID: "shipping@2026-03-01T02:00:00Z", Key: []byte("shipping")},
		inbox.Timer{Name: "semel.schedule", After: time.Hour}, inbox.Timer{ID: "expire:7", After: time.Hour})
	stop := s.startWorker(t)
	testkit.Await(t, "two letters", func() bool { return valueOf(t, s.db, `SELECT count(*)::text FROM dead_letters`) == "2" })
	stop()

	for command, want := range map[string][]string{
		"dlq discard 1 2":                                 {named, run},
		"dlq discard -consumer shipping":                  {named, run},
		"dlq replay -consumer shipping":                   nil,
		"inbox remove -consumer shipping semel.schedule":  {"does not skip its next run", clock},
		"inbox run-now -consumer shipping semel.schedule": {"starts an extra run"},
		"inbox run-now -consumer shipping expire:7":       nil,
		"inbox remove -consumer shipping expire:7":        {"id stays in use"},
	} {
		preview := s.semel(t, strings.Fields(command)...)
		require.Contains(t, preview.stderr, "-yes", command)
		require.Equal(t, len(want), strings.Count(preview.stdout, "warning:"), command)
		for _, warning := range want {
			require.Contains(t, unwrapped(preview.stdout), warning, command)
		}
	}
}
