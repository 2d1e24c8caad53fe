package sqs_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
	"github.com/semel-go/semel/transports/transporttest"
)

// model is a standard queue with the messages "a" and "b", on the clock of synctest.
// Unlike ElasticMQ, it has SQS's limit of 12 hours, and single entries of a batch can fail.
type model struct {
	mu                    sync.Mutex
	visibleAt, receivedAt map[string]time.Time
	receives              map[string]int

	// failures is the number of further entries for "a" that fail with code.
	failures int
	code     string

	// stalledUntil delays the renewals.
	stalledUntil time.Time

	// timeouts is the number of further deletions that time out.
	timeouts int
}

func newModel(visibility int) (*model, *sqs.Source) {
	m := &model{visibleAt: map[string]time.Time{"a": {}, "b": {}}, receivedAt: map[string]time.Time{}, receives: map[string]int{}}
	attributes := func(*awssqs.GetQueueAttributesInput, func() (*awssqs.GetQueueAttributesOutput, error)) (*awssqs.GetQueueAttributesOutput, error) {
		return &awssqs.GetQueueAttributesOutput{Attributes: map[string]string{"VisibilityTimeout": fmt.Sprint(visibility)}}, nil
	}
	return m, newSource(sqs.SourceConfig{QueueURL: "http://127.0.0.1/0/model", WaitTime: 20 * time.Second},
		sqstest.Intercept(attributes), sqstest.Intercept(m.receive), sqstest.Intercept(m.hide), sqstest.Intercept(m.delete))
}

func (m *model) receive(in *awssqs.ReceiveMessageInput, _ func() (*awssqs.ReceiveMessageOutput, error)) (*awssqs.ReceiveMessageOutput, error) {
	out := &awssqs.ReceiveMessageOutput{}
	for waited := int32(0); waited < in.WaitTimeSeconds && len(out.Messages) == 0; waited++ {
		time.Sleep(time.Second)
		m.mu.Lock()
		for _, id := range []string{"a", "b"} {
			if at, exists := m.visibleAt[id]; exists && !at.After(time.Now()) {
				m.receivedAt[id], m.visibleAt[id] = time.Now(), time.Now().Add(time.Duration(in.VisibilityTimeout)*time.Second)
				m.receives[id]++
				out.Messages = append(out.Messages, types.Message{MessageId: &id, ReceiptHandle: &id, Body: &id})
			}
		}
		m.mu.Unlock()
	}
	return out, nil
}

func (m *model) hide(
	in *awssqs.ChangeMessageVisibilityBatchInput, _ func() (*awssqs.ChangeMessageVisibilityBatchOutput, error),
) (*awssqs.ChangeMessageVisibilityBatchOutput, error) {
	time.Sleep(time.Until(m.stalledUntil))
	m.mu.Lock()
	defer m.mu.Unlock()
	out := &awssqs.ChangeMessageVisibilityBatchOutput{}
	for _, e := range in.Entries {
		id, until := *e.ReceiptHandle, time.Now().Add(time.Duration(e.VisibilityTimeout)*time.Second)
		switch {
		case m.fails(id):
			out.Failed = append(out.Failed, types.BatchResultErrorEntry{Id: e.Id, Code: aws.String(m.code)})
		case until.Sub(m.receivedAt[id]) > 12*time.Hour:
			out.Failed = append(out.Failed, types.BatchResultErrorEntry{Id: e.Id, Code: aws.String("InvalidParameterValue"), SenderFault: true})
		default:
			m.visibleAt[id] = until
			out.Successful = append(out.Successful, types.ChangeMessageVisibilityBatchResultEntry{Id: e.Id})
		}
	}
	return out, nil
}

func (m *model) delete(in *awssqs.DeleteMessageBatchInput, _ func() (*awssqs.DeleteMessageBatchOutput, error)) (*awssqs.DeleteMessageBatchOutput, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.timeouts > 0 {
		m.timeouts--
		return nil, context.DeadlineExceeded
	}
	out := &awssqs.DeleteMessageBatchOutput{}
	for _, e := range in.Entries {
		if m.fails(*e.ReceiptHandle) {
			out.Failed = append(out.Failed, types.BatchResultErrorEntry{Id: e.Id, Code: aws.String(m.code)})
			continue
		}
		delete(m.visibleAt, *e.ReceiptHandle)
		out.Successful = append(out.Successful, types.DeleteMessageBatchResultEntry{Id: e.Id})
	}
	return out, nil
}

func (m *model) fails(id string) bool {
	if id != "a" || m.failures == 0 {
		return false
	}
	m.failures--
	return true
}

func (m *model) fail(times int, code string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.failures, m.code = times, code
}

// requireAfter requires that the queue has this many messages left, and that each was received once.
func (m *model) requireAfter(t *testing.T, wait time.Duration, left int) {
	t.Helper()
	time.Sleep(wait)
	m.mu.Lock()
	defer m.mu.Unlock()
	require.Len(t, m.visibleAt, left)
	require.Equal(t, map[string]int{"a": 1, "b": 1}, m.receives)
}

// An outage lasts for more than 12 hours. With any timeout, the source uses that whole time before it gives the messages up.
func TestLease_TwelveHours(t *testing.T) {
	t.Parallel()

	for _, visibility := range []int{300, 7 * hour, 12 * hour} {
		synctest.Test(t, func(t *testing.T) {
			m, source := newModel(visibility)
			sink, _ := consume(t, source)
			d := sink.Next(t)

			m.requireAfter(t, 12*time.Hour-2*time.Minute, 2)
			require.False(t, isClosed(d.Revoked))
			time.Sleep(2 * time.Minute)
			require.True(t, isClosed(d.Revoked))
		})
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// SQS answers 200 although one entry has failed. The source repeats that renewal, and later that deletion.
func TestLease_PartialFailures(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		m, source := newModel(30)
		sink, _ := consume(t, source)
		a, b := sink.Next(t), sink.Next(t)

		m.fail(5, "InternalError")
		m.requireAfter(t, time.Minute, 2)
		m.fail(5, "InternalError")
		a.Settled()
		b.Settled()
		m.requireAfter(t, time.Minute, 0)
	})
}

// The queue's timeout is 2 seconds, and a busy machine delays a renewal by more. That cost each message a receive.
func TestLease_LateRenewal(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		m, source := newModel(2)
		m.stalledUntil = time.Now().Add(9 * time.Second)
		consume(t, source)

		m.requireAfter(t, time.Minute, 2)
	})
}

// A deletion exceeded its short timeout during a shutdown. The source gave up at once, and settled messages came back.
func TestLease_TimeoutAtShutdown(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		m, source := newModel(2)
		m.timeouts = 2
		sink, stop := consume(t, source)
		sink.Next(t).Settled()
		sink.Next(t).Settled()
		stop()

		m.requireAfter(t, 0, 0)
	})
}

// The role lacks sqs:ChangeMessageVisibility. An operator sees that, and the source can still shut down.
func TestLease_RenewalDenied(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		m, source := newModel(30)
		m.fail(1_000_000, "AccessDenied")
		_, stop := consume(t, source)
		time.Sleep(20 * time.Second)

		require.ErrorContains(t, outage(t, source), "AccessDenied")
		stop()
		require.NoError(t, outage(t, source))
	})
}

// On a FIFO queue, a settled message blocks its group until it is deleted. So it must not wait for a slow neighbour.
func TestLease_SlowNeighbour(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		m, source := newModel(hour)
		sink, _ := consume(t, source)
		slow := sink.Next(t)
		sink.Next(t).Settled()

		m.requireAfter(t, 2*time.Second, 1)
		slow.Settled()
		m.requireAfter(t, time.Millisecond, 0)
		require.True(t, isClosed(slow.Revoked), "the inbox keeps a goroutine for each open channel")
	})
}

// Neither a sink that refuses messages nor a queue that hides nothing may use up their receives.
func TestLease_RefusedByTheSink(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		m, source := newModel(0)
		sink, _ := consume(t, source)
		sink.Refuse(transporttest.ErrRefused)

		m.requireAfter(t, time.Minute, 2)
		sink.Refuse(nil)
		require.Equal(t, "a", string(sink.Next(t).Message.Payload))
	})
}
