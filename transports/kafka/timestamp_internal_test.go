package kafka

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A record's timestamp of 0, or in another unit than milliseconds, was
// taken for a date. Such a record has no broker time.
func TestMessage_TimestampUnits(t *testing.T) {
	t.Parallel()

	read := func(timestamp int64) time.Time {
		decoded := time.Unix(0, timestamp*1e6) // as the client does, with its overflow
		return message(&kgo.Record{Timestamp: decoded}, topicID{}, false).Origin.Time
	}
	for at := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC); at.Year() < 2040; at = at.AddDate(0, 1, 0) {
		require.True(t, at.Equal(read(at.UnixMilli())))
		for _, wrong := range []int64{-1, 0, at.Unix(), at.UnixMicro(), at.UnixNano()} {
			require.Zero(t, read(wrong), "timestamp %d", wrong)
		}
	}
}
