package health_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/operator/retrying"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/consumerpause"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/schema"
)

// A wait needs a person only if it lasts. One account's outage is not that of the consumer, and hides no other concern.
func TestJudge_AccountBacklogs(t *testing.T) {
	t.Parallel()

	type consumer = health.Consumer
	backlog := func(name string, minutes float64) health.AccountBacklogs {
		return health.AccountBacklogs{List: []health.AccountBacklog{{Breaker: name, Messages: health.Count{N: 7}, Since: ago(minutes)}}}
	}
	open := func(minutes float64, err string) []history.Pause {
		return []history.Pause{{Cause: history.PauseDependency, Dependency: "a", BeganAt: ago(minutes), Error: err}}
	}
	// The table may hold alarms of a kind that an earlier release has recorded.
	unknownKind := []health.Alarm{{Condition: activity.Condition{Kind: "held_in_memory"}, BeganAt: ago(9), SeenAt: ago(0)}}
	advanced := func(name string, minutes float64) []health.Alarm {
		return []health.Alarm{{Condition: activity.Condition{Kind: activity.Paced, Subject: name}, SeenAt: ago(minutes)}}
	}
	twoAccountBacklogs := health.AccountBacklogs{List: append(backlog("a", 300).List, backlog("b", 60).List...)}
	database := history.Pause{Cause: history.PauseDatabase, BeganAt: ago(6)}
	const some = "running, some messages waiting"
	tests := []struct {
		name            string
		c               consumer
		want, condition string
	}{
		{"Burst", consumer{AccountBacklogs: backlog("a", 59)}, "[held]", some},
		{"Lasts", consumer{AccountBacklogs: backlog("a", 60)}, "[held!]", some},
		{"AfterAPause", consumer{AccountBacklogs: backlog("a", 90), Operator: consumerpause.State{ResumedAt: ago(9)}}, "[held]", some},
		{"Advances", consumer{AccountBacklogs: backlog("a", 23*60), Alarms: advanced("a", 59)}, "[held]", some},
		{"AdvancesForADay", consumer{AccountBacklogs: backlog("a", 24*60), Alarms: advanced("a", 0)}, "[held!]", some},
		{"HasStopped", consumer{AccountBacklogs: backlog("a", 300), Alarms: advanced("a", 60)}, "[held!]", some},
		{"BesideOneThatAdvances", consumer{AccountBacklogs: twoAccountBacklogs, Alarms: advanced("a", 0)}, "[held!]", some},
		{"Shared", consumer{AccountBacklogs: backlog("(others)", 0)}, "[shared_breaker! held]", some},
		{"Open", consumer{AccountBacklogs: backlog("a", 4), Outages: open(4, "")}, "[outage]", some},
		{"StaysOpen", consumer{AccountBacklogs: backlog("a", 5), Outages: open(5, "")}, "[outage!]", some},
		{"Rejected", consumer{AccountBacklogs: backlog("a", 1), Outages: open(1, "401 Unauthorized")}, "[rejected!]", some},
		{"LoginRefused", consumer{AccountBacklogs: backlog("a", 1), Outages: open(1, "log in: credentials refused: status 400")}, "[rejected!]", some},
		{"BesideTheDatabase", consumer{AccountBacklogs: backlog("a", 9), Outages: append(open(9, ""), database)}, "[outage!]", "waiting for the database"},
		{"BesideAnUnknownType", consumer{AccountBacklogs: backlog("a", 4), Outages: open(4, ""), Failures: health.Failures{PostponedSince: ago(4)}}, "[failing! outage]", "messages keep failing"},
		{"AlarmOfAnUnknownKind", consumer{Alarms: unknownKind}, "[]", "running"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tt.c.Name, tt.c.Running = "billing", true
			state := &health.State{Consumers: []*consumer{&tt.c}}

			require.Equal(t, tt.want, fmt.Sprint(judged(t, state)))
			o := health.Summarize(state)
			require.Equal(t, tt.condition, o.Summaries[0].Condition())
			if tt.condition == some {
				require.Equal(t, health.Count{N: 7}, o.Concerns[0].Count)
			}
		})
	}
}

// Only one message of a backlog can run, and its breaker stays open. The concerns blamed the provider,
// although that message may be the cause.
func TestJudge_NamesTheSoleMessage(t *testing.T) {
	t.Parallel()

	many := health.AccountBacklog{Breaker: "a", Since: ago(20)}
	sole := func(minutes float64) health.AccountBacklog {
		return health.AccountBacklog{Breaker: "b", Since: ago(minutes), Sole: health.Sole{Seq: 41, ID: "evt-1"}}
	}
	tests := []struct {
		name     string
		backlogs []health.AccountBacklog
		errors   map[string]string // the error of each open breaker
		want     []health.Kind     // the concerns that name the message
	}{
		{"Open", []health.AccountBacklog{sole(9)}, map[string]string{"b": "500"}, []health.Kind{health.Outage}},
		{"OpenForAnHour", []health.AccountBacklog{sole(60)}, map[string]string{"b": "500"}, []health.Kind{health.Outage, health.Held}},
		{"BesideAnOlderOutage", []health.AccountBacklog{many, sole(9)}, map[string]string{"a": "503", "b": "500"}, []health.Kind{health.Outage}},
		{"SeveralCanRun", []health.AccountBacklog{many}, map[string]string{"a": "500"}, nil},
		{"Limited", []health.AccountBacklog{sole(60)}, nil, nil},
		{"Rejected", []health.AccountBacklog{sole(60)}, map[string]string{"b": "401 Unauthorized"}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			c := &health.Consumer{Name: "billing", Running: true, AccountBacklogs: health.AccountBacklogs{List: tt.backlogs}}
			for _, l := range tt.backlogs {
				if err, isOpen := tt.errors[l.Breaker]; isOpen {
					c.Outages = append(c.Outages, history.Pause{Cause: history.PauseDependency, Dependency: l.Breaker, BeganAt: l.Since, Error: err})
				}
			}

			var naming []health.Kind
			for _, found := range health.Judge(&health.State{At: ago(0), Consumers: []*health.Consumer{c}}) {
				if found.InDoubt != nil {
					naming = append(naming, found.Kind)
					require.Contains(t, found.Summary(), `only message "evt-1" is available as the half-open probe of "b", so either`)
					require.Contains(t, found.Action(), "semel inbox remove -seq 41")
					require.Equal(t, "500", found.Error)
				}
			}
			require.Equal(t, tt.want, naming)
		})
	}
}

// hold adds messages to the backlog of an account. They have waited for so many minutes.
func hold(t *testing.T, b *inboxkit.Bundle, account string, messages, minutes int) {
	t.Helper()
	b.Exec(t, `
		INSERT INTO inbox_messages (consumer_id, message_id, ready_at, waits_for, waits_since)
		SELECT 7, gen_random_uuid(), clock_timestamp() + interval '1 h', $1, now() - $3::int * interval '1 min' FROM generate_series(1, $2::int)`,
		account, messages, minutes)
}

// failedKey is a message that failed its quick attempts 20 minutes ago, with another behind it.
const failedKey = `
	INSERT INTO inbox_messages (consumer_id, message_id, key, key_hash, ready_at, attempts, errors, first_failed_at, last_failed_at)
	VALUES (7, gen_random_uuid(), 'k', 1, now() + interval '9 min', 3, '{timeout}', now() - interval '20 min', now() - interval '20 min');
	INSERT INTO inbox_messages (consumer_id, message_id, key, key_hash) VALUES (7, gen_random_uuid(), 'k', 1)`

// A message failed briefly, and then met a rate limit. Its wait made it look like a lasting failure that blocks its key.
func TestRead_WaitIsNoFailure(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, failedKey)
	retries := retrying.NewStore(b.Schema)
	survey, err := retries.Survey(t.Context(), b.Pool, retrying.Filter{})
	require.NoError(t, err)
	b.Exec(t, `UPDATE inbox_messages SET waits_for = 'a', waits_since = last_failed_at WHERE attempts > 0`)

	require.Empty(t, needed(read(t, b.DB)))
	ran, err := retries.RunNow(t.Context(), b.Pool, retrying.Selection{ConsumerID: 7, Group: survey.Groups[0].ID, At: survey.At}, "ann", nil)
	require.NoError(t, err)
	require.Zero(t, ran, "it has left its group of retries")

	b.Exec(t, `UPDATE inbox_messages SET last_failed_at = now() WHERE attempts > 0`)
	require.Equal(t, []health.Kind{health.BlockedKeys, health.Failing}, needed(read(t, b.DB)), "it fails between its waits")
}

// A message in a backlog cannot be read, or has no handler. It keeps its place there, but no account causes
// its wait.
func TestRead_AccountBacklogHidesNoUnreadableMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	hold(t, b, "a", 1, 20)
	b.Exec(t, `UPDATE inbox_messages SET stored_at = waits_since, errors = '{unknown key}'`)

	require.Equal(t, []health.Kind{health.Failing}, needed(read(t, b.DB)))
}

// The search for failures reads the messages that are due last. A long backlog took all those places.
func TestRead_LongAccountBacklogHidesNoFailure(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, failedKey)
	hold(t, b, "a", 10_001, 1)

	require.Equal(t, []health.Kind{health.BlockedKeys, health.Failing}, needed(read(t, b.DB)))
}

// One backlog has a single key, and another has two runnable messages. Only the first has a sole
// message, and the operator's role can read it.
func TestRead_SoleMessage(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `
		INSERT INTO inbox_messages (consumer_id, message_id, message_text, key_hash, ready_at, waits_for, waits_since)
		SELECT 7, gen_random_uuid(), 'evt-' || n, 1, CASE n WHEN 1 THEN now() + interval '1 h' END, 'a', now() - interval '9 min'
		FROM generate_series(1, 100) AS n`)
	hold(t, b, "b", 2, 1)
	operator, _ := asRole(t, b, schema.Operator)

	state := health.NewStore(b.Schema).WithLimit(60).Read(t.Context(), operator)

	require.Empty(t, state.Unread)
	backlogs := state.Consumers[0].AccountBacklogs.List
	require.Equal(t, []health.Sole{{Seq: 1, ID: "evt-1"}, {}}, []health.Sole{backlogs[0].Sole, backlogs[1].Sole})
}

// Counting stops in long backlogs and after many backlogs, and says so. A long backlog hides no older one.
func TestRead_AccountBacklogsAreBounded(t *testing.T) {
	t.Parallel()

	b := setup(t)
	backlogs := func() *health.AccountBacklogs {
		state := health.NewStore(b.Schema).WithLimit(60).Read(t.Context(), b.Pool)
		require.Empty(t, state.Unread)
		return &state.Consumers[0].AccountBacklogs
	}
	hold(t, b, "", 100, 2)
	hold(t, b, "b", 100, 1)
	hold(t, b, "c", 3, 90)

	var shown []string
	for _, l := range backlogs().List {
		shown = append(shown, fmt.Sprintf("%s: %s", l.Breaker, l.Messages))
	}
	require.Equal(t, []string{"c: 3", ": at least 30", "b: at least 15"}, shown)
	require.Equal(t, "3", backlogs().Count().String())

	b.Exec(t, `UPDATE inbox_messages SET waits_for = seq`)
	require.Equal(t, "at least 60", backlogs().Count().String())
}
