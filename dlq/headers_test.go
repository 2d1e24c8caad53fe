package dlq_test

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
)

// texts flattens headers to alternating names and values.
func texts(headers handler.Headers) []string {
	var pairs []string
	for _, h := range headers {
		pairs = append(pairs, h.Name, string(h.Value))
	}
	return pairs
}

func failedLetter(msg *handler.Message) *dlq.Letter {
	at := time.Date(2026, 1, 2, 3, 4, 5, 6000, time.FixedZone("", 3600))
	return &dlq.Letter{
		Consumer: "shipping", Reason: dlq.Exhausted, Attempts: 3, FirstFailedAt: at, LastFailedAt: at.Add(time.Second),
		Errors: []string{"ship order 42: no stock", "no stock", "goroutine 1"}, Message: msg,
	}
}

// failureHeaders are the expected headers of failedLetter.
var failureHeaders = []string{
	"semel-consumer", "shipping", "semel-reason", "exhausted", "semel-attempts", "3",
	"semel-first-failure", "2026-01-02T02:04:05.000006Z", "semel-last-failure", "2026-01-02T02:04:06.000006Z",
	"semel-error", "ship order 42: no stock\ngoroutine 1",
}

func TestLetter_WriteHeaders(t *testing.T) {
	t.Parallel()

	own := handler.Headers{{Name: "message-id", Value: []byte("evt_1")}, {Name: "x", Value: nil}, {Name: "x", Value: []byte{0, 255}, Tag: 'x'}}
	tests := []struct {
		name string
		msg  handler.Message
		want []string // before failureHeaders
	}{
		{
			name: "Kafka",
			msg:  handler.Message{ID: "evt_1", Headers: own, Origin: handler.Origin{Topic: "orders", Partition: 3, Offset: 1234567890123, Position: "t/3/1"}},
			want: []string{
				"message-id", "evt_1", "x", "", "x", "\x00\xff", "semel-original-id", "evt_1",
				"semel-original-topic", "orders", "semel-original-partition", "3", "semel-original-offset", "1234567890123",
			},
		},
		{
			name: "RabbitMQ", msg: handler.Message{ID: "evt_1", Origin: handler.Origin{Topic: "shipping", Exchange: "orders", RoutingKey: "order.paid"}},
			want: []string{
				"semel-original-id", "evt_1", "semel-original-queue", "shipping",
				"semel-original-exchange", "orders", "semel-original-routing-key", "order.paid",
			},
		},
		{
			name: "RabbitMQDefaultExchange", msg: handler.Message{ID: "evt_1", Origin: handler.Origin{Topic: "shipping", RoutingKey: "shipping"}},
			want: []string{
				"semel-original-id", "evt_1", "semel-original-queue", "shipping",
				"semel-original-exchange", "", "semel-original-routing-key", "shipping",
			},
		},
		{name: "NoOrigin", msg: handler.Message{ID: "evt_1"}, want: []string{"semel-original-id", "evt_1"}},
		{name: "NoID", msg: handler.Message{Origin: handler.Origin{Topic: "orders"}}, want: []string{"semel-original-topic", "orders"}},
		{name: "BinaryID", msg: handler.Message{ID: "\xff\x00"}, want: []string{"semel-original-id", "\xff\x00"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			before := tt.msg

			require.Equal(t, append(tt.want, failureHeaders...), texts(failedLetter(&tt.msg).WriteHeaders()))
			require.Equal(t, before, tt.msg, "the message stays as it is")
		})
	}
	headers := failedLetter(&handler.Message{Headers: own}).WriteHeaders()
	require.Equal(t, own, headers[:3], "nil values and tags are preserved")
}

// A message from a dead letter topic fails again. It keeps its origin and first
// failure time, and gets the details of the new failure.
func TestLetter_WriteHeadersAgain(t *testing.T) {
	t.Parallel()

	first := failedLetter(&handler.Message{ID: "evt_1", Origin: handler.Origin{Topic: "orders", Position: "t/0/0"}})
	again := failedLetter(&handler.Message{
		ID: "another", Headers: first.WriteHeaders(handler.Header{Name: dlq.HeaderAltered, Value: []byte("once")}),
		Origin: handler.Origin{Topic: "dead", Partition: 7, Offset: 8, Position: "u/7/8"},
	})
	again.Consumer, again.Reason, again.Attempts, again.Errors = "repair", dlq.Permanent, 1, []string{"worse"}
	again.FirstFailedAt, again.LastFailedAt = again.FirstFailedAt.AddDate(1, 0, 0), again.LastFailedAt.AddDate(1, 0, 0)

	headers := again.WriteHeaders(handler.Header{Name: dlq.HeaderOriginalKey, Value: []byte("key")})

	require.Equal(t, []string{
		"semel-original-id", "evt_1", "semel-original-topic", "orders", "semel-original-partition", "0", "semel-original-offset", "0",
		"semel-first-failure", "2026-01-02T02:04:05.000006Z",
		"semel-consumer", "repair", "semel-reason", "permanent", "semel-attempts", "1",
		"semel-last-failure", "2027-01-02T02:04:06.000006Z", "semel-error", "worse",
	}, texts(headers))
}

// Long values are truncated so that the record fits wherever the message did.
func TestLetter_WriteHeadersFits(t *testing.T) {
	t.Parallel()

	long := strings.Repeat("ü", 50_000)
	size := func(headers handler.Headers) (n int) {
		for _, h := range headers {
			n += len(h.Name) + len(h.Value) + 6
		}
		return n
	}
	big := func(n int) []byte { return make([]byte, n) }
	tests := []struct {
		name        string
		msg         handler.Message
		least, most int // bytes of the error
	}{
		{name: "Small", msg: handler.Message{}, least: 32_000, most: 32 << 10},
		{name: "AllLong", msg: handler.Message{ID: long, Origin: handler.Origin{Topic: long, Exchange: long, RoutingKey: long}}, least: 20_000, most: 24 << 10},
		{name: "LargePayload", msg: handler.Message{Payload: big(985_000)}, least: 4_000, most: 1_000_000 - 8<<10 - 985_000},
		{name: "LargeHeaders", msg: handler.Message{Headers: handler.Headers{{Name: "x", Value: big(120_000)}}}, least: 1_000, most: 120<<10 - 120_000},
		{name: "NoRoom", msg: handler.Message{Payload: big(2_000_000)}, least: 250, most: 256},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			l := failedLetter(&tt.msg)
			l.Errors = []string{long}
			headers := l.WriteHeaders()

			errorText, _ := headers.First(dlq.HeaderError)
			require.GreaterOrEqual(t, len(errorText), tt.least)
			require.LessOrEqual(t, len(errorText), tt.most)
			require.True(t, utf8.Valid(errorText))
			require.True(t, strings.HasSuffix(string(errorText), "... (100000 bytes)"), "the suffix shows the original length")
			require.LessOrEqual(t, size(headers)-size(tt.msg.Headers), 32<<10)
		})
	}
}

func FuzzLetter_WriteHeaders(f *testing.F) {
	f.Add("evt_1", "x", []byte("y"), "no stock", 3, int64(1_700_000_000))
	f.Add("", "x", []byte("no id"), "", 0, int64(0))
	f.Add("\xff", "semel-original-id", []byte(nil), "\xff\x00", -1, int64(1)<<60)
	f.Fuzz(func(t *testing.T, id, name string, value []byte, errorText string, attempts int, at int64) {
		l := failedLetter(&handler.Message{ID: id, Headers: handler.Headers{{Name: name, Value: value}}})
		l.Errors, l.Attempts, l.FirstFailedAt = []string{errorText, "", errorText}, attempts, time.Unix(at, 0)

		once := l.WriteHeaders()
		l.Message = &handler.Message{ID: "another", Headers: once}

		require.ElementsMatch(t, texts(once), texts(l.WriteHeaders()), "a second call changes nothing")
	})
}

// A program publishes a stored message or a dead letter again. A broker drops the tag, so the
// receiver took the added headers for the producer's, and passed them to its Config.ID.
func TestAddedHeaders_AreNotPublished(t *testing.T) {
	t.Parallel()

	const parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"
	own := handler.Headers{{Name: "tenant", Value: []byte("north"), Tag: 'S'}}
	msg := msgrow.WithKey(&handler.Message{Key: []byte("in_1"), Headers: own}, []byte("ann"))
	msg = msgrow.WithTrace(msg, handler.Headers{{Name: "traceparent", Value: []byte(parent)}})

	for name, write := range map[string]func(*handler.Message) handler.Headers{
		"Message": (*handler.Message).WriteHeaders,
		"Letter":  func(msg *handler.Message) handler.Headers { return (&dlq.Letter{Message: msg}).WriteHeaders() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, write(&handler.Message{Key: []byte("ann"), Headers: own}), write(msg))
		})
	}
}
