package transporttest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// errTestOver is used to return the remaining deliveries when a subtest ends.
var errTestOver = errors.New("the test is over")

// member is a running source of the consumer group, with the [Sink] that receives its deliveries. The checks
// of the suite start one with [bundle.join], and drive it with the methods below.
type member struct {
	Member
	sink     *Sink
	features Features
	copies   *copyFilter
	cancel   context.CancelFunc

	// ended is closed when Run has returned. After that, err holds its result.
	ended chan struct{}

	err error
}

// join starts a new member of the group. It delivers to a new sink with this configuration.
func (b *bundle) join(t *testing.T, config SinkConfig) *member {
	t.Helper()
	return b.run(t, b.NewMember(t), config)
}

// run starts m and stops it during test cleanup.
func (b *bundle) run(t *testing.T, m Member, config SinkConfig) *member {
	t.Helper()
	config.Deadline = b.features.Deadline
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context())) // the test decides when it ends
	running := &member{Member: m, sink: NewSink(config), features: b.features, copies: &b.copies, cancel: cancel, ended: make(chan struct{})}
	var sink handler.Sink = running.sink
	if b.features.Duplicates {
		sink = filteredSink{filter: &b.copies, sink: running.sink}
	}
	go func() {
		defer close(running.ended)
		running.err = m.Source.Run(ctx, sink)
		running.sink.RunReturned()
	}()

	// Run returns only when no delivery is in flight, so the cleanup returns them all and accepts no more.
	t.Cleanup(func() {
		running.sink.Refuse(errTestOver)
		cancel()
		running.sink.ReturnAll(errTestOver)
		if !running.hasEnded(running.features.Deadline) {
			t.Errorf("Run did not return within %s after the end of its context", running.features.Deadline)
		}
		running.sink.RequireNoFault(t)
	})
	return running
}

// next takes the next delivery.
func (m *member) next(t *testing.T) *handler.Delivery {
	t.Helper()
	return m.sink.next(t, m.ended)
}

// hold takes n deliveries of different keys, and leaves them in flight. With [Features.LimitedInFlight]
// it takes only those that arrive, but at least one.
func (m *member) hold(t *testing.T, n int) []*handler.Delivery {
	t.Helper()
	return m.take(t, n, m.features.LimitedInFlight)
}

// holdOfKey is like hold, for messages of one key. [Features.LimitedPerKey] can then limit them too.
func (m *member) holdOfKey(t *testing.T, n int) []*handler.Delivery {
	t.Helper()
	return m.take(t, n, m.features.limitsKey())
}

// take returns n deliveries. If limited is set, it stops early when no further one arrives soon.
func (m *member) take(t *testing.T, n int, limited bool) []*handler.Delivery {
	t.Helper()
	out := []*handler.Delivery{m.next(t)}
	for len(out) < n && (!limited || soon(m.sink.hasWaiting)) {
		out = append(out, m.next(t))
	}
	return out
}

// awaitBlocked waits until Deliver blocks on the full sink. With [Features.LimitedInFlight] that may never
// happen, so it then waits only briefly.
func (m *member) awaitBlocked(t *testing.T) {
	t.Helper()
	if m.features.LimitedInFlight {
		soon(m.sink.isBlocked)
		return
	}
	m.sink.AwaitBlocked(t)
}

// soon reports whether an optional event happens within the time [quiet]. It counts its sleeps and reads no
// clock, so that a stall of the whole process does not use up the wait.
func soon(happened func() bool) bool {
	for range quiet / tick {
		if happened() {
			return true
		}
		time.Sleep(tick)
	}
	return false
}

// collect takes n deliveries and settles them.
func (m *member) collect(t *testing.T, n int) []*handler.Message {
	t.Helper()
	msgs := make([]*handler.Message, 0, n)
	for range n {
		d := m.next(t)
		msgs = append(msgs, d.Message)
		d.Settled()
	}
	return msgs
}

// stop cancels the member's context and requires that Run returns nil.
func (m *member) stop(t *testing.T) {
	t.Helper()
	m.cancel()
	require.True(t, m.hasEnded(m.features.Deadline), "Run did not return within %s after the end of its context", m.features.Deadline)
	require.NoError(t, m.err, "Run returned an error after a clean shutdown")
}

// abort kills the member.
func (m *member) abort(t *testing.T) {
	t.Helper()
	require.NotNil(t, m.Abort, "Features.Abort is declared and the member has no Abort")
	m.Abort()
	m.sink.Refuse(errTestOver) // a crashed process accepts no deliveries
	m.copies.abandon(m.sink)
}

// hasEnded reports whether Run returns within timeout.
func (m *member) hasEnded(timeout time.Duration) bool {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-m.ended:
		return true
	case <-timer.C:
		return false
	}
}
