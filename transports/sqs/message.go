package sqs

import (
	"cmp"
	"context"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/semel-go/semel/handler"
)

// addedTag keeps a header out of ids, fingerprints and forwarded messages. See [handler.Header.Tag].
const addedTag = '+'

// message converts a received message. The inbox stores its id, key, type and payload or their
// hashes, so these rules must not change.
//
// It sets no Origin.Position. The inbox would identify messages by it, but a redrive changes SQS's MessageId.
func (s *Source) message(ctx context.Context, m *types.Message) *handler.Message {
	msg := &handler.Message{
		Payload: []byte(aws.ToString(m.Body)),
		Headers: headersOf(m.MessageAttributes),
		Origin:  handler.Origin{Transport: "sqs", Topic: s.name, Redelivered: receiveCount(m) > 1},
	}
	addField(msg, "sqs-message-id", aws.ToString(m.MessageId)) // by this, the inbox recognizes a redelivery without an id
	addField(msg, "sqs-group-id", m.Attributes["MessageGroupId"])
	addField(msg, "sqs-deduplication-id", m.Attributes["MessageDeduplicationId"])
	addField(msg, "sqs-sender-id", m.Attributes["SenderId"])
	addField(msg, "sqs-receive-count", m.Attributes["ApproximateReceiveCount"])
	addField(msg, "sqs-trace-header", m.Attributes["AWSTraceHeader"])
	if sent, err := strconv.ParseInt(m.Attributes["SentTimestamp"], 10, 64); err == nil {
		msg.Origin.Time = time.UnixMilli(sent).UTC()
	}

	var notification, event envelope
	if s.config.UnwrapSNS {
		notification = unwrapSNS(msg)
	}
	err := decode(msg) // undoes the wire format of Semel's publisher: see the package comment
	msg.Key = keyOf(msg.Headers, s.groupOf(m))
	if err != nil { // leave the id empty, so that the inbox does not pass the undecoded bytes to the handler
		s.health.Warn(ctx, "message has an unreadable encoding: delivered without an id", err)
		return msg
	}
	if s.config.UnwrapEventBridge {
		event = unwrapEventBridge(msg)
	}
	msg.ReadHeaders()

	hasOwnID := msg.ID != ""
	// The first id wins: the producer's, then EventBridge's, SNS's and SQS's. The nearer to the producer
	// an id was given, the more copies of the message share it.
	event.fill(msg)
	notification.fill(msg)
	if s.config.FallBackToMessageID {
		msg.ID = cmp.Or(msg.ID, aws.ToString(m.MessageId))
	}
	if !hasOwnID && msg.ID != "" {
		s.warnOfIgnoredID(ctx, msg)
	}
	return msg
}

// warnOfIgnoredID reports once that AWS's id has won over a CloudEvent's ce-id, which the inbox reads
// only if a message has no id. These ids are stored, so their precedence cannot change.
func (s *Source) warnOfIgnoredID(ctx context.Context, msg *handler.Message) {
	if _, ok := msg.Headers.First("ce-id"); ok {
		s.ignoredIDLog.Do(func() {
			s.log.WarnContext(ctx, "message ID was taken from AWS, not from the ce-id attribute: a producer's retry will be processed again",
				slog.String("todo", "name the attributes with an underscore: ce_specversion, ce_id, ce_source and ce_type"))
		})
	}
}

// addField passes one of AWS's own fields to the handler, if it is set.
func addField(msg *handler.Message, name, value string) {
	if value != "" {
		msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value), Tag: addedTag})
	}
}

func headersOf(attributes map[string]types.MessageAttributeValue) (headers handler.Headers) {
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		value := attributes[name].BinaryValue
		if text := attributes[name].StringValue; text != nil {
			value = []byte(*text)
		}
		headers = append(headers, handler.Header{Name: name, Value: value})
	}
	return headers
}

// groupOf returns the FIFO group of m. It returns "" on a standard queue, where a group names a tenant and
// gives no order.
func (s *Source) groupOf(m *types.Message) string {
	if !isFIFO(s.queue.url) {
		return ""
	}
	return m.Attributes["MessageGroupId"]
}

// keyOf returns a message's key: its header message-key, or else its FIFO group. A group that Semel's
// publisher has made up for a message without a key does not count.
func keyOf(headers handler.Headers, group string) []byte {
	if key, _ := headers.First(handler.HeaderKey); len(key) > 0 {
		return key
	}
	if group == "" || strings.HasPrefix(group, groupWithoutKey) {
		return nil
	}
	return []byte(group)
}

func receiveCount(m *types.Message) int {
	n, _ := strconv.Atoi(m.Attributes["ApproximateReceiveCount"])
	return n
}
