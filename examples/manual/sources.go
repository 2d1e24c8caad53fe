package manual

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/handler"
)

// QueueClient stands for your broker's client.
type QueueClient interface {
	// Receive returns a nil message if none arrives within a few seconds.
	Receive(ctx context.Context) (msg *handler.Message, receipt string, err error)
	Renew(ctx context.Context, receipt string) error
	Release(ctx context.Context, receipt string) error
	Delete(ctx context.Context, receipt string) error
	Count(ctx context.Context) (int64, error)
}

// QueueSource reads one queue.
type QueueSource struct {
	Client QueueClient
	Queue  string
	Lease  time.Duration

	lastReceive atomic.Pointer[error]
}

// Run implements [handler.Source].
func (s *QueueSource) Run(ctx context.Context, sink handler.Sink) error {
	var held sync.WaitGroup
	defer held.Wait()
	for ctx.Err() == nil {
		if err := s.deliverNext(ctx, sink, &held); err != nil {
			select {
			case <-ctx.Done():
			case <-time.After(time.Second):
				slog.WarnContext(ctx, "no message delivered: retrying", slog.Any("error", err))
			}
		}
	}
	return nil
}

func (s *QueueSource) deliverNext(ctx context.Context, sink handler.Sink, held *sync.WaitGroup) error {
	msg, receipt, err := s.Client.Receive(ctx)
	if ctx.Err() == nil { // a shutdown is no outage
		s.lastReceive.Store(new(err))
	}
	if err != nil || msg == nil {
		return err
	}
	// The renewals start before Deliver, which may block, and outlast ctx.
	settled := make(chan bool, 1)
	held.Go(func() { s.hold(context.WithoutCancel(ctx), receipt, settled) })
	err = sink.Deliver(ctx, &handler.Delivery{
		Message:  msg,
		Settled:  func() { settled <- true },
		Returned: func(error) { settled <- false },
	})
	if err != nil { // the sink calls neither function
		settled <- false
	}
	return err
}

func (s *QueueSource) hold(ctx context.Context, receipt string, settled <-chan bool) {
	send := func(request func(context.Context, string) error) {
		ctx, cancel := context.WithTimeout(ctx, s.Lease/3)
		defer cancel()
		if err := request(ctx, receipt); err != nil {
			slog.WarnContext(ctx, "request failed: the message may arrive again", slog.Any("error", err))
		}
	}
	renewals := time.Tick(s.Lease / 3)
	for {
		select {
		case <-renewals:
			send(s.Client.Renew)
		case ok := <-settled:
			if ok {
				send(s.Client.Delete)
			} else {
				send(s.Client.Release)
			}
			return
		}
	}
}

// Backlog implements [handler.BacklogSource].
func (s *QueueSource) Backlog(ctx context.Context) (map[string]int64, error) {
	if err := s.lastReceive.Load(); err != nil && *err != nil {
		return nil, handler.BrokerDown(*err)
	}
	n, err := s.Client.Count(ctx)
	return map[string]int64{s.Queue: n}, err
}
