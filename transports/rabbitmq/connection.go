package rabbitmq

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"sync/atomic"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

// link holds the connection settings of a source or a publisher.
type link struct {
	// nodes is empty if the URL is invalid. badURL then says why.
	nodes  []node
	badURL error

	config amqp.Config
	dial   DialFunc

	// name appears in the broker's list of connections.
	name string

	connectTimeout time.Duration
	requestTimeout time.Duration
	log            *slog.Logger
}

// connection is one AMQP connection and its socket. It is not reused after lost
// is closed.
//
// The client library has no timeouts on an open connection. Every request
// therefore uses [connection.do], and every write has a deadline.
type connection struct {
	amqp    *amqp.Connection
	socket  *joiner
	node    node
	timeout time.Duration

	// lost is closed when the connection ends. After that, err holds the cause.
	lost chan struct{}
	err  error

	// blocked is the broker's reason for blocking publishers, or nil while it does
	// not.
	blocked atomic.Pointer[string]

	// unblocks signals each change of blocked, in either direction. One pending signal is enough.
	unblocks chan struct{}
}

// connect makes a connection to n, or fails within the connect timeout or when outer ends.
func (l link) connect(outer context.Context, n node) (*connection, error) {
	ctx, cancel := context.WithTimeout(outer, l.connectTimeout)
	defer cancel()
	c := &connection{node: n, timeout: l.requestTimeout, lost: make(chan struct{}), unblocks: make(chan struct{}, 1)}

	config := l.config
	config.Properties = maps.Clone(config.Properties) // the library modifies it
	if config.Properties == nil {
		config.Properties = amqp.NewConnectionProperties()
	}
	if _, named := config.Properties["connection_name"]; !named {
		config.Properties.SetClientConnectionName(l.name)
	}
	if config.TLSClientConfig != nil {
		config.TLSClientConfig = config.TLSClientConfig.Clone() // the library sets the node's name in it
	}

	// After the handshake, release keeps the end of ctx from closing the socket. It returns false if it comes
	// too late.
	release := func() bool { return true }
	config.Dial = func(network, addr string) (net.Conn, error) {
		dial := l.dial
		if dial == nil {
			dial = new(net.Dialer).DialContext
		}
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		c.socket = &joiner{Conn: &socket{Conn: conn, timeout: l.requestTimeout}}
		// The handshake takes no context. Closing the socket interrupts it.
		release = context.AfterFunc(ctx, c.kill)
		return c.socket, nil
	}

	var err error
	began := time.Now()
	c.amqp, err = amqp.DialConfig(n.url, config)
	if !release() && err == nil {
		err = ctx.Err() // the socket was closed a moment after the handshake
	}
	if err != nil {
		c.kill() // the library leaves the socket open after some failures
		switch {
		case outer.Err() != nil:
			err = outer.Err()
		case ctx.Err() != nil:
			err = fmt.Errorf("no response within %s: %w", l.connectTimeout, ctx.Err())
		case handshakeCut(err, time.Since(began)):
			err = errHandshakeCut
		}
		return nil, fmt.Errorf("connect to RabbitMQ at %s: %w", n.name, err)
	}
	acceptLargeFrames(c.amqp)
	c.watch()
	return c, nil
}

// watch starts the goroutines that keep c.blocked and c.lost up to date. They read the library's
// notifications at once, because an unread one blocks the library's reader and is eventually dropped.
func (c *connection) watch() {
	// The library sends at most one close. The buffer of blocks has room for two, because the broker may
	// block and unblock publishers before the goroutine is scheduled.
	closes := c.amqp.NotifyClose(make(chan *amqp.Error, 1))
	blocks := c.amqp.NotifyBlocked(make(chan amqp.Blocking, 2))
	go func() {
		for b := range blocks {
			if b.Active {
				c.blocked.Store(&b.Reason)
			} else {
				c.blocked.Store(nil)
			}
			select {
			case c.unblocks <- struct{}{}:
			default:
			}
		}
	}()
	go func() {
		c.err = amqp.ErrClosed
		for err := range closes {
			c.err = err
		}
		close(c.lost)
	}()
}

// do runs one request. On a timeout it closes the connection, which is the only
// way to cancel a request.
func (c *connection) do(op string, request func() error) error {
	var late atomic.Bool
	timer := time.AfterFunc(c.timeout, func() {
		late.Store(true)
		c.kill()
	})
	defer timer.Stop()
	// The broker cannot answer a request that the socket has only collected. After a failed flush, the
	// request's write fails with the same error, and the library then ends the connection.
	_ = c.socket.flush()
	err := request()
	switch {
	case err == nil:
		return nil
	case late.Load():
		return fmt.Errorf("%s: no response within %s, connection closed: %w", op, c.timeout, err)
	default:
		return fmt.Errorf("%s: %w", op, err)
	}
}

// isAtLeast reports whether the broker is RabbitMQ of the given version or a later one.
func (c *connection) isAtLeast(major, minor int) bool {
	var hasMajor, hasMinor int
	version, _ := c.amqp.Properties["version"].(string)
	_, _ = fmt.Sscanf(version, "%d.%d", &hasMajor, &hasMinor)
	return c.amqp.Properties["product"] == "RabbitMQ" && (hasMajor > major || hasMajor == major && hasMinor >= minor)
}

// alive reports whether the connection is open.
func (c *connection) alive() bool {
	select {
	case <-c.lost:
		return false
	default:
		return true
	}
}

// close closes the connection gracefully and waits until it has ended.
func (c *connection) close() {
	// Heartbeats extend the library's own deadline, so [connection.do] must enforce the timeout.
	_ = c.do("close the connection", func() error { return c.amqp.CloseDeadline(time.Now().Add(c.timeout)) })
	c.kill()
	<-c.lost
}

// kill closes the socket, which fails all pending operations.
func (c *connection) kill() {
	if c.socket != nil {
		_ = c.socket.Close()
	}
}

// channel is one AMQP channel. It is not reused after lost is closed.
type channel struct {
	*amqp.Channel
	conn *connection

	// lost is closed when the channel ends. After that, err holds the cause.
	lost chan struct{}
	err  error

	// cancelled is closed when the broker has cancelled our consumer.
	cancelled chan struct{}
}

func (c *connection) channel() (*channel, error) {
	ch := &channel{conn: c, lost: make(chan struct{}), cancelled: make(chan struct{})}
	err := c.do("open a channel", func() (err error) {
		ch.Channel, err = c.amqp.Channel()
		return err
	})
	if err != nil {
		return nil, err
	}
	// The library sends at most one close, and each channel has one consumer.
	closes := ch.NotifyClose(make(chan *amqp.Error, 1))
	cancels := ch.NotifyCancel(make(chan string, 1))
	go func() {
		ch.err = amqp.ErrClosed
		for err := range closes {
			ch.err = err
		}
		close(ch.lost)
	}()
	go func() {
		first := true
		for range cancels {
			if first {
				close(ch.cancelled)
			}
			first = false
		}
	}()
	return ch, nil
}

// do runs one request on the channel. If the channel has closed, the error
// includes the cause.
func (ch *channel) do(op string, request func() error) error {
	err := ch.conn.do(op, request)
	if errors.Is(err, amqp.ErrClosed) && ch.IsClosed() {
		<-ch.lost
		return fmt.Errorf("%s: %w", op, ch.err)
	}
	return err
}

// socket sets a deadline on every write. The library uses one lock for writing
// and for shutdown. Without a deadline, a peer that stops reading would block
// shutdown, even after a missed heartbeat.
type socket struct {
	net.Conn
	timeout time.Duration
}

// Write implements [net.Conn].
func (s *socket) Write(b []byte) (int, error) {
	if err := s.SetWriteDeadline(time.Now().Add(s.timeout)); err != nil {
		return 0, err
	}
	return s.Conn.Write(b)
}
