package rabbitmq_test

import (
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

var errNetworkDown = errors.New("network is down")

// testNetwork injects network faults through its dial method, a DialFunc. It
// parses frame boundaries, so it can block or insert AMQP frames.
type testNetwork struct {
	silent bool // connections are black holes from the beginning

	// onFrame, if set, may overwrite the payload of each frame from the broker.
	onFrame func(payload []byte)

	mu    sync.Mutex // guards the fields below
	down  bool
	dials int
	conns []*testConn
	acks  []ack // as they were sent
}

// ack is an acknowledgement sent to the broker.
type ack struct {
	tag      uint64
	multiple bool
}

func (l *testNetwork) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.dials++
	if l.down {
		return nil, errNetworkDown
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	w := newTestConn(conn, l.onFrame)
	w.onWrite = l.recordAcks
	if l.silent {
		w.blackHole()
	}
	l.conns = append(l.conns, w)
	return w, nil
}

// cut closes all connections abruptly. If down is true, it refuses new ones
// until restore.
func (l *testNetwork) cut(down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = down
	for _, w := range l.conns {
		_ = w.Close()
	}
	l.conns = nil
}

// recordAcks records the acknowledgements in sent. The client library writes
// small frames whole.
func (l *testNetwork) recordAcks(sent []byte) {
	const head, basic, basicAck = 7, 60, 80
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(sent) > head {
		kind, size := sent[0], int(binary.BigEndian.Uint32(sent[3:head]))
		if len(sent) < head+size {
			return
		}
		frame := sent[head : head+size]
		if kind == 1 && binary.BigEndian.Uint16(frame) == basic && binary.BigEndian.Uint16(frame[2:]) == basicAck {
			l.acks = append(l.acks, ack{binary.BigEndian.Uint64(frame[4:]), frame[12] == 1})
		}
		sent = sent[min(head+size+1, len(sent)):]
	}
}

func (l *testNetwork) acknowledged() []ack {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.acks)
}

func (l *testNetwork) restore() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = false
}

func (l *testNetwork) dialled() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dials
}

// each calls do for every open connection.
func (l *testNetwork) each(do func(*testConn)) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, w := range l.conns {
		do(w)
	}
}

// testConn is one connection of a testNetwork.
type testConn struct {
	net.Conn
	arrivals *io.PipeReader // whole frames from the broker
	incoming *io.PipeWriter // write end of arrivals; serializes writes
	closed   chan struct{}
	once     sync.Once
	onWrite  func(sent []byte) // called before each write

	mu           sync.Mutex // guards the fields below
	unblocked    sync.Cond  // signalled when readsBlocked becomes false, on mu
	readsBlocked bool
	dropWrites   bool
	stalled      bool      // writes block, as if the broker had stopped reading
	deadline     time.Time // of writes
}

func newTestConn(conn net.Conn, onFrame func([]byte)) *testConn {
	r, w := io.Pipe()
	c := &testConn{Conn: conn, arrivals: r, incoming: w, closed: make(chan struct{})}
	c.unblocked.L = &c.mu
	go func() { w.CloseWithError(c.forward(w, onFrame)) }()
	return c
}

// forward copies the broker's frames.
func (w *testConn) forward(to io.Writer, onFrame func([]byte)) error {
	for {
		head := make([]byte, 7) // type, channel, size
		if _, err := io.ReadFull(w.Conn, head); err != nil {
			return err
		}
		rest := make([]byte, binary.BigEndian.Uint32(head[3:])+1)
		if _, err := io.ReadFull(w.Conn, rest); err != nil {
			return err
		}
		if onFrame != nil {
			onFrame(rest)
		}
		w.mu.Lock()
		for w.readsBlocked {
			w.unblocked.Wait()
		}
		w.mu.Unlock()
		if _, err := to.Write(append(head, rest...)); err != nil {
			return err
		}
	}
}

func (w *testConn) Read(b []byte) (int, error) { return w.arrivals.Read(b) }

func (w *testConn) Write(b []byte) (int, error) {
	w.onWrite(b)
	w.mu.Lock()
	dropWrites, stalled, deadline := w.dropWrites, w.stalled, w.deadline
	w.mu.Unlock()
	switch {
	case stalled:
		var late <-chan time.Time // without a deadline, block forever as TCP does
		if !deadline.IsZero() {
			late = time.After(time.Until(deadline))
		}
		select {
		case <-late:
			return 0, os.ErrDeadlineExceeded
		case <-w.closed:
			return 0, net.ErrClosed
		}
	case dropWrites:
		return len(b), nil
	default:
		return w.Conn.Write(b)
	}
}

func (w *testConn) SetDeadline(t time.Time) error {
	_ = w.SetWriteDeadline(t)
	return w.Conn.SetDeadline(t)
}

func (w *testConn) SetWriteDeadline(t time.Time) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deadline = t
	return w.Conn.SetWriteDeadline(t)
}

func (w *testConn) Close() error {
	w.once.Do(func() { close(w.closed) })
	_ = w.arrivals.Close() // first, so that a blocked frame is lost
	w.blockReads(false)
	return w.Conn.Close()
}

func (w *testConn) blockReads(readsBlocked bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.readsBlocked = readsBlocked
	w.unblocked.Broadcast()
}

// cutAtWrite closes the connection instead of the nth write. It must precede the first one.
func (w *testConn) cutAtWrite(n int) {
	var writes atomic.Int64
	w.onWrite = func([]byte) {
		if writes.Add(1) == int64(n) {
			_ = w.Close()
		}
	}
}

// blackHole silently stops traffic in both directions.
func (w *testConn) blackHole() {
	w.blockReads(true)
	w.mu.Lock()
	defer w.mu.Unlock()
	w.dropWrites = true
}

// stall is like blackHole, but writes block.
func (w *testConn) stall() {
	w.blackHole()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.stalled = true
}

// inject sends the client a connection-level method frame, as if from the
// broker.
func (w *testConn) inject(class, method uint16, arguments []byte) {
	frame := []byte{1, 0, 0}
	frame = binary.BigEndian.AppendUint32(frame, uint32(4+len(arguments)))
	frame = binary.BigEndian.AppendUint16(frame, class)
	frame = binary.BigEndian.AppendUint16(frame, method)
	_, _ = w.incoming.Write(append(append(frame, arguments...), 0xCE))
}
