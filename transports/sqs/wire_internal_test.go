package sqs

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/headerpack"
)

// ElasticMQ accepts more than SQS, so this checks SQS's documented rules. Every message must also arrive whole.
func FuzzWire(f *testing.F) {
	for i, text := range []string{
		"", " ", "a", "AWS.a", "aMaZoN.b", ".a", "a.", "a..b", "a:b", "a=b&c", "é", "\x00", "\xff", "\uFFFE", "a\n",
		"semel-body", "semel-headers", "semel-none-1", strings.Repeat("n", 129), strings.Repeat("n", 257),
	} {
		f.Add(text, "v", "{}", uint8(i))
		f.Add(text, "v", "{}", uint8(0))
		f.Add("name", text, text, uint8(i))
	}
	source := NewSource(nil, SourceConfig{QueueURL: "http://127.0.0.1/0/q.fifo"})
	f.Fuzz(func(t *testing.T, name, value, payload string, further uint8) {
		sent := &handler.Message{ID: "evt_1", Key: []byte(value), Payload: []byte(payload), Headers: handler.Headers{{Name: name, Value: []byte(value)}}}
		for i := range further {
			sent.Headers = append(sent.Headers, handler.Header{Name: fmt.Sprint("x-", i%15), Value: fmt.Append(nil, i)})
		}
		entry, _, err := encode(sent, true)
		if err != nil {
			require.ErrorIs(t, err, handler.ErrPayloadTooLarge)
			return
		}

		requireText(t, *entry.MessageBody)
		require.Regexp(t, `^[[:graph:]]{1,128}$`, *entry.MessageGroupId)
		require.LessOrEqual(t, len(entry.MessageAttributes), 10)
		require.Contains(t, entry.MessageAttributes, "message-id")
		for name, value := range entry.MessageAttributes {
			require.Regexp(t, `^[A-Za-z0-9_.-]{1,256}$`, name)
			require.NotRegexp(t, `^aws\.|^amazon\.|^\.|\.\.|\.$`, strings.ToLower(name))
			requireText(t, *value.StringValue)
		}
		got := source.message(t.Context(), &types.Message{
			Body: entry.MessageBody, MessageAttributes: entry.MessageAttributes, Attributes: map[string]string{"MessageGroupId": *entry.MessageGroupId},
		})
		require.Equal(t, sent.Payload, got.Payload)
		require.Equal(t, value, string(got.Key))
		require.ElementsMatch(t, sent.WriteHeaders(), slices.DeleteFunc(got.Headers, func(h handler.Header) bool { return h.Tag == addedTag }))
	})
}

func requireText(t *testing.T, text string) {
	t.Helper()
	require.True(t, utf8.ValidString(text))
	require.Regexp(t, `^[\t\n\r\x{20}-\x{D7FF}\x{E000}-\x{FFFD}\x{10000}-\x{10FFFF}]+$`, text)
}

// No body or attribute may crash the source, or make it allocate headers without a bound.
func FuzzMessage(f *testing.F) {
	f.Add(`{"Type":"Notification","MessageId":"1","TopicArn":"t","Message":"AA=="}`, "base64", "a=1&b")
	f.Add(`{"id":"1","source":"s","detail-type":"t","detail":null}`, "", "")
	f.Add("null", "", strings.Repeat("&", 2*headerpack.MaxHeaders))
	source := NewSource(nil, SourceConfig{UnwrapSNS: true, UnwrapEventBridge: true, Logger: slog.New(slog.DiscardHandler)})
	f.Fuzz(func(t *testing.T, body, encoding, packed string) {
		msg := source.message(t.Context(), &types.Message{Body: &body, MessageAttributes: map[string]types.MessageAttributeValue{
			attributeBody: {StringValue: &encoding}, attributeHeaders: {StringValue: &packed},
		}})
		require.LessOrEqual(t, len(msg.Headers), headerpack.MaxHeaders+len(body))
	})
}
