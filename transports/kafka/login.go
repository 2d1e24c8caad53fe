package kafka

import (
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// loginPatience is how long the brokers may refuse a login that they have accepted before. Amazon MSK,
	// for example, refuses correct passwords while too many clients reconnect. After this time Run ends,
	// so that a restarted process can read a rotated password.
	loginPatience = 2 * time.Minute

	// refusalGap is the longest time between two refusals of one series. The client retries much sooner.
	// But it may also go on with another open connection, and then no accepted login ends the series.
	refusalGap = time.Minute
)

var _ kgo.HookBrokerConnect = (*logins)(nil)

// logins tells a short refusal of logins from a wrong password, for one Run. It is safe for concurrent use.
type logins struct {
	// patience is loginPatience, except in tests.
	patience time.Duration

	// mu guards the fields below.
	mu sync.Mutex

	// hasSucceeded is set once a broker has accepted a login.
	hasSucceeded bool

	// firstRefusal and lastRefusal span the current series of refusals. An accepted login ends it.
	firstRefusal, lastRefusal time.Time
}

// OnBrokerConnect implements [kgo.HookBrokerConnect]. Only a new connection proves the password, because
// the brokers keep serving the open ones after a rotation.
func (l *logins) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, _ net.Conn, err error) {
	if err != nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.hasSucceeded, l.firstRefusal, l.lastRefusal = true, time.Time{}, time.Time{}
}

// refused notes a refused login, and reports whether it must end Run.
func (l *logins) refused() (isFatal bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	if now.Sub(l.lastRefusal) > refusalGap {
		l.firstRefusal = now
	}
	l.lastRefusal = now
	return !l.hasSucceeded || now.Sub(l.firstRefusal) >= l.patience
}
