package sqs_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
)

const event = `{"version":"0","id":"eb-1","detail-type":"order.paid","source":"shop","account":"111122223333",
	"time":"2026-01-02T03:04:05Z","region":"eu-west-1","resources":["arn:order"],"detail":{"cents": 9007199254740993}}`

func notification(message, attributes string) string {
	return fmt.Sprintf(`{"Type":"Notification","MessageId":"sns-1","TopicArn":"arn:topic","Subject":null,"Message":%q,
		"Timestamp":"2026-01-02T03:04:06.789Z","SignatureVersion":"1","Signature":"c2ln","MessageAttributes":{%s}}`, message, attributes)
}

// Producers without Semel send these messages. Their ids, types, keys and payloads are stored data.
func TestMessage(t *testing.T) {
	t.Parallel()

	type texts = map[string]string
	both := sqs.SourceConfig{UnwrapSNS: true, UnwrapEventBridge: true}
	tests := []struct {
		name, body string
		attributes texts
		config     sqs.SourceConfig
		fifo       bool

		id, kind, key, time string
		payload             string // defaults to the body
		headers             texts
	}{
		{name: "GroupIsKey", fifo: true, body: "x", key: "group", headers: texts{"sqs-group-id": "group", "sqs-receive-count": "1"}},
		{name: "HeaderBeforeGroup", fifo: true, body: "x", attributes: texts{"message-key": "k"}, key: "k"},
		{ // the remedy of the warning about ce-id
			name: "CloudEventWithUnderscores", config: sqs.SourceConfig{FallBackToMessageID: true}, body: "x", id: "/shop 1", kind: "paid",
			attributes: texts{"ce_specversion": "1.0", "ce_id": "1", "ce_source": "/shop", "ce_type": "paid"},
		},
		{name: "SNSNotAskedFor", body: notification("x", "")},
		{name: "EventBridgeNotAskedFor", body: event},
		{name: "NoEnvelope", config: both, body: `{"id":"order-1","source":"web","Type":"Notification","Message":"x"}`},
		{name: "NoJSON", config: both, body: `{"Type":`},
		{
			name: "SNS", config: both, body: notification("x", `"bytes":{"Type":"Binary","Value":"AP8="}`),
			id: "sns-1", payload: "x", time: "2026-01-02T03:04:06.789Z", headers: texts{"bytes": "\x00\xff", "sns-topic-arn": "arn:topic"},
		},
		{
			name: "ProducerBeforeSNS", config: both, id: "evt_1", payload: "x",
			body: notification("x", `"message-id":{"Type":"String","Value":"evt_1"}`),
		},
		{
			name: "CloudEventInSNS", config: both, id: "/shop 1", kind: "paid", payload: "42",
			body: notification(`{"specversion":"1.0","id":"1","source":"/shop","type":"paid","data":42}`,
				`"content-type":{"Type":"String","Value":"application/cloudevents+json"}`),
		},
		{
			name: "EventBridge", config: both, body: event, id: "eb-1", kind: "order.paid", payload: `{"cents": 9007199254740993}`,
			headers: texts{"eventbridge-account": "111122223333", "eventbridge-region": "eu-west-1", "eventbridge-resource": "arn:order"},
		},
		{
			name: "EventBridgeInSNS", config: both, body: notification(event, ""),
			id: "eb-1", kind: "order.paid", payload: `{"cents": 9007199254740993}`, time: "2026-01-02T03:04:05Z",
		},
		{
			name: "Replayed", config: both, body: `{"replay-name":"may",` + event[1:], id: "eb-1", kind: "order.paid",
			payload: `{"cents": 9007199254740993}`, headers: texts{"eventbridge-replay-name": "may"},
		},
		{name: "OddReplayName", config: both, body: `{"replay-name":5,` + event[1:], id: "eb-1", kind: "order.paid", payload: `{"cents": 9007199254740993}`},
		{name: "UnknownEncoding", body: "x", attributes: texts{"message-id": "evt_1", "semel-body": "zip"}, headers: texts{"semel-body": "zip"}},
		{name: "BrokenBase64", body: "!", attributes: texts{"message-id": "evt_1", "semel-body": "base64"}},
		{name: "NotEmpty", body: "x", attributes: texts{"message-id": "evt_1", "semel-body": "empty"}},
		{name: "BrokenHeaders", body: "x", attributes: texts{"message-id": "evt_1", "semel-headers": "a=%"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			q := sqstest.NewQueue(t, sqstest.Spec{FIFO: tt.fifo, Visibility: hour})
			q.Send(t, tt.body, tt.attributes)
			tt.config.QueueURL = q.URL
			sink, _ := consume(t, newSource(tt.config))
			msg := sink.Next(t).Message

			require.Equal(t, []string{tt.id, tt.kind, tt.key}, []string{msg.ID, msg.Type, string(msg.Key)})
			require.Equal(t, cmp.Or(tt.payload, tt.body), string(msg.Payload))
			if tt.time != "" {
				require.Equal(t, tt.time, msg.OccurredAt.Format(time.RFC3339Nano))
			}
			for name, want := range tt.headers {
				require.Equal(t, [][]byte{[]byte(want)}, msg.Headers.All(name))
			}
		})
	}
}

func TestMessage_TraceHeader(t *testing.T) {
	t.Parallel()

	const root = "Root=1-00000001-000000000000000000000002"
	q := sqstest.NewQueue(t, sqstest.Spec{Visibility: hour})
	_, err := sqstest.Client().SendMessage(t.Context(), &awssqs.SendMessageInput{
		QueueUrl: &q.URL, MessageBody: new("x"),
		MessageSystemAttributes: map[string]types.MessageSystemAttributeValue{"AWSTraceHeader": {DataType: new("String"), StringValue: new(root)}},
	})
	require.NoError(t, err)

	sink, _ := consume(t, newSource(sqs.SourceConfig{QueueURL: q.URL}))

	msg := sink.Next(t).Message
	require.Equal(t, [][]byte{[]byte(root)}, msg.Headers.All("sqs-trace-header"))
	require.Empty(t, msg.WriteHeaders(), "a publisher passes none of AWS's fields on")
}

// A producer put its id only into MessageDeduplicationId, which the handler could not see.
func TestMessage_DeduplicationID(t *testing.T) {
	t.Parallel()

	q := sqstest.NewQueue(t, sqstest.Spec{FIFO: true, Visibility: hour})
	sent, err := sqstest.Client().SendMessage(t.Context(), &awssqs.SendMessageInput{
		QueueUrl: &q.URL, MessageBody: new("x"), MessageGroupId: new("group"), MessageDeduplicationId: new("pay_1"),
	})
	require.NoError(t, err)

	sink, _ := consume(t, newSource(sqs.SourceConfig{QueueURL: q.URL, FallBackToMessageID: true}))

	msg := sink.Next(t).Message
	require.Equal(t, [][]byte{[]byte("pay_1")}, msg.Headers.All("sqs-deduplication-id"))
	require.Equal(t, *sent.MessageId, msg.ID, "ids are stored data")
	require.Empty(t, msg.WriteHeaders().All("sqs-deduplication-id"))
}

// An event with ce-id was sent twice. AWS's ids won, so it took effect twice, and no log line said why.
func TestMessage_WarnsOfAnIgnoredID(t *testing.T) {
	t.Parallel()

	event := map[string]string{"ce-id": "1", "ce-source": "/shop"}
	tests := []struct {
		name, body string
		attributes map[string]string
		config     sqs.SourceConfig
		warnings   int
	}{
		{name: "MessageID", body: "x", attributes: event, config: sqs.SourceConfig{FallBackToMessageID: true}, warnings: 1},
		{name: "SNS", body: notification("x", `"ce-id":{"Type":"String","Value":"1"}`), config: sqs.SourceConfig{UnwrapSNS: true}, warnings: 1},
		{name: "NoIDOfAWS", body: "x", attributes: event},
		{name: "OwnID", body: "x", attributes: map[string]string{"ce-id": "1", "message-id": "1"}, config: sqs.SourceConfig{FallBackToMessageID: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			q, log := sqstest.NewQueue(t, sqstest.Spec{Visibility: hour}), &logBuffer{}
			tt.config.QueueURL, tt.config.Logger = q.URL, log.logger()
			sink, _ := consume(t, newSource(tt.config))
			for range 2 {
				q.Send(t, tt.body, tt.attributes)
				sink.Next(t)
			}

			require.Equal(t, tt.warnings, log.count("ce_type"))
		})
	}
}
