package main

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"time"
)

// tripDelay is the network latency that the remote benchmark simulates.
const tripDelay = 500 * time.Microsecond

// dialWithDelay opens connections whose round trips take tripDelay longer.
func dialWithDelay(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &delayedConn{Conn: conn}, nil
}

// delayedConn delays the first write after each read, which starts a round
// trip. It sleeps in a system call, because time.Sleep overshoots in a nearly
// idle process and would exaggerate the cost of round trips.
type delayedConn struct {
	net.Conn
	answered atomic.Bool
}

// Write implements [net.Conn].
func (c *delayedConn) Write(b []byte) (int, error) {
	if c.answered.Swap(false) {
		wait := syscall.NsecToTimespec(int64(tripDelay))
		for syscall.Nanosleep(&wait, &wait) == syscall.EINTR { // resume after a signal
		}
	}
	return c.Conn.Write(b)
}

// Read implements [net.Conn].
func (c *delayedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.answered.Store(true)
	}
	return n, err
}
