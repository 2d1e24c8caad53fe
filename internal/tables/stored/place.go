package stored

import (
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/provider/request"
)

// Place describes a message in the backlog of a breaker.
type Place struct {
	Backlog string

	// Breaker has held the message, and lets no request through for RetryIn. It is nil if the
	// message is in the backlog only to keep the order of its key.
	Breaker *breaker.Breaker
	RetryIn time.Duration

	// Full is set if the breaker's cap on concurrent requests has held the message.
	Full request.Cap

	// Quota is set if the message has found no turn under a [request.Rate].
	Quota *request.Quota

	// Tried reports that the breaker did not hold the attempt back. NeedsRepeat reports that a call must
	// be repeated before its idempotency key expires. With either, the message goes ahead of the others
	// that wait in the backlog, once its delay is over.
	Tried, NeedsRepeat bool

	// RefusedFor is the sum of the waits that a rate limit has asked of the message.
	RefusedFor time.Duration

	// Suspect reports that the message may have crashed a process. The message stays a suspect in the backlog,
	// because a breaker may have ended its latest run before the handler reached the code that crashes.
	Suspect bool
}
