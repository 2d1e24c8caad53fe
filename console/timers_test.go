package console_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// markup is a name that must stay text in pages and addresses.
const markup = `<img src=x> "a&b" #1%`

var timerLink = regexp.MustCompile(`href="timer\?[^"]*`)

func (b *testBundle) setTimers(t *testing.T, timers ...inbox.Timer) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) (err error) {
		for _, timer := range timers {
			err = errors.Join(err, inbox.NewTimers(b.Schema, "shipping").Set(t.Context(), tx, timer))
		}
		return err
	}))
}

func TestTimers_ListAndFind(t *testing.T) {
	t.Parallel()

	b, at := setup(t), time.Now().Add(2*time.Hour)
	timers := []inbox.Timer{{Name: markup, Key: []byte("cus_7"), After: time.Hour}, {Name: "semel.schedule", After: 73 * time.Hour}}
	for n := range 60 {
		timers = append(timers, inbox.Timer{ID: fmt.Sprint("expire:", n), At: at})
	}
	b.setTimers(t, timers...)
	ann := b.visit(t, "ann")
	listed := func(p *page) []string {
		require.NotContains(t, p.says(http.StatusOK).html, "<img")
		return timerLink.FindAllString(p.html, -1)
	}

	first := ann.get("").follow("62 scheduled")
	all := append(listed(first), listed(first.follow("Later timers"))...)
	require.Len(t, slices.Compact(slices.Sorted(slices.Values(all))), 62)
	require.Equal(t, listed(first), listed(first.follow("Later timers").follow("Earlier timers")))
	require.Len(t, listed(ann.get("timers?skip=100").says(http.StatusOK, "no later timers").follow("Earlier timers")), 12)
	require.Empty(t, listed(first.follow(markup).says(http.StatusOK, markup+" is scheduled")))
	for text, want := range map[string]int{markup: 1, "cus_7": 1, " expire:5 ": 1, "expire": 0, "%": 0} {
		require.Len(t, listed(ann.get("timers?find="+url.QueryEscape(text))), want, text)
	}
	require.Empty(t, listed(ann.get("timers?consumer=other")))
	ann.get("timers?skip=10001").says(http.StatusBadRequest, "Use its filter")
	ann.get("timers?find=%00").says(http.StatusBadRequest)
	ann.get("").follow("shipping").says(http.StatusOK, "The next run of its schedule", "in 3 days", markup, "Rates")
	ann.get("consumer?name=other").says(http.StatusNotFound)
}

// Pages repeated and skipped timers that had one due time.
func TestTimers_PagesWithEqualTimes(t *testing.T) {
	t.Parallel()

	b, now := setup(t), time.Now()
	var timers []inbox.Timer
	for n := range 200 {
		timers = append(timers, inbox.Timer{ID: fmt.Sprint(n), Key: []byte("k"), At: now.Add(time.Duration(1+n%2) * time.Hour)})
	}
	b.setTimers(t, timers...)
	for _, find := range []string{"", "k"} {
		var all []string
		for skip := 0; skip < len(timers); skip += 50 {
			all = append(all, timerLink.FindAllString(b.visit(t, "ann").get(fmt.Sprint("timers?find=", find, "&skip=", skip)).html, -1)...)
		}
		require.Len(t, slices.Compact(slices.Sorted(slices.Values(all))), len(timers))
	}
}

func TestTimers_Decide(t *testing.T) {
	t.Parallel()

	for button, done := range map[string]string{"Run 1 timer": "ann triggered an immediate run of the message", "Remove 1 timer": "ann discarded the message"} {
		t.Run(button, func(t *testing.T) {
			t.Parallel()

			b, renewal := setup(t), inbox.Timer{Name: "renew:7", Key: []byte("cus_7"), At: time.Now().Add(time.Hour)}
			b.setTimers(t, renewal, inbox.Timer{ID: "remind:7", Key: []byte("cus_7"), After: time.Hour})
			preview := func(operator string) *page {
				return b.visit(t, operator).get("timers").follow("renew:7").says(http.StatusOK, "its series ends",
					"the timer is due immediately, but does not run while “shipping” is paused or not running")
			}
			scheduled := func() int64 { return b.Count(t, `SELECT count(*) FROM timers WHERE due_at > now()`) }

			preview("viewer").press(button).says(http.StatusForbidden)
			stale := preview("ben")
			renewal.Payload = []byte("another plan")
			b.setTimers(t, renewal)
			stale.press(button).says(http.StatusConflict, "out of date")
			stale = preview("ben")
			b.Overtake(t, `UPDATE timers SET due_at = due_at + interval '1 day'`, func() { stale.press(button).says(http.StatusConflict) })
			require.EqualValues(t, 2, scheduled())

			stale = preview("ben")
			preview("ann").press(button).says(http.StatusOK, done)
			stale.press(button).says(http.StatusConflict, "ann decided first")
			require.EqualValues(t, 1, scheduled())
		})
	}
}

// The form that removes a timer says truly whether the program can set that timer again.
func TestTimers_SetAgainAfterRemoval(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, says string
		timer      inbox.Timer
		want       error
	}{
		{name: "Name", timer: inbox.Timer{Name: "renew:7", After: time.Hour}, says: "can set this name again"},
		{name: "ID", timer: inbox.Timer{ID: "renew:7", After: time.Hour}, says: "gets an error if it sets a timer with this id again", want: inbox.ErrTimerDue},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.setTimers(t, tt.timer)

			b.visit(t, "ann").get("timers").follow("renew:7").says(http.StatusOK, tt.says).press("Remove 1 timer").says(http.StatusOK)

			require.ErrorIs(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
				return inbox.NewTimers(b.Schema, "shipping").Set(t.Context(), tx, tt.timer)
			}), tt.want)
		})
	}
}

// An operator runs the timers of two schedules now. Each preview warns of an extra run, and each result shows
// the outcome of that run, and nothing of the other schedule.
func TestTimers_ExtraRunOfASchedule(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := consoletest.NewSchedules(t)
	_, address := serve(t, s.Pool, console.Config{Schema: s.Schema, Authorize: consoletest.Authorize})
	ann := visit(t, address+"/ann/")

	for _, tt := range []struct{ consumer, outcome, other string }{{"fees", "Z: dead", "payouts"}, {"payouts", "Z: processed", "fees"}} {
		ann.get("timers?consumer="+tt.consumer).follow("semel.schedule").
			says(http.StatusOK, "such as a flat fee", "does not skip its next run").omits("will never handle").
			press("Start an extra run").await(tt.outcome).says(http.StatusOK, "Outcome of the extra run "+tt.consumer+"@").omits(tt.other)
	}
}
