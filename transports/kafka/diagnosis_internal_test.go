package kafka

import (
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestSummarize(t *testing.T) {
	t.Parallel()

	all := []int32{0, 1}
	metadata := &kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Topic: new("t"), Partitions: []kmsg.MetadataResponseTopicPartition{
		{Partition: 0, Replicas: all, ISR: all},
		{Partition: 1, Replicas: all, ISR: all[:1]},
		{Partition: 2, Replicas: all, Leader: -1},
	}}}}

	require.Equal(t, "partition t/2 has no leader; partition t/1 has 1 of 2 replicas in sync", summarize(nil, metadata))
	require.Equal(t, "a; b; partition t/2 has no leader; and 1 more", summarize([]string{"a", "b"}, metadata))
}

// The diagnosis of an earlier outage would send an operator to the wrong broker.
func TestLastDiagnosis_Expires(t *testing.T) {
	t.Parallel()

	d := lastDiagnosis{text: "old", madeAt: time.Now().Add(-2 * diagnosisFor), isRunning: true}

	require.EqualError(t, d.explain(errors.New("timeout"), "t"), "timeout")
}
