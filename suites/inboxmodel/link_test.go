package inboxmodel_test

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync"

	"github.com/jackc/pgx/v5/pgxpool"
)

// link is the network between one simulated process and the database. It is
// safe for concurrent use.
type link struct {
	mu    sync.Mutex // guards the fields below
	conns []net.Conn

	// blocks counts the reasons for which no connection can be made.
	blocks int

	// fuse counts down the writes until blown runs. It is 0 if no failure is scheduled.
	fuse  int
	blown func()

	// afterText runs once, after the next write that contains text.
	text      []byte
	afterText func()
}

// pool returns a pool that connects through the link.
func (l *link) pool(url, name string, maxConns int32) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return nil, err
	}
	config.MaxConns = maxConns
	config.ConnConfig.RuntimeParams["application_name"] = name
	config.ConnConfig.DialFunc = l.dial
	return pgxpool.NewWithConfig(context.Background(), config)
}

func (l *link) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.blocks > 0 {
		_ = conn.Close()
		return nil, errors.New("the database is unreachable")
	}
	l.conns = append(l.conns, conn)
	return fusedConn{Conn: conn, link: l}, nil
}

// block closes all connections, and refuses new ones until unblock.
func (l *link) block() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.blocks++
	for _, conn := range l.conns {
		_ = conn.Close()
	}
	l.conns = nil
}

func (l *link) unblock() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.blocks--
}

func (l *link) isBlocked() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.blocks > 0
}

// afterWrites schedules f between a later write and its answer. It replaces an
// earlier schedule. With n = 0 it only cancels that.
func (l *link) afterWrites(n int, f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.fuse, l.blown = n, f
}

// countWrite returns the scheduled function if it is due.
func (l *link) countWrite() func() {
	l.mu.Lock()
	defer l.mu.Unlock()
	due := l.fuse == 1
	l.fuse = max(l.fuse-1, 0)
	if !due {
		return nil
	}
	return l.blown
}

// afterWriteOf schedules f between the next write that contains text and its answer. With a nil f it only
// cancels an earlier schedule.
func (l *link) afterWriteOf(text string, f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text, l.afterText = []byte(text), f
}

// matchWrite returns the function of afterWriteOf if it is due.
func (l *link) matchWrite(written []byte) (f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if bytes.Contains(written, l.text) {
		f, l.afterText = l.afterText, nil
	}
	return f
}

// fusedConn reports its writes to its link.
type fusedConn struct {
	net.Conn
	link *link
}

func (c fusedConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if f := c.link.countWrite(); f != nil {
		f()
	}
	if f := c.link.matchWrite(p); f != nil {
		f()
	}
	return n, err
}
