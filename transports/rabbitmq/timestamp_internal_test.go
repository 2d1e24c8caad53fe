package rabbitmq

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

// An AMQP timestamp of 0, or in another unit than seconds, was taken for
// the time of the event. That time is unknown.
func TestMessage_TimestampUnits(t *testing.T) {
	t.Parallel()

	at := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for _, headers := range []amqp.Table{nil, {"message-id": "copied"}} {
		read := func(timestamp int64) time.Time {
			return message(&amqp.Delivery{MessageId: "id", Headers: headers, Timestamp: time.Unix(timestamp, 0)}, "queue").OccurredAt
		}
		require.Equal(t, at, read(at.Unix()))
		for _, wrong := range []int64{-1, 0, at.Unix() / 1000, at.UnixMilli(), at.UnixMicro(), at.UnixNano()} {
			require.Zero(t, read(wrong), "timestamp %d", wrong)
		}
	}
}
