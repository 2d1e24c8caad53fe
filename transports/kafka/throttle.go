package kafka

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// longThrottle is the shortest throttle that can make a check time out. A check sends several requests in a
// row, and each may wait for one throttle.
const longThrottle = time.Second

// throttle tracks the delays that brokers impose on a client that exceeds a quota. The client holds its next
// fetch back for that time, and all its other requests to that broker wait behind the fetch. So a check can
// time out although records flow. It is safe for concurrent use.
type throttle struct {
	mu    sync.Mutex // guards until
	until time.Time
}

// OnBrokerThrottle implements [kgo.HookBrokerThrottle].
func (t *throttle) OnBrokerThrottle(_ kgo.BrokerMetadata, interval time.Duration, _ bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if until := time.Now().Add(interval); interval >= longThrottle && until.After(t.until) {
		t.until = until
	}
}

// explains reports whether err is the timeout of a check that a throttle has delayed since it began.
func (t *throttle) explains(err error, began time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return errors.Is(err, context.DeadlineExceeded) && t.until.After(began)
}
