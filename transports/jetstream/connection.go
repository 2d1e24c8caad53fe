package jetstream

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/semel-go/semel/internal/misread"
)

const (
	// pingInterval lets the client give up a silent connection after about 15 seconds. Its default needs minutes.
	pingInterval = 5 * time.Second

	// writeTimeout ends a write to a server that does not read. Such a write blocks every call of the client,
	// whatever its context says, and by default for a minute.
	writeTimeout = 5 * time.Second
)

var (
	errNotConnected = errors.New("not connected")
	errClosed       = errors.New("the connection was closed for good")
)

// dialer has the settings for the connections of one source or publisher.
type dialer struct {
	options nats.Options

	// hosts names the servers in errors. Unlike their URLs, it has no credentials.
	hosts string
}

func newDialer(urls string, options []nats.Option) (dialer, error) {
	o := nats.GetDefaultOptions()
	var hosts []string
	for server := range strings.SplitSeq(urls, ",") {
		server = strings.TrimSpace(server)
		host := hostOf(server)
		if host == "" {
			return dialer{}, errors.New("URL must have the form nats://host:port, with commas between several servers" + misread.Advice)
		}
		o.Servers, hosts = append(o.Servers, server), append(hosts, host)
	}
	o.MaxReconnect, o.PingInterval = -1, pingInterval
	o.FlusherTimeout, o.ReconnectOnFlusherError = writeTimeout, true
	o.AsyncErrorCB = func(*nats.Conn, *nats.Subscription, error) {} // the default prints; explain reports these errors
	for _, option := range options {
		if option == nil {
			continue
		}
		if err := option(&o); err != nil {
			return dialer{}, fmt.Errorf("apply an option of the NATS client: %w", err)
		}
	}
	o.ReconnectBufSize = -1 // a buffered request would be sent long after its caller has given up
	return dialer{options: o, hosts: strings.Join(hosts, ",")}, nil
}

// accounts returns a text for each server with its login, because the login selects the account, and each
// account has its own streams. It returns none if a function or a certificate decides the server or the login.
func (d dialer) accounts() (accounts []string) {
	o := d.options
	hasCertificate := o.TLSCertCB != nil || o.TLSConfig != nil && (len(o.TLSConfig.Certificates) > 0 || o.TLSConfig.GetClientCertificate != nil)
	asksForLogin := o.UserJWT != nil || o.UserInfo != nil || o.TokenHandler != nil
	if hasCertificate || asksForLogin || o.CustomDialer != nil || o.InProcessServer != nil {
		return nil
	}
	for _, server := range o.Servers {
		accounts = append(accounts, fmt.Sprintf("%q", []string{strings.TrimPrefix(server, "nats://"), o.User, o.Token, o.Nkey}))
	}
	return accounts
}

// hostOf returns "" if server is no URL, or if its host may be a part of a password.
// It drops the parser's error, which would show that password.
func hostOf(server string) string {
	if !strings.Contains(server, "://") {
		server = "nats://" + server
	}
	u, err := url.Parse(server)
	if err != nil || misread.BrokerURL(server) {
		return ""
	}
	return u.Host
}

// connection is a connection that outlasts any outage. The client reconnects by itself, but closes for good
// after its limit of tries, or after some errors of the server. open then replaces it.
// A connection is safe for concurrent use.
type connection struct {
	dialer dialer

	// turn has a value while a goroutine dials or closes. It guards isClosed and the changes of conn.
	// It is no mutex, because a goroutine must stop waiting for it when its context ends.
	turn     chan struct{}
	isClosed bool
	conn     atomic.Pointer[nats.Conn]
}

func newConnection(d dialer) *connection {
	return &connection{dialer: d, turn: make(chan struct{}, 1)}
}

// open is like [connection.current], but first dials if there is no client, or if it has given up.
func (c *connection) open(ctx context.Context) (*nats.Conn, error) {
	if conn, err := c.current(); err == nil {
		return conn, nil
	}
	select {
	case c.turn <- struct{}{}:
		defer func() { <-c.turn }()
	case <-ctx.Done():
		return nil, fmt.Errorf("connect to %s: %w", c.dialer.hosts, ctx.Err())
	}
	if c.isClosed {
		return nil, errClosed
	}
	if old := c.conn.Load(); old == nil || old.IsClosed() {
		conn, err := c.dialer.options.Connect()
		if err != nil {
			return nil, fmt.Errorf("connect to %s: %w", c.dialer.hosts, err)
		}
		c.conn.Store(conn)
	}
	return c.current()
}

// current returns the client if it is connected. Otherwise its error wraps errNotConnected.
func (c *connection) current() (*nats.Conn, error) {
	conn := c.conn.Load()
	if conn != nil && conn.IsConnected() {
		return conn, nil
	}
	err := fmt.Errorf("%w to %s", errNotConnected, c.dialer.hosts)
	if conn != nil && conn.LastError() != nil {
		err = fmt.Errorf("%w: %w", err, conn.LastError())
	}
	return nil, err
}

func (c *connection) close() {
	c.turn <- struct{}{}
	defer func() { <-c.turn }()
	c.isClosed = true
	if conn := c.conn.Load(); conn != nil {
		conn.Close()
	}
}

// explain adds the likely cause to the error of a request. It returns nil for nil.
//
// The server does not answer a forbidden request. It reports the violation to the connection, which keeps only its
// last error. So that error may also belong to an earlier request.
func (c *connection) explain(err error) error {
	if errors.Is(err, nats.ErrReconnectBufExceeded) { // the client is reconnecting, and has sent nothing
		return fmt.Errorf("%w to %s", errNotConnected, c.dialer.hosts)
	}
	if !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	if last := c.conn.Load().LastError(); errors.Is(last, nats.ErrPermissionViolation) {
		return fmt.Errorf("no response from %s: %w; the server's last error: %w", c.dialer.hosts, err, last)
	}
	return fmt.Errorf("no response from %s: %w", c.dialer.hosts, err)
}
