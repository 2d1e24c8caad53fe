package brokers_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/operator/doctor/brokers"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit/brokertest"
)

// Two consumers in one group each got half of the messages, silently.
// The doctor names both, until one of them has left.
func TestGroupTopics_SharedGroup(t *testing.T) {
	t.Parallel()

	b := setupKafka(t)
	group, topic, otherTopic := "semel-test-"+rand.Text(), "semel-test-"+rand.Text(), b.topic(t)
	require.NoError(t, brokertest.CreateTopic(t.Context(), b.admin, topic, 2, nil))
	t.Cleanup(func() {
		_, _ = b.admin.DeleteGroups(context.WithoutCancel(t.Context()), group)
		_, _ = b.admin.DeleteTopics(context.WithoutCancel(t.Context()), topic)
	})
	examine := func(second string) []doctor.Finding {
		offsets := kadm.Offsets{}
		offsets.Add(kadm.Offset{Topic: topic, Metadata: "semel running consumer=shipping"})
		offsets.Add(kadm.Offset{Topic: topic, Partition: 1, Metadata: second})
		offsets.Add(kadm.Offset{Topic: otherTopic, Metadata: "semel running consumer=audit"})
		require.NoError(t, b.admin.CommitAllOffsets(t.Context(), group, offsets))
		findings := brokers.GroupTopics(t.Context(), b.admin, group, []doctor.Consumer{{Name: "billing"}, {Name: "shipping"}})
		return slices.DeleteFunc(findings, func(f doctor.Finding) bool { return f.Check != "group" })
	}

	findings := examine("semel running consumer=billing")
	require.Len(t, findings, 1)
	require.Equal(t, doctor.Problem, findings[0].Level)
	require.Contains(t, findings[0].Found, `["billing" "shipping"]`)
	for _, harmless := range []string{"semel running consumer=shipping", "semel running", "semel drained", "another client"} {
		require.Empty(t, examine(harmless), harmless)
	}
}

// cluster holds the topics that each group has read. It has no topic, so each
// checked topic gives one finding. Its ACLs deny the group "denied".
type cluster map[string][]string

func (cluster) DescribeTopicConfigs(context.Context, ...string) (kadm.ResourceConfigs, error) {
	return nil, kerr.UnknownTopicOrPartition
}

func (c cluster) FetchOffsets(_ context.Context, group string) (kadm.OffsetResponses, error) {
	if group == "denied" {
		return nil, kerr.GroupAuthorizationFailed
	}
	if group == "notfound" { // some brokers answer so, instead of with no offsets
		return nil, kerr.GroupIDNotFound
	}
	offsets := kadm.OffsetResponses{}
	for _, topic := range c[group] {
		offsets.Add(kadm.OffsetResponse{Offset: kadm.Offset{Topic: topic}})
	}
	return offsets, nil
}

// The doctor looked for every consumer in the group of its name, and said "committed no offsets".
// It examines the recorded groups, and falls back to the name only without them.
func TestGroupTopics_RecordedGroups(t *testing.T) {
	t.Parallel()

	kafka := cluster{"shipping": {"labels"}, "shop": {"orders"}, "returns": {"orders", "refunds"}}
	noSource := dedupstore.Settings{HasNoSource: true}
	tests := []struct {
		name, given string
		consumer    doctor.Consumer
		want        []string
		wantFailed  bool
	}{
		{name: "OtherName", consumer: doctor.Consumer{Name: "shipping", Groups: []string{"shop"}}, want: []string{"topic orders"}},
		{name: "SeveralGroups", consumer: doctor.Consumer{Groups: []string{"shop", "returns"}}, want: []string{"topic orders", "topic refunds"}},
		{name: "FormerGroupExpired", consumer: doctor.Consumer{Groups: []string{"shop", "gone"}}, want: []string{"topic orders"}},
		{name: "FormerGroupDenied", consumer: doctor.Consumer{Groups: []string{"shop", "denied"}}, want: []string{"group denied", "topic orders"}},
		{name: "LatestGroupAbsent", consumer: doctor.Consumer{Groups: []string{"gone", "shop"}}, want: []string{"group gone", "topic orders"}},
		{name: "LatestGroupDenied", consumer: doctor.Consumer{Groups: []string{"denied"}}, want: []string{"group denied"}, wantFailed: true},
		{name: "OlderRelease", consumer: doctor.Consumer{Name: "shipping"}, want: []string{"topic labels"}},
		{name: "NothingKnown", consumer: doctor.Consumer{Name: "mail"}, want: []string{"group "}},
		{name: "GroupNotFound", consumer: doctor.Consumer{Name: "notfound"}, want: []string{"group "}},
		{name: "Webhooks", consumer: doctor.Consumer{Name: "payments", HasWebhooks: true}},
		{name: "WebhooksDenied", consumer: doctor.Consumer{Name: "denied", HasWebhooks: true}, want: []string{"group denied"}},
		{name: "WebhooksAndOwnLoop", consumer: doctor.Consumer{Name: "shipping", HasWebhooks: true}, want: []string{"topic labels"}},
		{name: "WebhooksAndKafka", consumer: doctor.Consumer{Groups: []string{"gone"}, HasWebhooks: true}, want: []string{"group gone"}},
		{name: "NoSource", consumer: doctor.Consumer{Name: "jobs", Settings: noSource}},
		{name: "NoSourceAndOwnLoop", consumer: doctor.Consumer{Name: "shipping", Settings: noSource}, want: []string{"topic labels"}},
		{name: "NoSourceInOneProcess", consumer: doctor.Consumer{Groups: []string{"gone"}, Settings: noSource}, want: []string{"group gone"}},
		{name: "Queue", consumer: doctor.Consumer{Name: "mail", Reads: []string{"mails"}}},
		{name: "Partition", consumer: doctor.Consumer{Name: "mail", Reads: []string{"mails/0"}}, want: []string{"group "}},
		{name: "Given", given: "shipping", consumer: doctor.Consumer{Groups: []string{"shop"}}, want: []string{"topic labels"}},
		{name: "GivenAbsent", given: "gone", consumer: doctor.Consumer{HasWebhooks: true}, want: []string{"group gone"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var got []string
			for _, f := range brokers.GroupTopics(t.Context(), kafka, tt.given, []doctor.Consumer{tt.consumer}) {
				got = append(got, fmt.Sprint(f.Check, " ", f.Object))
				require.Equal(t, tt.wantFailed, f.Failed, f.Found)
			}
			require.Equal(t, tt.want, got)
		})
	}
}
