package relay

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/perpool"
)

// LISTEN needs a connection of its own. A process may run many relays on one pool, for example one
// for each schema, so those relays share one such connection. It listens to the channel of each
// schema, and wakes the matching readers.

// errNoNotifications makes the relays of a listenConn stop listening.
var errNoNotifications = errors.New("notifications are not delivered, for example behind a pooler in transaction mode")

// listenConns holds the LISTEN connections of one pool. It is safe for concurrent use.
//
// A pool normally has one. After a failover, the connection to the former primary may stay open and
// receive nothing. So a relay that restarts on the new primary gets a new connection, and the old
// one is closed when its last relay has left it.
type listenConns struct {
	mu   sync.Mutex // mu guards open. It is taken before a listenConn's mu.
	open []*listenConn
}

var sharedListenConns perpool.Shared[listenConns]

func listenConnsOf(pool *pgxpool.Pool) *listenConns {
	return sharedListenConns.Of(pool, func() *listenConns { return &listenConns{} })
}

// subscriber is a running relay that receives notifications from a listenConn.
type subscriber struct {
	channel string     // channel is the notification channel of the relay's schema.
	written signal     // written wakes the relay's reader.
	hinted  signal     // hinted wakes it less urgently, when another process reports a write with a [Hint].
	broken  chan error // broken has capacity 1, for the first failure of the connection.
}

// join adds a subscriber to the listenConn of the run's server, and starts that listenConn if necessary.
func (ls *listenConns) join(ctx context.Context, run *env, sub *subscriber) *listenConn {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	if i := slices.IndexFunc(ls.open, func(l *listenConn) bool { return l.db.server.Is(*run.db.server) }); i >= 0 {
		ls.open[i].add(sub)
		return ls.open[i]
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx)) // The listenConn may outlast its first relay.
	l := &listenConn{
		db: run.db, timeout: run.cfg.StatementTimeout, stop: stop, stopped: make(chan struct{}), unsupported: make(chan struct{}),
		subscribers: make(map[string][]*subscriber),
	}

	// A relay's pool may be limited to its schema's share of the connections. The listenConn serves all
	// schemas, so it uses the pool without that limit.
	l.db.pool = run.db.pool.Whole()
	l.add(sub)
	ls.open = append(ls.open, l)
	go l.run(ctx)
	return l
}

// leave removes a subscriber. The last one waits until the listenConn has closed its connection.
func (ls *listenConns) leave(l *listenConn, sub *subscriber) {
	ls.mu.Lock()
	isLast := l.remove(sub)
	if isLast {
		ls.open = slices.DeleteFunc(ls.open, func(other *listenConn) bool { return other == l })
		l.stop()
	}
	ls.mu.Unlock()
	if isLast {
		<-l.stopped
	}
}

// listenConn is the one connection on which all relays of a pool listen to one server.
type listenConn struct {
	db          database
	timeout     time.Duration // timeout limits a statement.
	stop        context.CancelFunc
	stopped     chan struct{} // stopped is closed when run has returned.
	unsupported chan struct{} // unsupported is closed if the server's notifications do not arrive.

	mu sync.Mutex // mu guards the fields below.

	// subscribers has the relays by their channel. One schema may have several relays.
	subscribers map[string][]*subscriber

	// interrupt ends the current wait for notifications, because the channels have changed.
	interrupt context.CancelFunc
}

// add adds a subscriber. It interrupts the wait for notifications, so that the connection listens to the
// new channel.
func (l *listenConn) add(sub *subscriber) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.subscribers[sub.channel] = append(l.subscribers[sub.channel], sub)
	if l.interrupt != nil {
		l.interrupt()
	}
}

// remove reports whether no subscriber is left. It does not interrupt the wait: the listenConn drops
// the channel at its next notification, or when another relay joins.
func (l *listenConn) remove(sub *subscriber) (isLast bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.subscribers[sub.channel] = slices.DeleteFunc(l.subscribers[sub.channel], func(other *subscriber) bool { return other == sub })
	if len(l.subscribers[sub.channel]) == 0 {
		delete(l.subscribers, sub.channel)
	}
	return len(l.subscribers) == 0
}

// run listens, and reconnects, until ctx ends or a test shows that notifications do not arrive.
func (l *listenConn) run(ctx context.Context) {
	defer close(l.stopped)
	backoff := jitter.New(100*time.Millisecond, 30*time.Second)
	for ctx.Err() == nil {
		err := l.listenOnce(ctx, backoff.Reset)
		switch {
		case ctx.Err() != nil:
			return
		case errors.Is(err, errNoNotifications):
			close(l.unsupported)
			return
		}
		l.report(fmt.Errorf("listen for new events: %w", err))
		pace.Sleep(backoff.NextBackOff(), ctx.Done())
	}
}

// report passes a failure of the connection to the subscribers, which log it. It never blocks.
func (l *listenConn) report(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, subs := range l.subscribers {
		for _, sub := range subs {
			select {
			case sub.broken <- err:
			default:
			}
		}
	}
}

// listenOnce listens on one connection until that fails, or ctx ends. It calls onListening once the test
// notification has arrived.
func (l *listenConn) listenOnce(ctx context.Context, onListening func()) error {
	pooled, err := l.db.pool.Acquire(ctx)
	if err != nil {
		return err
	}
	conn := pooled.Hijack() // A listening connection must not return to the pool.
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
		defer cancel()
		_ = conn.Close(ctx)
	}()
	if err := l.checkNotifications(ctx, conn); err != nil {
		return err
	}
	onListening()

	// listening has the session's channels. The test channel has no subscriber, so the first update drops it.
	listening := map[string]bool{testChannel: true}
	for ctx.Err() == nil {
		if err := l.listenUntilChange(ctx, conn, listening); err != nil {
			return err
		}
	}
	return ctx.Err()
}

// testChannel is the channel of all test notifications. It wakes no relay.
const testChannel = "semel_outbox_test"

// checkNotifications sends a test notification, and waits for it on conn. Behind a pooler in
// transaction mode, it never arrives. It would not arrive on a former primary either, so both the
// sending and the listening connection first check their server.
func (l *listenConn) checkNotifications(ctx context.Context, conn *pgx.Conn) error {
	sending, stopSending := context.WithTimeout(ctx, l.timeout) // A new connection may first wait for a silent host.
	defer stopSending()
	b := &pgx.Batch{}
	b.Queue("LISTEN " + testChannel)
	if _, err := l.db.readOn(sending, conn, b); err != nil {
		return err
	}
	word := rand.Text()
	b = &pgx.Batch{}
	b.Queue(notifySQL, testChannel, word)
	if _, err := l.db.read(sending, b); err != nil {
		return fmt.Errorf("test notification delivery: %w", err)
	}
	waiting, cancel := context.WithTimeout(ctx, notifyTimeout)
	defer cancel()
	for {
		got, err := conn.WaitForNotification(waiting)
		switch {
		case err == nil && got == nil: // The user's pool has an OnNotification hook, which takes all notifications.
			return errNoNotifications
		case err == nil && got.Payload == word:
			return nil
		case err == nil: // This is the test notification of another connection.
		case ctx.Err() == nil && waiting.Err() != nil: // The notification has not arrived in time.
			return errNoNotifications
		default:
			return fmt.Errorf("test notification delivery: %w", err)
		}
	}
}

// listenUntilChange makes conn listen to the channels of the subscribers, and passes its
// notifications on. It returns nil when those channels have changed.
func (l *listenConn) listenUntilChange(ctx context.Context, conn *pgx.Conn, listening map[string]bool) error {
	waiting, interrupt := context.WithCancel(ctx)
	defer interrupt()
	statements, added := l.changes(listening, interrupt)
	if statements != "" {
		sending, cancel := context.WithTimeout(ctx, l.timeout)
		defer cancel()
		if _, err := conn.PgConn().Exec(sending, statements).ReadAll(); err != nil {
			return err
		}
	}
	for _, channel := range added { // Its notifications were lost until now.
		l.wake(channel, "")
	}
	for {
		got, err := conn.WaitForNotification(waiting) // An interruption leaves the connection open.
		switch {
		case err == nil && l.wake(got.Channel, got.Payload): // checkNotifications has ruled out a nil got.
		case err == nil || waiting.Err() != nil && !conn.IsClosed():
			return nil // a channel has lost its last subscriber, or one has joined: update the channels
		default:
			return err
		}
	}
}

// changes updates listening to the channels of the subscribers, and returns the statements
// that do the same in the session. It also stores interrupt, which is called when the next subscriber joins.
func (l *listenConn) changes(listening map[string]bool, interrupt context.CancelFunc) (statements string, added []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.interrupt = interrupt
	var sql strings.Builder
	for channel := range listening {
		if l.subscribers[channel] == nil {
			delete(listening, channel)
			sql.WriteString("UNLISTEN " + pgx.Identifier{channel}.Sanitize() + ";")
		}
	}
	for channel := range l.subscribers {
		if !listening[channel] {
			listening[channel], added = true, append(added, channel)
			sql.WriteString("LISTEN " + pgx.Identifier{channel}.Sanitize() + ";")
		}
	}
	return sql.String(), added
}

// wake wakes the readers of a channel, and reports whether it has any.
func (l *listenConn) wake(channel, payload string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, sub := range l.subscribers[channel] {
		if payload == hintPayload {
			sub.hinted.send()
		} else {
			sub.written.send()
		}
	}
	return l.subscribers[channel] != nil
}
