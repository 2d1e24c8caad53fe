package kafka

import (
	"encoding/base64"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// topicID distinguishes a topic from a later one with the same name.
type topicID [16]byte

// String formats the id as Kafka's tools do. It returns "" for the zero id.
func (id topicID) String() string {
	if id == (topicID{}) {
		return ""
	}
	return base64.RawURLEncoding.EncodeToString(id[:])
}

// message converts any record to a message, including tombstones, records
// without a key and headers without a value.
func message(r *kgo.Record, id topicID, redelivered bool) *handler.Message {
	m := new(handler.Message)
	fill(m, r, id, redelivered)
	return m
}

// fill replaces m with the message of a record. It reuses the memory of m's headers.
func fill(m *handler.Message, r *kgo.Record, id topicID, redelivered bool) {
	headers := m.Headers[:0]
	*m = handler.Message{
		Key:     r.Key,
		Payload: r.Value, // nil is a tombstone
		Origin: handler.Origin{
			Transport:   "kafka",
			Topic:       r.Topic,
			Partition:   r.Partition,
			Offset:      r.Offset,
			Position:    position(id, r.Partition, r.Offset),
			Redelivered: redelivered,
		},
	}
	if len(r.Headers) > 0 {
		m.Headers = slices.Grow(headers, len(r.Headers))[:len(r.Headers):len(r.Headers)]
		for i, h := range r.Headers {
			m.Headers[i] = handler.Header{Name: h.Key, Value: h.Value}
		}
	}
	if hasPlausibleTime(r) {
		m.Origin.Time = r.Timestamp
	}
	m.ReadHeaders()
}

// position returns a record's Origin.Position, which names its topic id, partition and offset. It formats the
// topic id as Kafka's tools do. If the broker sends no topic ids, id is zero and the record has no position,
// because a recreated topic would use the same offsets again.
func position(id topicID, partition int32, offset int64) string {
	if id == (topicID{}) {
		return ""
	}
	b := base64.RawURLEncoding.AppendEncode(make([]byte, 0, 48), id[:])
	b = strconv.AppendInt(append(b, '/'), int64(partition), 10)
	b = strconv.AppendInt(append(b, '/'), offset, 10)
	return string(b)
}

// hasPlausibleTime reports whether the producer has set a timestamp in milliseconds. Microseconds and
// nanoseconds overflow in the client and give an arbitrary date. A fraction of a millisecond reveals the overflow.
func hasPlausibleTime(r *kgo.Record) bool {
	return producers.PlausibleTime(r.Timestamp) && r.Timestamp.Nanosecond()%1e6 == 0
}
