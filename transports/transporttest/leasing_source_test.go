package transporttest_test

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/leasequeue"
)

// fault is a mistake in the handling of leases. Empty means none.
type fault string

const (
	neverRenews        fault = "never-renews"
	renewsOnce         fault = "renews-once"
	renewsOnlyAccepted fault = "renews-only-accepted"
	pausesRenewals     fault = "pauses-renewals"
	stopsRenewals      fault = "stops-renewals"
	neverDeletes       fault = "never-deletes"
)

// leasingSource is a correct source for a [leasequeue.Queue], apart from the fault of its broker.
type leasingSource struct {
	client *leasequeue.Client
	broker *broker
	paused atomic.Bool
}

func (s *leasingSource) Pause()  { s.paused.Store(true) }
func (s *leasingSource) Resume() { s.paused.Store(false) }

func (s *leasingSource) KeepsOrder() error {
	if !s.broker.limits.FIFO {
		return errors.New("the queue has no order")
	}
	return nil
}

func (s *leasingSource) Run(ctx context.Context, sink handler.Sink) error {
	var renewals sync.WaitGroup
	defer renewals.Wait()
	for ; ctx.Err() == nil; time.Sleep(leasequeue.PollDelay()) {
		if s.paused.Load() {
			continue
		}
		var batch []*leasedDelivery
		for _, received := range s.client.Poll() {
			d := s.newDelivery(context.WithoutCancel(ctx), received)
			renewals.Go(func() { s.renew(ctx, d) })
			batch = append(batch, d)
		}
		var refusal error
		for _, d := range batch {
			if refusal == nil {
				refusal = sink.Deliver(ctx, &d.Delivery)
				d.accepted.Store(true)
			}
			if refusal != nil {
				d.Returned(refusal)
			}
		}
	}
	return nil
}

type leasedDelivery struct {
	handler.Delivery
	receipt  string
	accepted atomic.Bool
	answered chan struct{}
}

func (s *leasingSource) newDelivery(ctx context.Context, received leasequeue.Received) *leasedDelivery {
	d := &leasedDelivery{receipt: received.Receipt, answered: make(chan struct{})}
	answered := sync.OnceFunc(func() { close(d.answered) }) // some mutants answer twice
	d.Message = received.Message
	d.Settled = func() {
		if s.broker.fault != neverDeletes {
			_ = s.client.Delete(ctx, d.receipt)
		}
		answered()
	}
	d.Returned = func(error) {
		_ = s.client.Release(ctx, d.receipt)
		answered()
	}
	return d
}

func (s *leasingSource) renew(ctx context.Context, d *leasedDelivery) {
	for n := 0; ; n++ {
		select {
		case <-d.answered:
			return
		case <-time.After(lease / 3):
		}
		omits := map[fault]bool{
			neverRenews:        true,
			renewsOnce:         n > 0,
			renewsOnlyAccepted: !d.accepted.Load(),
			pausesRenewals:     s.paused.Load(),
			stopsRenewals:      ctx.Err() != nil,
		}
		if !omits[s.broker.fault] {
			_ = s.client.Renew(context.WithoutCancel(ctx), d.receipt)
		}
	}
}
