package systemtest_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit/brokertest"
)

// largestRecord is above every payload that a test sends.
const largestRecord = 20 << 20

// topic is a topic and a group of the test's own on the real broker.
type topic struct{ brokertest.Topic }

func newTopic(t *testing.T, p destination) *topic {
	t.Helper()
	return &topic{*brokertest.NewTopic(t, brokertest.TopicConfig{Partitions: p.partitions, MaxBytes: largestRecord})}
}

func (tp *topic) sourceSpec() sourceSpec {
	return sourceSpec{Kind: onKafka, Topic: tp.TopicAddress, Session: 6 * time.Second}
}

// left returns the number of records after the committed offsets.
func (tp *topic) left(t *testing.T) int {
	t.Helper()
	left, err := tp.Waiting(t.Context())
	require.NoError(t, err)
	return left
}

// committed returns the group's offset in each partition, 0 where it has none.
func (tp *topic) committed(t *testing.T) map[int32]int64 {
	t.Helper()
	committed, err := tp.Committed(t.Context())
	require.NoError(t, err)
	return committed
}

// produce writes raw records, like a third-party producer.
func (tp *topic) produce(t *testing.T, records ...*kgo.Record) {
	t.Helper()
	require.NoError(t, tp.Client.ProduceSync(t.Context(), records...).FirstErr())
}
