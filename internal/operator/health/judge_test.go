package health_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// ago returns a time before the moment that the tests judge.
func ago(minutes float64) time.Time {
	return time.Date(2026, 3, 1, 12, 0, 30, 0, time.UTC).Add(-time.Duration(minutes * float64(time.Minute)))
}

// minutes returns the counts of consecutive minutes that end with the current one. Each pair
// holds handled messages and failed attempts.
func minutes(pairs ...[2]int64) (all []history.Figure) {
	for i, p := range pairs {
		all = append(all, history.Figure{At: ago(float64(len(pairs) - 1 - i)).Truncate(time.Minute), Handled: p[0], FailedAttempts: p[1]})
	}
	return all
}

func failures(messages, attempts int64, since time.Time) health.Failures {
	return health.Failures{Messages: health.Count{N: messages}, Attempts: attempts, Since: since}
}

func outageOf(cause history.PauseCause, began, ended time.Time) history.Pause {
	return history.Pause{Cause: cause, BeganAt: began, EndedAt: ended}
}

// judged returns each concern's kind, with an exclamation mark if it needs a person.
func judged(t *testing.T, s *health.State) (kinds []string) {
	t.Helper()
	s.At = ago(0)
	for _, c := range health.Judge(s) {
		require.Contains(t, health.Kinds(), c.Kind)
		require.NotEmpty(t, c.Summary())
		require.NotEmpty(t, c.Action())
		if c.Consumer != "" { // a consumer called usage read as prose
			require.Contains(t, c.Summary(), `"`+c.Consumer+`"`)
		}
		mark := map[health.Severity]string{health.NeedsPerson: "!", health.Unknown: "?"}
		kinds = append(kinds, string(c.Kind)+mark[c.Severity])
	}
	return kinds
}

func TestJudge_Consumer(t *testing.T) {
	t.Parallel()

	type consumer = health.Consumer
	var open time.Time
	var (
		busy      = minutes([2]int64{500, 15}, [2]int64{500, 15}, [2]int64{500, 15}, [2]int64{500, 15}, [2]int64{200, 6})
		allFail   = minutes([2]int64{500, 0}, [2]int64{0, 4}, [2]int64{0, 0}, [2]int64{0, 0}, [2]int64{0, 4}, [2]int64{0, 4})
		repeated  = health.Failures{Messages: health.Count{N: 1}, Attempts: 9, Since: ago(3), RepeatedSince: ago(3)}
		postponed = health.Failures{Messages: health.Count{N: 5}, PostponedSince: ago(4)}
		late      = inboxstore.ConsumerStatus{Ready: 9, OldestReady: time.Hour}
		ready     = inboxstore.ConsumerStatus{Ready: 9, OldestReady: 3 * time.Minute}
		blocked   = blockedkeys.Keys{Worst: []blockedkeys.Key{{Key: "a", Behind: 2}}, Total: 1, Holding: 1, Behind: 2}
	)
	lastFailed := func(minutes float64) health.Failures {
		return health.Failures{Messages: health.Count{N: 1}, Attempts: 9, Since: ago(4), RepeatedSince: ago(4), Last: ago(minutes)}
	}
	tests := []struct {
		name string
		c    consumer
		want string
	}{
		{"Idle", consumer{Running: true}, "[]"},
		{"FreshFailures", consumer{Failures: failures(90, 270, ago(0.5))}, "[failing]"},
		{"AllFailInLongDelays", consumer{Failures: failures(90, 90, ago(3))}, "[failing!]"},
		{"OnlyMessageFailsEachAttempt", consumer{Failures: failures(1, 3, ago(3))}, "[failing!]"},
		{"OnlyMessageFailedOnce", consumer{Failures: failures(1, 1, ago(30))}, "[failing]"},
		{"OnePercentInLongDelays", consumer{Failures: failures(22, 66, ago(4)), Minutes: busy}, "[failing]"},
		{"OneTypeInLongDelays", consumer{Failures: failures(200, 600, ago(4)), Minutes: busy}, "[failing!]"},
		{"RareTypeFailsAgain", consumer{Failures: repeated, Minutes: busy}, "[failing!]"},
		{"NoProcessKnowsTheType", consumer{Failures: postponed, Minutes: busy}, "[failing!]"},
		{"PostponedByAnOutage", consumer{Failures: postponed, Outages: []history.Pause{outageOf(history.PauseDependency, ago(4), open)}}, "[outage]"},
		{"PostponedByAnEndedOutage", consumer{Failures: postponed, Outages: []history.Pause{outageOf(history.PauseDependency, ago(4), ago(1))}}, "[failing]"},
		{"FailuresAreNeverStored", consumer{Minutes: allFail}, "[failing!]"},
		{"BurstOfFailures", consumer{Minutes: minutes([2]int64{500, 0}, [2]int64{0, 900}, [2]int64{0, 900})}, "[]"},
		{"BurstTouchesThreeMinutes", consumer{Minutes: minutes([2]int64{5, 90}, [2]int64{0, 900}, [2]int64{0, 90})}, "[]"},
		{"LastOfAShortOutage", consumer{Failures: lastFailed(2), Minutes: busy}, "[failing]"},
		{"NothingHandledSinceTheFailure", consumer{Failures: lastFailed(2), Minutes: minutes([2]int64{9, 9}, [2]int64{}, [2]int64{})}, "[failing!]"},
		{"FailedAgainAfterThreeMinutes", consumer{Failures: lastFailed(1), Minutes: busy}, "[failing!]"},
		{"FailuresHaveEnded", consumer{Minutes: minutes([2]int64{0, 90}, [2]int64{0, 90}, [2]int64{0, 90}, [2]int64{30, 0})}, "[]"},
		{"FailuresAreOld", consumer{Minutes: minutes([2]int64{0, 90}, [2]int64{0, 90}, [2]int64{0, 90}, [2]int64{}, [2]int64{})}, "[]"},
		{"EachMessageFailsOnce", consumer{Minutes: minutes([2]int64{90, 90}, [2]int64{90, 90}, [2]int64{90, 90})}, "[]"},

		{"GapOfADeploy", consumer{RanUntil: ago(1), Stored: ready}, "[]"},
		{"Stopped", consumer{RanUntil: ago(2), Stored: late, Failures: repeated}, "[stopped!]"},
		{"OnlyWebhooksRun", consumer{RanUntil: ago(60), OnDemand: true}, "[stopped!]"},
		{"OnDemand", consumer{OnDemand: true}, "[]"},
		{"NeverReported", consumer{}, "[]"},
		{"Retired", consumer{RanUntil: ago(60), RetiredAt: ago(30), Scheduled: health.Count{N: 677}}, "[]"},
		{"RetiredWithDeadLetters", consumer{RanUntil: ago(60), RetiredAt: ago(30), Dead: 1}, "[dead_letters!]"},
		{"RetiredWithDueWork", consumer{RanUntil: ago(60), RetiredAt: ago(30), Stored: late}, "[no_worker!]"},
		{"RanAfterRetirement", consumer{RanUntil: ago(10), RetiredAt: ago(30)}, "[stopped!]"},

		{"NoWorker", consumer{OnDemand: true, Stored: ready}, "[no_worker!]"},
		{"BusyWorkers", consumer{Running: true, Stored: ready}, "[]"},
		{"SlowWorkers", consumer{Running: true, Stored: late}, "[no_worker!]"},
		{"JustResumed", consumer{Running: true, Stored: late, Operator: consumerpause.State{ResumedAt: ago(4)}}, "[]"},
		{"OutageJustEnded", consumer{Running: true, Stored: late, Outages: []history.Pause{outageOf(history.PauseGate, ago(60), ago(4))}}, "[]"},

		{"FreshPause", consumer{Operator: consumerpause.State{Since: ago(59)}, Stored: late, Failures: repeated, Blocked: blocked}, "[paused]"},
		{"ForgottenPause", consumer{Operator: consumerpause.State{Since: ago(60)}}, "[paused!]"},
		{"ShortOutage", consumer{Outages: []history.Pause{outageOf(history.PauseGate, ago(4), open)}, Stored: late, Minutes: allFail}, "[outage]"},
		{"LongOutage", consumer{Outages: []history.Pause{outageOf(history.PauseDatabase, ago(5), open)}}, "[outage!]"},
		{"FlappingOutage", consumer{Outages: []history.Pause{outageOf(history.PauseGate, ago(1), open), outageOf(history.PauseGate, ago(6), ago(1.5))}}, "[outage!]"},
		{"SecondOutage", consumer{Outages: []history.Pause{outageOf(history.PauseGate, ago(1), open), outageOf(history.PauseGate, ago(9), ago(3))}}, "[outage]"},
		{"OutageHidesNoFailure", consumer{Outages: []history.Pause{outageOf(history.PauseDependency, ago(1), open)}, Failures: repeated}, "[failing! outage]"},
		{"NoBrokerHidesNoFailure", consumer{Outages: []history.Pause{outageOf(history.PauseBroker, ago(5), open)}, Failures: repeated}, "[failing! outage!]"},
		{"Rejected", consumer{Outages: []history.Pause{outageOf(history.PauseGate, ago(2), open), {Cause: history.PauseGate, Error: "status 401"}}}, "[rejected!]"},
		{"Stalled", consumer{Outages: []history.Pause{outageOf(history.PauseGate, ago(2), open), outageOf(history.PauseStalled, ago(0), open)}}, "[stalled!]"},
		{"TooOld", consumer{Outages: []history.Pause{outageOf(history.PauseTooOld, ago(0), open)}}, "[too_old!]"},

		{"BlockedKeyComesFirst", consumer{Blocked: blocked, Dead: 129, Failures: repeated}, "[blocked_keys! failing! dead_letters!]"},
		{"HarmlessKeys", consumer{Blocked: blockedkeys.Keys{Worst: []blockedkeys.Key{{Key: "a"}}, Total: 128}}, "[]"},
		{"LettersOfCalls", consumer{Dead: 2, DeadOfCalls: 2, UnknownCalls: health.Count{N: 2}}, "[unknown_calls!]"},
		{"LettersOfDecidedCalls", consumer{Dead: 2, DeadOfCalls: 2}, "[dead_letters!]"},
		{"Losses", consumer{Dead: 9, Losses: []lostcommits.Summary{{State: lostcommits.GoingBack}, {State: lostcommits.Resend}, {State: lostcommits.Paused, Left: 5}}}, "[lost_commits! resend! dead_letters! going_back]"},
		{"OnlyTheOutageOfALoss", consumer{Outages: []history.Pause{outageOf(activity.LostCommits, ago(0), open)}}, "[lost_commits!]"},
		{"Storm", consumer{Minutes: []history.Figure{{At: ago(0.5), Duplicates: 60, Handled: 240}}}, "[duplicates]"},
		{"UsualDuplicates", consumer{Minutes: []history.Figure{{At: ago(0.5), Duplicates: 60, Handled: 241}}}, "[]"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tt.c.Name = "usage"

			require.Equal(t, tt.want, fmt.Sprint(judged(t, &health.State{Consumers: []*consumer{&tt.c}})))
		})
	}
}

// The first failing minute begins before its first failure, which may have followed a deploy.
func TestJudge_FailingSinceTheFirstFailure(t *testing.T) {
	t.Parallel()

	fails := [2]int64{0, 90}
	c := &health.Consumer{Failures: failures(90, 450, ago(4)), Minutes: minutes(fails, fails, fails, fails, fails)}

	require.Equal(t, ago(4), health.Judge(&health.State{At: ago(0), Consumers: []*health.Consumer{c}})[0].Since)
}

// A consumer that crashes at its start never counts its broker. Its sample of 0 is not its backlog.
func TestJudge_LastCountWithoutTheBroker(t *testing.T) {
	t.Parallel()

	c := &health.Consumer{RanUntil: ago(5), Sample: health.Sample{At: ago(5)}}

	require.NotContains(t, health.Judge(&health.State{At: ago(0), Consumers: []*health.Consumer{c}})[0].Summary(), "last count")
}

func TestJudge_Outbox(t *testing.T) {
	t.Parallel()

	type outbox = health.Outbox
	events := func(minutes float64) health.Events {
		return health.Events{Count: health.Count{N: 3}, Oldest: ago(minutes), Since: ago(minutes)}
	}
	outage := func(minutes float64) []history.Pause {
		return []history.Pause{outageOf(history.PauseBroker, ago(minutes), time.Time{})}
	}
	tests := []struct {
		name string
		o    outbox
		want string
	}{
		{"Empty", outbox{Outages: outage(9)}, "[]"},
		{"RelayRestarts", outbox{Pending: events(0.4), Free: events(0.4)}, "[]"},
		{"NoRelay", outbox{Pending: events(9), Free: events(9)}, "[no_relay!]"},
		{"Busy", outbox{Relays: 1, Pending: events(4), Free: events(4)}, "[]"},
		{"Late", outbox{Relays: 1, Pending: events(5), Free: events(5)}, "[late_events!]"},
		{"BehindAQuarantine", outbox{Relays: 1, Pending: events(60), Quarantined: events(60)}, "[quarantine!]"},
		{"LateBesideAQuarantine", outbox{Relays: 1, Pending: events(60), Free: events(9), Quarantined: events(60)}, "[late_events! quarantine!]"},
		{"FreshFailure", outbox{Relays: 1, Failing: events(1)}, "[failing_events]"},
		{"FailingBesideAQuarantine", outbox{Relays: 1, Pending: events(60), Failing: events(3), Quarantined: events(60)}, "[failing_events! quarantine!]"},
		{"ShortOutage", outbox{Relays: 1, Pending: events(1), Free: events(1), Outages: outage(1)}, "[no_broker]"},
		{"LongOutage", outbox{Relays: 1, Pending: events(1), Free: events(1), Outages: outage(5)}, "[no_broker!]"},
		{"OutageWithLateEvents", outbox{Relays: 1, Pending: events(9), Free: events(9), Outages: outage(1)}, "[no_broker!]"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, fmt.Sprint(judged(t, &health.State{Outbox: tt.o})))
		})
	}
}

func TestJudge_Unread(t *testing.T) {
	t.Parallel()

	s := &health.State{
		Consumers: []*health.Consumer{{Dead: 1}},
		Unread:    []health.Unread{{Part: health.PartEvents, Err: errors.New("timeout")}},
	}

	require.Equal(t, []string{"dead_letters!", "unreadable?"}, judged(t, s))
}

// A backlog that no process counts was shown as 0.
func TestState_Backlog(t *testing.T) {
	t.Parallel()

	type consumer = health.Consumer
	stored := inboxstore.ConsumerStatus{Ready: 2, Parked: 9}
	sample := func(minutes float64) health.Sample {
		return health.Sample{At: ago(minutes), InBroker: 40, HasBroker: true}
	}
	tests := []struct {
		name string
		c    consumer
		want string
	}{
		{"Runs", consumer{Running: true, Stored: stored, Sample: sample(1)}, "42"},
		{"HasNoBroker", consumer{Running: true}, "0"},

		// The broker is counted once a minute, and that count was shown as exact while a pause let the backlog grow.
		{"Paused", consumer{Running: true, Stored: stored, Sample: sample(1), Operator: consumerpause.State{Since: ago(2)}}, "at least 42"},
		{"PausedAfterTheCount", consumer{Running: true, Stored: stored, Sample: sample(1), Operator: consumerpause.State{Since: ago(0.5)}}, "at least 2"},
		{"PausedWithoutACount", consumer{Running: true, Stored: stored, Operator: consumerpause.State{Since: ago(2)}}, "at least 2"},
		{"PausedByALoss", consumer{Running: true, Sample: sample(1), Outages: []history.Pause{outageOf(activity.LostCommits, ago(2), time.Time{})}}, "at least 40"},

		{"OnDemand", consumer{OnDemand: true, Stored: stored}, "2"},
		{"BrokerDoesNotAnswer", consumer{Running: true, Sample: sample(3)}, "unknown"},
		{"BrokerNeverAnswered", consumer{Running: true, Outages: []history.Pause{outageOf(history.PauseBroker, ago(1), time.Time{})}}, "unknown"},
		{"Stopped", consumer{RanUntil: ago(1), Stored: stored, Sample: sample(1)}, "unknown"},
		{"NeverReported", consumer{}, "unknown"},
		{"NeverReportedWithMessages", consumer{Stored: stored}, "at least 2"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, (&health.State{At: ago(0)}).Backlog(&tt.c).String())
		})
	}
}
