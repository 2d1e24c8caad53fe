// Package network simulates the latency between a client and its database.
package network

import (
	"context"
	"net"
	"runtime"
	"sync/atomic"
	"syscall"
	"time"
)

// TripDelay is the time that is added to each round trip.
const TripDelay = 500 * time.Microsecond

// SpareProcessors adds a processor for each of n connections, until restore is called.
// A goroutine in a system call keeps its processor until the scheduler reclaims it.
// Spare processors keep that wait out of the round trips.
func SpareProcessors(n int) (restore func()) {
	before := runtime.GOMAXPROCS(n + runtime.NumCPU())
	return func() { runtime.GOMAXPROCS(before) }
}

// Dial opens connections whose round trips take [TripDelay] longer.
func Dial(ctx context.Context, network, addr string) (net.Conn, error) {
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
		wait := syscall.NsecToTimespec(int64(TripDelay))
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
