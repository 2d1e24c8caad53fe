package brokers_test

import (
	"context"
	"crypto/rand"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/operator/doctor/brokers"
	"github.com/semel-go/semel/internal/testkit/brokertest"
)

// Case B16: two consumers in one group each got half of the messages, silently.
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
