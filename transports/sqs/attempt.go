package sqs

import (
	"crypto/rand"
	"sync"
	"time"
)

// attemptLifetime is how long SQS remembers the id of a receive.
const attemptLifetime = 5 * time.Minute

// attempt is one receive, which may take several requests. On a FIFO queue, they all carry id as their
// ReceiveRequestAttemptId.
type attempt struct {
	id    string
	began time.Time
}

// unansweredReceives holds the failed receives of a run. SQS may have handed out messages whose answer was
// lost. Those messages stay hidden, and block their FIFO groups for a whole visibility timeout. If the source
// repeats the receive under the same id, SQS returns the same messages.
//
// Each receive repeats a failed one if there is any, so the list never grows beyond the number of
// concurrent receives. The type is safe for concurrent use.
type unansweredReceives struct {
	mu       sync.Mutex // guards attempts
	attempts []attempt
}

func (u *unansweredReceives) add(a attempt) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.attempts = append(u.attempts, a)
}

// next returns a receive whose messages may still be hidden, or else a new one.
func (u *unansweredReceives) next(visibility time.Duration) attempt {
	u.mu.Lock()
	defer u.mu.Unlock()
	for len(u.attempts) > 0 {
		oldest := u.attempts[0]
		u.attempts = u.attempts[1:]
		if time.Since(oldest.began) < min(visibility, attemptLifetime) {
			return oldest
		}
	}
	return attempt{id: rand.Text(), began: time.Now()}
}
