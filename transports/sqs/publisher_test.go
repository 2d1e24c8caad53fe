package sqs_test

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
)

type (
	sendInput  = awssqs.SendMessageBatchInput
	sendOutput = awssqs.SendMessageBatchOutput
)

// Programs without Semel read these bytes, so they must never change.
func TestPublisher_WireFormat(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{FIFO: true, Visibility: hour})
	publish(t, q, &handler.Message{ID: "evt_1", Type: "paid", Key: []byte("order_1"), Payload: []byte(`{"to":"Zoë"}`)})
	plain := q.Receive(t)[0]
	require.Equal(t, `{"to":"Zoë"}`, *plain.Body)
	require.Equal(t, map[string]string{"message-id": "evt_1", "message-type": "paid", "message-key": "order_1"}, sqstest.Texts(plain.MessageAttributes))
	require.Equal(t, "order_1", plain.Attributes["MessageGroupId"])

	msg := &handler.Message{ID: "evt_1", Type: "paid", Key: []byte("a b"), Payload: []byte{0, 255}, Headers: handler.Headers{{Name: "nil"}}}
	for _, name := range []string{"a", "a", "b:", "c", "d", "e", "f", "g"} {
		msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte("x y")})
	}
	publish(t, q, msg)
	encoded := q.Receive(t)[0]
	require.Equal(t, "AP8=", *encoded.Body)
	require.Equal(t, map[string]string{
		"message-id": "evt_1", "message-type": "paid", "message-key": "a b", "a": "x y", "c": "x y", "d": "x y", "e": "x y", "f": "x y",
		"semel-body": "base64", "semel-headers": "nil&a=x+y&b%3A=x+y&g=x+y",
	}, sqstest.Texts(encoded.MessageAttributes))
	require.Equal(t, "semel-key-c8687a08aa5d6ed2044328fa6a697ab8e96dc34291e8c2034ae8c38e6fcc6d65", encoded.Attributes["MessageGroupId"])
}

// Two tenants both send a message "order-1". SQS confirmed the second and dropped it, although
// its headers differ. Only a relay's retry may be dropped.
func TestPublisher_DeduplicatesOnlyRetries(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{FIFO: true, Visibility: hour})
	send := func(name, value string) {
		publish(t, q, &handler.Message{ID: "order-1", Payload: []byte("{}"), Headers: handler.Headers{{Name: name, Value: []byte(value)}}})
	}
	for _, name := range []string{"publish-attempt", handler.HeaderTraceparent, handler.HeaderTracestate} {
		send(name, "2")
	}
	require.Equal(t, 1, q.Len(t))

	send("tenant", "a")
	send("tenant", "b")
	send(handler.HeaderSource, "a")
	require.Equal(t, 4, q.Len(t))
}

// verdicts says how a relay understands each result.
func verdicts(results []error) (all []string) {
	for _, err := range results {
		verdict := "failed"
		switch {
		case err == nil:
			verdict = "sent"
		case handler.IsPermanent(err):
			verdict = "permanent"
		case handler.IsBrokerDown(err):
			verdict = "down"
		case handler.IsUnavailable(err):
			verdict = "unavailable"
		}
		all = append(all, verdict)
	}
	return all
}

// SQS refuses one entry of a batch and accepts the others. No message may overtake the refused one.
func TestPublisher_PartialFailure(t *testing.T) {
	t.Parallel()

	for code, want := range map[string]string{"InternalError": "unavailable", "RequestThrottled": "down", "InvalidMessageContents": "permanent"} {
		q := sqstest.NewQueue(t, sqstest.Spec{FIFO: true, Visibility: hour})
		publisher := newPublisher(q.URL, sqstest.Intercept(func(in *sendInput, next func() (*sendOutput, error)) (*sendOutput, error) {
			i := slices.IndexFunc(in.Entries, func(e types.SendMessageBatchRequestEntry) bool { return *e.MessageBody == "a2" })
			if i < 0 {
				return next()
			}
			failed := types.BatchResultErrorEntry{Id: in.Entries[i].Id, Code: aws.String(code)}
			in.Entries = slices.Delete(in.Entries, i, i+1)
			out, err := next()
			if err == nil {
				out.Failed = append(out.Failed, failed)
			}
			return out, err
		}))
		var msgs []*handler.Message
		for _, id := range []string{"a1", "a2", "a3", "a4", "b1", "b2", "b3"} {
			msgs = append(msgs, &handler.Message{ID: id, Key: []byte(id[:1]), Payload: []byte(id)})
		}

		require.Equal(t, []string{"sent", want, "failed", "failed", "sent", "sent", "sent"}, verdicts(publisher.Publish(t.Context(), msgs)))
		require.Equal(t, 4, q.Len(t))
	}
}

// A fault of the set-up or of SQS must never quarantine an event.
func TestPublisher_Failures(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{})
	answer := func(out *sendOutput, err error) sqstest.Option {
		return sqstest.Intercept(func(*sendInput, func() (*sendOutput, error)) (*sendOutput, error) { return out, err })
	}
	tests := []struct {
		name, want string
		publisher  *sqs.Publisher
	}{
		{"Throttled", "down", newPublisher(q.URL, sqstest.Fail(403, "RequestThrottled", always))},
		{"Denied", "down", newPublisher(q.URL, sqstest.Fail(403, "AccessDenied", always))},
		{"KeyDisabled", "down", newPublisher(q.URL, sqstest.Fail(400, "KmsDisabled", always))},
		{"NoQueue", "down", newPublisher(q.URL + "-missing")},
		{"NoURL", "down", newPublisher("payments")},
		{"NoClient", "down", sqs.NewPublisher(nil, sqs.PublisherConfig{QueueURL: q.URL})},
		{"NoConnection", "down", newPublisher(q.URL, answer(nil, &net.OpError{Op: "dial", Err: errors.New("refused")}))},
		{"ServerError", "unavailable", newPublisher(q.URL, sqstest.Fail(500, "InternalFailure", always))},
		{"ExpiredWithSeveralQueues", "unavailable", sqs.NewPublisher(sqstest.Client(sqstest.Fail(403, "ExpiredToken", always)),
			sqs.PublisherConfig{QueueURLOf: func(*handler.Message) string { return q.URL }})},
		{"NoResult", "unavailable", newPublisher(q.URL, answer(&sendOutput{}, nil))},
	}
	for _, tt := range tests {
		require.Equal(t, []string{tt.want, tt.want}, verdicts(tt.publisher.Publish(t.Context(), numbered(2))), tt.name)
	}
}

func TestPublisher_QueueURLOf(t *testing.T) {
	t.Parallel()

	one, two := sqstest.NewQueue(t, sqstest.Spec{}), sqstest.NewQueue(t, sqstest.Spec{FIFO: true})
	urls := map[string]string{"evt_0": one.URL, "evt_1": two.URL, "evt_2": one.URL + "-missing"}
	publisher := sqs.NewPublisher(sqstest.Client(), sqs.PublisherConfig{QueueURLOf: func(msg *handler.Message) string { return urls[msg.ID] }})

	results := publisher.Publish(t.Context(), append(numbered(4), nil))

	require.Equal(t, []string{"sent", "sent", "unavailable", "permanent", "permanent"}, verdicts(results))
	require.Equal(t, []int{1, 1}, []int{one.Len(t), two.Len(t)})
}

// The queue's MaximumMessageSize is 256 KiB, and SQS refuses a whole request. Only the large messages may fail.
func TestPublisher_TooLarge(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{})
	publisher := newPublisher(q.URL, sqstest.Intercept(func(in *sendInput, next func() (*sendOutput, error)) (*sendOutput, error) {
		size := 0
		for _, e := range in.Entries {
			size += len(*e.MessageBody)
		}
		if size > 1<<20 {
			t.Errorf("a batch has %d bytes", size)
		}
		if size > 256<<10 {
			return nil, &types.BatchRequestTooLong{ErrorCodeOverride: aws.String("AWS.SimpleQueueService.BatchRequestTooLong")}
		}
		return next()
	}))
	msgs := numbered(6)
	msgs[1].Payload = bytes.Repeat([]byte("x"), 600_000)
	msgs[2].Payload = msgs[1].Payload
	msgs[3].Payload = make([]byte, 800_000) // too large only as Base64
	msgs[4].Headers = handler.Headers{{Name: "x", Value: bytes.Repeat([]byte("é"), 600_000)}}

	results := publisher.Publish(t.Context(), msgs)

	require.Equal(t, []string{"sent", "permanent", "permanent", "permanent", "permanent", "sent"}, verdicts(results))
	require.ErrorIs(t, results[3], handler.ErrPayloadTooLarge)
	require.ErrorIs(t, results[4], handler.ErrPayloadTooLarge)
}

// Only a standard queue takes its group from the tenant. On both kinds, each message of a key costs a request.
func TestPublisher_TenantOf(t *testing.T) {
	t.Parallel()

	sqstest.EachKind(t, func(t *testing.T, fifo bool) {
		q := sqstest.NewQueue(t, sqstest.Spec{FIFO: fifo})
		var groups []string
		client := sqstest.Client(sqstest.Intercept(func(
			in *awssqs.SendMessageBatchInput, next func() (*awssqs.SendMessageBatchOutput, error),
		) (*awssqs.SendMessageBatchOutput, error) {
			groups = append(groups, fmt.Sprintf("%.10s", aws.ToString(in.Entries[0].MessageGroupId)))
			return next()
		}))
		p := sqs.NewPublisher(client, sqs.PublisherConfig{QueueURL: q.URL, TenantOf: func(msg *handler.Message) string { return msg.Source }})
		msgs := numbered(3)
		for i, tenant := range []string{"acme", "", "Müller & Co"} {
			msgs[i].Key, msgs[i].Source = []byte("order"), tenant
		}

		require.NoError(t, errors.Join(p.Publish(t.Context(), msgs)...))

		want := []string{"acme", "", "semel-key-"}
		if fifo {
			want = []string{"order", "order", "order"}
		}
		require.Equal(t, want, groups)
	})
}
