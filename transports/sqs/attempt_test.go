package sqs_test

import (
	"io"
	"sync/atomic"
	"testing"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
)

// The answer to a receive was lost. Its FIFO group then waited for the queue's whole visibility timeout.
func TestSource_LostAnswerOfAReceive(t *testing.T) {
	t.Parallel()

	q, log := sqstest.NewQueue(t, sqstest.Spec{FIFO: true, Visibility: hour}), &logBuffer{}
	q.Send(t, "first", nil)
	var hasLost atomic.Bool
	loseOne := sqstest.Intercept(func(_ *awssqs.ReceiveMessageInput, next func() (*awssqs.ReceiveMessageOutput, error)) (*awssqs.ReceiveMessageOutput, error) {
		out, err := next()
		if err == nil && len(out.Messages) > 0 && !hasLost.Swap(true) {
			return nil, io.ErrUnexpectedEOF
		}
		return out, err
	})

	sink, _ := consume(t, newSource(sqs.SourceConfig{QueueURL: q.URL, Logger: log.logger()}, loseOne))

	first := sink.Next(t)
	require.Equal(t, "first", string(first.Message.Payload))
	q.Send(t, "second", nil)
	first.Settled()
	require.Equal(t, "second", string(sink.Next(t).Message.Payload), "an answered receive is not repeated")
	require.Equal(t, 1, log.count("visibility timeout is long"))
}
