package sqs_test

import (
	"context"
	"fmt"
	"path"
	"sync/atomic"
	"testing"
	"time"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
	"github.com/semel-go/semel/transports/transporttest"
)

// A source that can never work says so at its start.
func TestSource_CannotStart(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{})
	denied := func(denied string) *sqs.Source {
		return newSource(sqs.SourceConfig{QueueURL: q.URL}, sqstest.Fail(403, "AccessDenied", func(action string) bool { return action == denied }))
	}
	for want, source := range map[string]*sqs.Source{
		"client is nil":                    sqs.NewSource(nil, sqs.SourceConfig{QueueURL: q.URL}),
		"an ARN is not enough":             newSource(sqs.SourceConfig{QueueURL: "arn:aws:sqs:eu-west-1:1:payments"}),
		"Prefetch is -1":                   newSource(sqs.SourceConfig{QueueURL: q.URL, Prefetch: -1}),
		"WaitTime is 21s":                  newSource(sqs.SourceConfig{QueueURL: q.URL, WaitTime: 21 * time.Second}),
		"QueueDoesNotExist|NonExistent":    newSource(sqs.SourceConfig{QueueURL: q.URL + "-missing"}),
		"GetQueueAttributes.*AccessDenied": denied("GetQueueAttributes"),
		"ReceiveMessage.*AccessDenied":     denied("ReceiveMessage"),
	} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		err := source.Run(ctx, transporttest.NewSink(transporttest.SinkConfig{}))
		cancel()
		require.Error(t, err, want)
		require.Regexp(t, want, err.Error())
	}
}

// SQS throttles with the status of a refusal, and an operator may take a permission away for a while.
// The source reports an outage, also if its other requests succeed, and continues afterwards.
func TestSource_WaitsOutFailures(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, action, code string
		status             int
		atStart            bool
	}{
		{name: "ThrottledAtStart", action: "GetQueueAttributes", status: 403, code: "RequestThrottled", atStart: true},
		{name: "KeyThrottled", action: "ReceiveMessage", status: 400, code: "KmsThrottled", atStart: true},
		{name: "TooManyInFlight", action: "ReceiveMessage", status: 403, code: "OverLimit", atStart: true},
		{name: "ServerError", action: "ReceiveMessage", status: 500, code: "InternalFailure", atStart: true},
		{name: "ReceiveDenied", action: "ReceiveMessage", status: 403, code: "AccessDenied"},
		{name: "DeleteDenied", action: "DeleteMessageBatch", status: 403, code: "AccessDenied"},
		{name: "DeleteThrottled", action: "DeleteMessageBatch", status: 400, code: "ThrottlingException"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			q := sqstest.NewQueue(t, sqstest.Spec{Visibility: hour})
			publish(t, q, numbered(1)...)
			var failing atomic.Bool
			failing.Store(tt.atStart)
			source := newSource(sqs.SourceConfig{QueueURL: q.URL},
				sqstest.Fail(tt.status, tt.code, func(action string) bool { return action == tt.action && failing.Load() }))
			sink, _ := consume(t, source)
			if !tt.atStart {
				d := sink.Next(t)
				failing.Store(true)
				d.Settled()
			}

			await(t, "the outage", func() bool { return outage(t, source) != nil })
			require.ErrorContains(t, outage(t, source), tt.code)
			failing.Store(false)
			if tt.atStart {
				sink.Next(t).Settled()
			}
			await(t, "the recovery", func() bool { return outage(t, source) == nil && q.Len(t) == 0 })
		})
	}
}

// The endpoint accepts requests, and never answers. The error must name it, and not only an exceeded deadline.
func TestSource_NamesASilentEndpoint(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{Visibility: hour})
	silent := sqstest.Intercept(func(*awssqs.ReceiveMessageInput, func() (*awssqs.ReceiveMessageOutput, error)) (*awssqs.ReceiveMessageOutput, error) {
		return nil, context.DeadlineExceeded
	})
	source := newSource(sqs.SourceConfig{QueueURL: q.URL}, silent)
	consume(t, source)

	await(t, "the outage", func() bool { return outage(t, source) != nil })
	require.ErrorContains(t, outage(t, source), "no response for "+q.URL)
}

func outage(t *testing.T, source *sqs.Source) error {
	if _, err := source.Backlog(t.Context()); handler.IsBrokerDown(err) {
		return err
	}
	return nil
}

func TestSource_PrefetchAndBacklog(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{Visibility: hour})
	publish(t, q, numbered(55)...)
	source := newSource(sqs.SourceConfig{QueueURL: q.URL, Prefetch: 40})
	sink, _ := consume(t, source)
	for range 40 {
		sink.Next(t)
	}
	sink.RequireQuiet(t)

	backlog, err := source.Backlog(t.Context())
	require.NoError(t, err)
	require.Equal(t, map[string]int64{path.Base(q.URL): 15}, backlog)
}

// Users pay for each request, so ten messages share one receive and one delete.
//
// It runs before the parallel tests, to warm up the emulator. A cold one can stall for longer than their leases.
func TestSource_RequestsPerMessage(t *testing.T) {
	sqstest.EachKind(t, func(t *testing.T, fifo bool) {
		const n = 600
		q := sqstest.NewQueue(t, sqstest.Spec{FIFO: fifo, Visibility: hour})
		// On a FIFO queue, the emulator copies its list of groups for each hidden group and received
		// message. With 600 groups, receives timed out and other tests stalled.
		msgs := numbered(n)
		for i, msg := range msgs {
			msg.Key = fmt.Append(nil, i%60)
		}
		publish(t, q, msgs...)
		var requests atomic.Int64
		sink, stop := consume(t, newSource(sqs.SourceConfig{QueueURL: q.URL}, sqstest.Observe(func(string) { requests.Add(1) })))
		for range n {
			sink.Next(t).Settled()
		}
		stop()

		require.Zero(t, q.Len(t))
		require.LessOrEqual(t, requests.Load(), int64(n/4))
	})
}

// Each deploy costs a prefetched message one receive. The inbox must store it before SQS moves it away.
func TestSource_NearLimit(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{Visibility: hour, MaxReceives: 4})
	publish(t, q, numbered(1)...)
	sink, _ := consume(t, newSource(sqs.SourceConfig{QueueURL: q.URL}))
	for _, want := range []bool{false, false, true, true} {
		d := sink.Next(t)
		require.Equal(t, want, d.NearLimit)
		d.Returned(errReturned)
	}
}

// A cancelled long poll stays open in the server. It would take the next message, and hide it for an hour.
func TestSource_LeavesNoPollBehind(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{Visibility: hour})
	sink, stop := consume(t, newSource(sqs.SourceConfig{QueueURL: q.URL, WaitTime: 3 * time.Second}))
	publish(t, q, numbered(1)...)
	sink.Next(t).Settled()
	sink.RequireQuiet(t)
	stop()

	publish(t, q, numbered(1)...)
	require.Len(t, q.Receive(t), 1)
}

// The source's own open polls took the messages that its shutdown released, one poll after the other.
// A single deploy could thus use up maxReceiveCount.
func TestSource_ShutdownCostsOneReceive(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{Visibility: hour})
	publish(t, q, numbered(10)...)
	sink, stop := consume(t, newSource(sqs.SourceConfig{QueueURL: q.URL, WaitTime: 3 * time.Second}))
	for range 10 {
		sink.Next(t)
	}
	sink.RequireQuiet(t)
	stop()

	released := q.Receive(t)
	require.Len(t, released, 10)
	for _, m := range released {
		require.Equal(t, "2", m.Attributes["ApproximateReceiveCount"])
	}
}
