package relaymodel_test

import (
	"context"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// rabbitMQ is the real publisher, on a socket whose writes can fail. It reads the queue to verify
// each confirmation. It is safe for concurrent use.
type rabbitMQ struct {
	t       *testing.T
	checker *checker
	queue   *brokertest.Queue

	// faults has the coming values of fault. They are few, because each doubles the publisher's
	// backoff. Only the test's goroutine uses the list.
	faults []float64

	// fault, if not nil, is the share of its bytes that the next write sends before it times out.
	fault atomic.Pointer[float64]

	mu     sync.Mutex      // mu guards stored, and the reads of the queue.
	stored map[string]bool // stored has the payloads that were read from the queue.
}

func newRabbitMQ(t *testing.T, c *checker) *rabbitMQ {
	r := &rabbitMQ{t: t, checker: c, faults: []float64{0, 0.5, 1, 0}, stored: map[string]bool{}}
	r.queue = brokertest.NewQueue(t, brokertest.QueueConfig{Publisher: rabbitmq.PublisherConfig{
		Dial: r.dial, RequestTimeout: 2 * time.Second, Logger: slog.New(slog.DiscardHandler),
	}})
	return r
}

// publish sends the messages whose entry in errs is nil, in one call, and puts their results there.
func (r *rabbitMQ) publish(ctx context.Context, msgs []*handler.Message, errs []error) {
	var passed []*handler.Message
	var indexes []int
	for i, err := range errs {
		if err == nil {
			passed, indexes = append(passed, msgs[i]), append(indexes, i)
		}
	}
	for i, err := range r.queue.Publish(ctx, passed) {
		errs[indexes[i]] = err
		if err == nil {
			r.checker.checkStored(passed[i], r.has(string(passed[i].Payload)))
		}
	}
}

// has reads the queue until it has seen the payload, or the queue is empty.
func (r *rabbitMQ) has(payload string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for !r.stored[payload] {
		d, found, err := r.queue.Channel.Get(r.queue.Name, true)
		if err != nil {
			r.t.Errorf("read the queue: %v", err)
		}
		if !found {
			return false
		}
		r.stored[string(d.Body)] = true
	}
	return true
}

// breakNextWrite lets the next write fail, unless all faults are used or one is still waiting.
func (r *rabbitMQ) breakNextWrite() {
	if len(r.faults) > 0 && r.fault.CompareAndSwap(nil, &r.faults[0]) {
		r.faults = r.faults[1:]
	}
}

func (r *rabbitMQ) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return faultyConn{conn, &r.fault}, nil
}

// faultyConn stays open after a failed write, as a socket does after a timeout.
type faultyConn struct {
	net.Conn
	fault *atomic.Pointer[float64]
}

func (c faultyConn) Write(b []byte) (int, error) {
	share := c.fault.Swap(nil)
	if share == nil {
		return c.Conn.Write(b)
	}
	n, _ := c.Conn.Write(b[:int(*share*float64(len(b)))])
	return n, os.ErrDeadlineExceeded
}
