package transporttest_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/transporttest"
)

const (
	deliveryLimit    = 6
	oversizedPayload = 2_000_000
)

var errDown = errors.New("the broker is down")

// fragile gives a queue of package memory a backlog, limits and outages. It is correct, apart from its fault.
type fragile struct {
	inner transporttest.Transport
	fault string

	waiting, deliveries        atomic.Int64
	isDown, wasDown, isDeleted atomic.Bool
}

func makeFragile(fault string) func(transporttest.Transport) transporttest.Transport {
	return func(inner transporttest.Transport) transporttest.Transport {
		f := &fragile{inner: inner, fault: fault}
		return transporttest.Transport{
			Publisher: f,
			NewMember: func(t testing.TB) transporttest.Member {
				m := inner.NewMember(t)
				m.Source = &fragileSource{fragile: f, source: m.Source}
				return m
			},
			Interrupt: func() (restore func()) {
				f.isDown.Store(true)
				f.wasDown.Store(true)
				return func() { f.isDown.Store(false) }
			},
			Delete: func() { f.isDeleted.Store(true) },
		}
	}
}

func (f *fragile) Publish(ctx context.Context, msgs []*handler.Message) []error {
	var err error
	switch isOversized := len(msgs[0].Payload) >= oversizedPayload; {
	case isOversized && f.fault == "retries-oversized":
		err = handler.Unavailable(handler.ErrPayloadTooLarge)
	case isOversized:
		err = handler.Permanent(handler.ErrPayloadTooLarge)
	case f.isDown.Load() && f.fault == "outage-is-permanent":
		err = handler.Permanent(handler.BrokerDown(errDown))
	case f.isDown.Load() && f.fault == "outage-is-unmarked":
		err = errDown
	case f.isDown.Load(), f.wasDown.Load() && f.fault == "never-reconnects":
		err = handler.BrokerDown(errDown)
	default:
		f.waiting.Add(int64(len(msgs)))
		return f.inner.Publisher.Publish(ctx, msgs)
	}
	return slices.Repeat([]error{err}, len(msgs))
}

type fragileSource struct {
	*fragile
	source handler.Source
}

func (s *fragileSource) Run(ctx context.Context, sink handler.Sink) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	return s.source.Run(ctx, sinkFunc(func(ctx context.Context, d *handler.Delivery) error {
		if s.wasDown.Load() && s.fault == "ends-in-outage" {
			stop()
		}
		counted := *d
		counted.NearLimit = s.deliveries.Add(1) > deliveryLimit/2 && s.fault != "never-near-limit" || s.fault == "always-near-limit"
		counted.Settled = func() {
			if s.fault != "counts-settled" {
				s.waiting.Add(-1)
			}
			d.Settled()
		}
		return sink.Deliver(ctx, &counted)
	}))
}

func (s *fragileSource) Backlog(context.Context) (map[string]int64, error) {
	isFailing := s.isDown.Load() || s.isDeleted.Load() || s.wasDown.Load() && s.fault == "reports-for-ever"
	switch {
	case s.fault == "counts-nothing":
		return nil, nil
	case isFailing && s.fault == "outage-is-unmarked":
		return nil, errDown
	case isFailing:
		return nil, handler.BrokerDown(errDown)
	}
	return map[string]int64{"payments": s.waiting.Load()}, nil
}

func outageMutants() (all []mutant) {
	for fault, breaks := range map[string][]string{
		"counts-nothing":      {"BacklogIsCounted"},
		"counts-settled":      {"BacklogIsCounted"},
		"ends-in-outage":      {"SourceOutlastsOutage"},
		"never-reconnects":    {"PublisherOutlastsOutage"},
		"outage-is-permanent": {"PublisherOutlastsOutage"},
		"outage-is-unmarked":  {"PublisherOutlastsOutage", "OutageIsReported", "DeletionIsReported"},
		"reports-for-ever":    {"OutageIsReported"},
		"retries-oversized":   {"OversizedIsPermanent"},
		"never-near-limit":    {"NearLimit"},
		"always-near-limit":   {"NearLimit"},
	} {
		all = append(all, mutant{name: fault, damage: makeFragile(fault), breaks: breaks})
	}
	return all
}

// Without a fault, the fragile transport passes the rules that its mutants break. So each mutant fails for its fault.
func TestSuitePassesOutages(t *testing.T) {
	t.Parallel()

	var names []string
	for _, p := range outageMutants() {
		names = append(names, p.breaks...)
	}
	transporttest.RunOnFakeClock(t, func(*testing.T) transporttest.Transport { return makeFragile("")(newMemory()) },
		transporttest.Features{Backlog: true, DeliveryLimit: deliveryLimit, OversizedPayload: oversizedPayload, Deadline: time.Second}, names...)
}
