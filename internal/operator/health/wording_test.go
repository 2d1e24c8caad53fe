package health_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/blockedkeys"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// A topic's name was mistyped. The advice sent the operator to a healthy broker, to wait for its return.
func TestWording_MissingTopic(t *testing.T) {
	t.Parallel()

	outages := []history.Pause{outageOf(history.PauseBroker, ago(9), time.Time{})}
	events := health.Events{Count: health.Count{N: 3}, Oldest: ago(9), Since: ago(9)}

	concerns := health.Judge(&health.State{
		At:        ago(0),
		Consumers: []*health.Consumer{{Name: "orders", Running: true, Outages: outages}},
		Outbox:    health.Outbox{Relays: 1, Pending: events, Free: events, Outages: outages},
	})

	require.Len(t, concerns, 2)
	for _, c := range concerns {
		require.Contains(t, c.Action(), "mistyped", c.Kind)
		require.NotContains(t, c.Summary(), "cannot reach")
	}
}

// A dead letter call_unknown blocked its key. The advice was to replay it, which fails until
// its call is resolved.
func TestWording_KeyBlockedByUnknownCall(t *testing.T) {
	t.Parallel()

	c := &health.Consumer{Name: "orders", Running: true, Dead: 1, DeadOfCalls: 1, UnknownCalls: health.Count{N: 1}}
	c.Blocked = blockedkeys.Keys{Worst: []blockedkeys.Key{{Key: "a", For: time.Hour, DeadLetterID: 1, Behind: 1}}, Total: 1, Holding: 1, Behind: 1}

	concerns := health.Judge(&health.State{At: ago(0), Consumers: []*health.Consumer{c}})

	require.Len(t, concerns, 2)
	for _, c := range concerns {
		require.Contains(t, c.Action(), "semel calls resolve", c.Kind)
	}
}

// A binding is missing, so 100 events have failed and the relay waits for its broker with 1,100 more. The two
// concerns have different counts, and the larger one says that it includes the smaller.
func TestWording_FailingEventsArePartOfTheBacklog(t *testing.T) {
	t.Parallel()

	summaries := func(failing int64) map[health.Kind]string {
		outbox := health.Outbox{
			Relays:  1,
			Pending: health.Events{Count: health.Count{N: 1100}, Oldest: ago(9), Since: ago(9)},
			Failing: health.Events{Count: health.Count{N: failing}, Oldest: ago(9), Since: ago(9)},
			Outages: []history.Pause{outageOf(history.PauseBroker, ago(9), time.Time{})},
		}
		byKind := map[health.Kind]string{}
		for _, c := range health.Judge(&health.State{At: ago(0), Outbox: outbox}) {
			byKind[c.Kind] = c.Summary()
		}
		return byKind
	}

	require.Equal(t, map[health.Kind]string{
		health.NoBroker:      "the relay cannot publish to its broker; the whole backlog is 1200 events (100 failing, 1100 pending)",
		health.FailingEvents: "the relay is failing to publish 100 events",
	}, summaries(100))
	require.Equal(t, map[health.Kind]string{
		health.NoBroker: "the relay cannot publish to its broker; the whole backlog is 1100 events",
	}, summaries(0))
}

// Scripts compare a consumer's condition and a concern's unit in JSON. Those values stay, although people
// read other words.
func TestWording_ValuesInJSONStay(t *testing.T) {
	t.Parallel()

	type consumer = health.Consumer
	lost := func(state lostcommits.State) consumer {
		return consumer{Running: true, Losses: []lostcommits.Summary{{State: state, Left: 1, Gaps: make([]lostcommits.Gap, 1)}}}
	}
	outages := []history.Pause{outageOf(history.PauseBroker, ago(9), time.Time{})}
	outages[0].Dependency = "its broker"
	tests := []struct {
		name            string
		consumer        consumer
		condition, unit [2]string // the value, and the text
	}{
		{"Running", consumer{Running: true}, [2]string{"runs", "running"}, [2]string{}},
		{"NeverReported", consumer{}, [2]string{"does not report", "not reporting"}, [2]string{}},
		{"Stopped", consumer{RanUntil: ago(60)}, [2]string{"does not run", "not running"}, [2]string{"waiting", "waiting"}},
		{"Outage", consumer{Running: true, Outages: outages}, [2]string{"waits for its broker", "waiting for its broker"}, [2]string{"waiting", "waiting"}},
		{"Gap", lost(lostcommits.Paused), [2]string{"paused: commits are lost", "paused: database commits lost"}, [2]string{"to read again", "to reprocess"}},
		{"NewTopicID", lost(lostcommits.TopicInDoubt), [2]string{"paused: a topic has a new id", "paused: topic ID changed"}, [2]string{"in doubt", "in doubt"}},
		{"Resend", lost(lostcommits.Resend), [2]string{"has lost commits", "database commits lost"}, [2]string{"span to resend", "time range to resend"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tt.consumer.Name = "orders"
			o := health.Summarize(&health.State{At: ago(0), Consumers: []*consumer{&tt.consumer}})

			require.Equal(t, tt.condition, [2]string{o.Summaries[0].ConditionValue(), o.Summaries[0].Condition()})
			var unit [2]string
			for _, c := range o.Concerns {
				unit = [2]string{c.Unit, c.UnitText()}
			}
			require.Equal(t, tt.unit, unit)
		})
	}
}

// While every message fails, no text may say that only some do. Shorter or partial failures stay as they are.
func TestWording_AllFail(t *testing.T) {
	t.Parallel()

	good, bad := [2]int64{50, 0}, [2]int64{0, 50}
	stored := failures(30, 90, ago(1.2))
	tests := []struct {
		name     string
		consumer health.Consumer
		want     bool
	}{
		{name: "ForAMinute", consumer: health.Consumer{Failures: stored, Minutes: minutes([2]int64{20, 40}, bad)}, want: true},
		{name: "NoneStored", consumer: health.Consumer{Minutes: minutes(good, bad, bad, bad)}, want: true},
		{name: "ForSeconds", consumer: health.Consumer{Failures: failures(30, 90, ago(0.3)), Minutes: minutes(good, bad)}},
		{name: "SomeSucceed", consumer: health.Consumer{Failures: stored, Minutes: minutes(bad, [2]int64{1, 50})}},
		{name: "OneMessage", consumer: health.Consumer{Failures: failures(1, 3, ago(1.2)), Minutes: minutes([2]int64{0, 2}, [2]int64{0, 1})}},
		{name: "AskedForDelays", consumer: health.Consumer{Failures: health.Failures{Messages: health.Count{N: 50}, Once: 50, Since: ago(1.2)}, Minutes: minutes(bad, bad)}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			tt.consumer.Name, tt.consumer.Running = "shipping", true

			o := health.Summarize(&health.State{At: ago(0), Consumers: []*health.Consumer{&tt.consumer}})

			require.Len(t, o.Concerns, 1)
			require.Equal(t, health.Recovering, o.Concerns[0].Severity)
			require.Equal(t, tt.want, o.Concerns[0].Summary() == `all messages of "shipping" are failing`)
			require.Equal(t, tt.want, o.Summaries[0].Condition() == "all messages failing")
		})
	}
}

// A blocked key has reached MaxStoredPerKey. Far more messages wait in its partition than in the inbox.
func TestWording_KeyHasStoppedItsPartition(t *testing.T) {
	t.Parallel()

	c := &health.Consumer{
		Name: "shipping", Running: true, Sample: health.Sample{At: ago(0.5), InBroker: 15_000, HasBroker: true},
		Blocked: blockedkeys.Keys{Worst: []blockedkeys.Key{{Key: "k", DeadLetterID: 1, Behind: 199}}, Total: 1, Holding: 1, Behind: 199},
		Alarms:  []health.Alarm{{Condition: activity.Condition{Kind: "full"}, BeganAt: ago(2), SeenAt: ago(0.1)}},
	}
	state := &health.State{At: ago(0), Consumers: []*health.Consumer{c}}

	found := health.Judge(state)[0]

	require.Contains(t, found.Summary(), "a partition or queue has stopped")
	require.Contains(t, found.Summary(), "the broker holds 15000 messages")
	require.Equal(t, "at least 199", found.Count.String())

	c.Alarms[0].SeenAt = ago(1)
	require.Equal(t, `key "k" of "shipping" is blocking 199 messages`, health.Judge(state)[0].Summary())
}

// The advice had the word NAME in its command. It now has the consumer, in a form that a shell reads as one argument.
func TestWording_CommandNamesTheConsumer(t *testing.T) {
	t.Parallel()

	for name, want := range map[string]string{"orders.eu": "orders.eu", "ann's `#` NAME": "'ann'\\''s `#` NAME'"} {
		c := health.Concern{Kind: health.Stopped, Consumer: name}

		require.Contains(t, c.Advice(), health.Command("semel consumer retire "+want))
	}
}
