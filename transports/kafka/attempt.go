package kafka

import (
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// minDeliveryTimeout is the lowest value that the client accepts.
const minDeliveryTimeout = time.Second

// WithinAttempt returns options for the client of [NewPublisher], whose attempts have the
// given timeout, such as a relay's AttemptTimeout (5 s). [OpenPublisher] sets them by
// itself. With these options:
//
//   - The client's retries end within the attempt. Otherwise it could write a
//     record later, in addition to the next attempt's record.
//   - The client finds a recovered broker within one attempt. With its
//     defaults it looks for the broker less often, so one more attempt fails
//     and leaves a duplicate of the record in the topic.
//   - The client does not linger, because the caller sends a whole batch and
//     waits.
func WithinAttempt(attempt time.Duration) []kgo.Opt {
	return []kgo.Opt{
		kgo.RecordDeliveryTimeout(max(attempt*4/5, minDeliveryTimeout)),
		kgo.RetryBackoffFn(func(int) time.Duration { return attempt / 10 }),
		kgo.MetadataMinAge(min(attempt/4, time.Second)),
		kgo.ProducerLinger(0),
	}
}
