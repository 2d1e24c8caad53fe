package primary

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/postgres/poolconfig"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
)

// A frozen server closes no connection, so its statements only look slow. When a connection is in use
// for long, this file tests its server with a new connection. If that times out, the server is
// "silent". Once another server is the primary, the connections in use on the silent one are closed.

const (
	// checkAfter is how long a connection may be held before its server is tested.
	checkAfter = time.Second

	// rest is the delay after a test. Each test opens a connection, and a slow handler causes tests too.
	rest = 3 * time.Second
)

// connUse is the use of a connection, or the wait for one.
type connUse struct {
	since   time.Time
	address string   // address is the server's. During a wait it is [Pool.latest].
	socket  net.Conn // socket is nil during a wait.
}

// watch records that c is in use, or that a caller waits for a connection if socket is nil. It starts the
// timer of [Pool.check] if that is not running. [Conn.unwatch] removes the record.
func (p *Pool) watch(c *Conn, socket net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if socket != nil {
		p.latest = addressOf(socket)
	}
	p.held[c] = connUse{since: time.Now(), address: p.latest, socket: socket}
	if !p.scheduled {
		p.scheduled = true
		time.AfterFunc(checkAfter, p.check)
	}
}

// check tests the servers of the overdue connections. It repeats while any connection is held.
func (p *Pool) check() {
	delay := checkAfter
	if addresses := p.overdue(); len(addresses) > 0 {
		delay = rest
		var tests sync.WaitGroup
		tests.Go(p.pingIdle)
		for _, address := range addresses {
			tests.Go(func() { p.leaveIfSilent(address) })
		}
		tests.Wait()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.scheduled = len(p.held) > 0
	if p.scheduled {
		time.AfterFunc(delay, p.check)
	}
}

// overdue returns the addresses of the servers with a connection that has been held for checkAfter.
func (p *Pool) overdue() (addresses []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, use := range p.held {
		if use.address != "" && time.Since(use.since) >= checkAfter && !slices.Contains(addresses, use.address) {
			addresses = append(addresses, use.address)
		}
	}
	return addresses
}

// pingIdle tests all idle connections at once, because they may lead to a silent server too. Otherwise pgx
// would ping them one after another while a caller waits for a connection, and each one that fails would keep
// its place in the pool while pgx closes it.
func (p *Pool) pingIdle() {
	ctx, cancel := context.WithTimeout(context.Background(), p.silentAfter())
	defer cancel()
	var pings sync.WaitGroup
	for _, conn := range p.AcquireAllIdle(ctx) {
		pings.Go(func() {
			_ = conn.Ping(ctx) // a failure closes the connection
			Release(conn)
		})
	}
	pings.Wait()
}

// leaveIfSilent closes the held connections of a silent server, once another one is the primary.
// Until then the server may only be overloaded, and its transactions may still succeed.
func (p *Pool) leaveIfSilent(address string) {
	if !p.isSilent(address) {
		return
	}
	p.markSilent(address)
	if p.isReplaced(address) {
		for _, socket := range p.markSilent(address) { // again, because the held connections may have changed meanwhile
			_ = socket.Close() // its holder gets the error
		}
	}
}

// markSilent marks the held connections of a server, so that their errors wrap [ErrSilent]. It returns
// their sockets.
func (p *Pool) markSilent(address string) (sockets []net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for c, use := range p.held {
		if use.address != address {
			continue
		}
		c.silent.Store(true)
		if use.socket != nil {
			sockets = append(sockets, use.socket)
		}
	}
	return sockets
}

// isSilent reports whether a new connection to address times out. A server that refuses the connection
// is not silent. Nor does a timeout after the login count, in the query that checks target_session_attrs.
// A pooler that is only busy causes such a timeout, because it accepts logins but queues each query.
func (p *Pool) isSilent(address string) bool {
	config := p.Config()
	poolconfig.Pin(config, address)
	_, err := reach(config)
	return isConnectTimeout(err) && !poolconfig.FailedAfterLogin(err)
}

// isReplaced reports whether the connection string leads to another server than the silent one.
func (p *Pool) isReplaced(silent string) bool {
	config := p.Config()
	poolconfig.Skip(config, silent)
	address, err := reach(config)
	return err == nil && address != silent
}

// reach opens and closes a connection, and returns the address of its server.
func reach(config *pgxpool.Config) (address string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // connect_timeout does not bound the hooks
	defer cancel()
	temporary, err := poolconfig.Open(ctx, config, 1)
	if err != nil {
		return "", err
	}
	defer temporary.Close()
	conn, err := temporary.Acquire(ctx)
	if err != nil {
		return "", err
	}
	defer conn.Release()
	return addressOf(conn.Conn().PgConn().Conn()), nil
}

// addressOf returns the server's address, or "" if socket does not use TCP.
func addressOf(socket net.Conn) string {
	if address, ok := socket.RemoteAddr().(*net.TCPAddr); ok {
		return address.String()
	}
	return ""
}

func isConnectTimeout(err error) bool {
	return sqlstate.IsFailedConnect(err) && (pgconn.Timeout(err) || errors.Is(err, context.DeadlineExceeded))
}
