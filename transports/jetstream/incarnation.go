package jetstream

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
)

// trustFor is how long one lookup of the consumer serves all answers. So answers cause at most ten lookups a second.
const trustFor = 100 * time.Millisecond

// incarnation is a consumer from its creation until its deletion. It is safe for concurrent use.
//
// A recreated stream uses the same sequence numbers again, and the server checks nothing else in an answer.
// So an answer for a message of a deleted consumer could acknowledge another message.
type incarnation struct {
	created   time.Time
	term      atomic.Int64 // a time.Duration, which an operator can change
	isDeleted atomic.Bool

	// turn has a value while a goroutine verifies the incarnation. It guards seenAt and seenOn, which describe the
	// start of the last lookup that has found it.
	turn   chan struct{}
	seenAt time.Time
	seenOn link
}

// link is a client between two reconnects.
type link struct {
	conn       *nats.Conn
	reconnects uint64
}

func linkOf(conn *nats.Conn) link { return link{conn: conn, reconnects: conn.Stats().Reconnects} }

func newIncarnation(created time.Time) *incarnation {
	return &incarnation{created: created, turn: make(chan struct{}, 1)}
}

// note takes the result of a lookup, and sets isDeleted if that shows no consumer or another one.
func (i *incarnation) note(info *natsjs.ConsumerInfo, err error) {
	if isMissing(err) || errors.Is(err, natsjs.ErrNotPullConsumer) || err == nil && !info.Created.Equal(i.created) {
		i.isDeleted.Store(true)
	}
}

// verify brings isDeleted up to date. It looks the consumer up, unless conn has just found it and has not
// reconnected since.
func (i *incarnation) verify(ctx context.Context, c consumer, conn *nats.Conn) error {
	oldest := time.Now().Add(-trustFor)
	select {
	case i.turn <- struct{}{}:
		defer func() { <-i.turn }()
	case <-ctx.Done():
		return fmt.Errorf("look up the consumer: %w", c.connection.explain(ctx.Err()))
	}
	for !i.isDeleted.Load() && (i.seenAt.Before(oldest) || i.seenOn != linkOf(conn)) {
		at, on := time.Now(), linkOf(conn)
		info, err := c.lookUp(ctx, conn)
		i.note(info, err)
		if err != nil && !i.isDeleted.Load() {
			return err
		}
		i.seenAt, i.seenOn = at, on
	}
	return nil
}
