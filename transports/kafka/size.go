package kafka

import "github.com/twmb/franz-go/pkg/kgo"

// usualTopicLimit is the client's default size of a batch, which fits a topic with Kafka's
// defaults. A client with a higher limit may still write to such topics.
const usualTopicLimit = 1_000_012

// sizeLimits are the sizes in bytes above which a client refuses a single record.
type sizeLimits struct {
	batch   func(topic string) int32 // kgo.ProducerBatchMaxBytesFn
	buffer  int64                    // kgo.MaxBufferedBytes, which is zero without a limit
	request int32                    // kgo.BrokerMaxWriteBytes
}

func sizeLimitsOf(client *kgo.Client) sizeLimits {
	batch, _ := client.OptValue(kgo.ProducerBatchMaxBytesFn).(func(string) int32)
	buffer, _ := client.OptValue(kgo.MaxBufferedBytes).(int64)
	request, _ := client.OptValue(kgo.BrokerMaxWriteBytes).(int32)
	return sizeLimits{batch: batch, buffer: buffer, request: request}
}

// admit reports whether the client and a usual topic certainly accept the size of r. If not, the publisher
// still sends r, but waits for the answer before it sends later messages: see [publishing.round].
func (l sizeLimits) admit(r *kgo.Record) bool {
	size := sizeOf(r)
	fitsBuffer := l.buffer == 0 || int64(size) <= l.buffer
	return fitsBuffer && size <= int(min(l.batch(r.Topic), l.request-requestOverhead, usualTopicLimit))
}

// Upper bounds of the encoding overhead in bytes: for a batch with one record, for each header, and for a
// request. The overhead of a request includes the names of the client and the topic.
const (
	overhead        = 128
	headerOverhead  = 10
	requestOverhead = 1024
)

// sizeOf returns the maximum size in bytes of a batch that contains only r.
func sizeOf(r *kgo.Record) int {
	size := overhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		size += headerOverhead + len(h.Key) + len(h.Value)
	}
	return size
}
