package rabbitmq

import (
	"net"
	"sync"
)

// maxJoined is the most bytes that a [joiner] collects, and so the memory that it keeps.
const maxJoined = 64 << 10

// joiner is a socket that can join several writes into one. The client library writes each message
// by itself, which costs a system call and a packet.
//
// From begin until flush, Write only collects its bytes, whichever goroutine calls it. Bytes always
// leave in the order of their writes, so TLS can run on top. There is no timer: the caller of begin
// must call flush before it waits for anything.
//
// Close discards collected bytes, and interrupts a blocked write. A joiner is safe for concurrent use.
type joiner struct {
	net.Conn

	// mu guards the fields below. It is held during a write, so that no bytes overtake others.
	mu        sync.Mutex
	joining   bool
	collected []byte

	// err is the first error of a write. Nothing is sent after it: a frame may be incomplete, and
	// the broker's confirms of later messages would have the numbers of the missing ones.
	err error
}

// begin starts to collect writes.
func (j *joiner) begin() {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.collected == nil { // a source never needs this memory
		j.collected = make([]byte, 0, maxJoined)
	}
	j.joining = true
}

// isJoining reports whether writes are still collected.
func (j *joiner) isJoining() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.joining
}

// Write implements [net.Conn]. If b does not fit behind the collected bytes, Write flushes first.
func (j *joiner) Write(b []byte) (n int, err error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.err == nil && j.joining && len(j.collected)+len(b) <= maxJoined {
		j.collected = append(j.collected, b...)
		return len(b), nil
	}
	if err := j.flushLocked(); err != nil {
		return 0, err
	}
	n, j.err = j.Conn.Write(b)
	return n, j.err
}

// flush sends the collected bytes, and stops collecting. It returns an error if this or an earlier
// write has failed. Any part of the collected bytes may then have reached the broker.
func (j *joiner) flush() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.flushLocked()
}

func (j *joiner) flushLocked() error {
	if len(j.collected) > 0 {
		_, j.err = j.Conn.Write(j.collected)
	}
	j.joining, j.collected = false, j.collected[:0]
	return j.err
}
