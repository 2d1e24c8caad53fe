package transporttest_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/leasequeue"
	"github.com/semel-go/semel/transports/transporttest"
)

const lease = 2 * time.Second

// broker is a queue with limits, and the features that declare them.
type broker struct {
	limits   leasequeue.Config
	features transporttest.Features
	fault    fault
}

func brokers() map[string]*broker {
	byContent := func(msg *handler.Message) string { return msg.ID + "/" + string(msg.Payload) }
	return map[string]*broker{
		"Standard": {
			limits:   leasequeue.Config{Batch: 10, MaxPayload: 700_000},
			features: transporttest.Features{MaxPayload: 700_000},
		},
		"Copies": {
			limits:   leasequeue.Config{Batch: 10, CopyEvery: 10},
			features: transporttest.Features{Duplicates: true},
		},
		"LateCopies": {
			limits:   leasequeue.Config{Batch: 10, CopyEvery: 10, CopyDelay: 100 * time.Millisecond},
			features: transporttest.Features{Duplicates: true},
		},
		"FIFO": {
			limits:   leasequeue.Config{Batch: 10, FIFO: true, DeduplicateBy: byContent},
			features: transporttest.Features{LimitedPerKey: true, Deduplicates: true},
		},
		"ShortReceives": {
			limits:   leasequeue.Config{FIFO: true},
			features: transporttest.Features{LimitedPerKey: true},
		},
		"OneInFlight": {
			limits:   leasequeue.Config{FIFO: true, MaxLeased: 1, TrimHeaders: true},
			features: transporttest.Features{LimitedInFlight: true, TrimsHeaders: true},
		},
		"OneActive": {
			limits:   leasequeue.Config{FIFO: true, MaxLeased: 1},
			features: transporttest.Features{LimitedInFlight: true, OneActive: true},
		},
		"FourInFlight": {
			limits:   leasequeue.Config{MaxLeased: 4},
			features: transporttest.Features{LimitedInFlight: true},
		},
	}
}

// run runs the suite on the broker. damage may be nil.
func (b *broker) run(t *testing.T, damage func(transporttest.Transport) transporttest.Transport) {
	limits, f := b.limits, b.features
	limits.Lease, f.Lease, f.Deadline = lease, lease, 5*lease
	f.Ordered, f.KeepsOrder = limits.FIFO, limits.FIFO
	f.Positions, f.Redelivered, f.Pause, f.Abort = true, true, true, true
	transporttest.RunOnFakeClock(t, func(*testing.T) transporttest.Transport {
		queue := leasequeue.New(limits)
		tr := transporttest.Transport{
			Publisher: queue,
			NewMember: func(testing.TB) transporttest.Member {
				client := queue.Connect()
				return transporttest.Member{Source: &leasingSource{client: client, broker: b}, Abort: client.Cut}
			},
		}
		if damage != nil {
			return damage(tr)
		}
		return tr
	}, f)
}

// The suite rejected correct transports for SQS and JetStream, because it assumed the abilities of Kafka and RabbitMQ.
func TestSuitePassesUnderLimits(t *testing.T) {
	t.Parallel()

	for name, b := range brokers() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b.run(t, nil)
		})
	}
}

// Two blocked calls of Deliver woke each other without end, which took a whole processor.
func TestSink_BlockedCallsRest(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		sink := transporttest.NewSink(transporttest.SinkConfig{Limit: 1})
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		for range 3 {
			d := &handler.Delivery{Message: &handler.Message{}, Settled: func() {}, Returned: func(error) {}}
			go func() { _ = sink.Deliver(ctx, d) }()
		}
		synctest.Wait()
		require.Equal(t, 1, sink.Out())
	})
}

func leaseMutants() []mutant {
	var all []mutant
	add := func(f fault, rule string, on ...string) {
		for _, name := range on {
			b := brokers()[name]
			b.fault = f
			all = append(all, mutant{name: string(f) + "-on-" + name, on: b, breaks: []string{rule}})
		}
	}
	add(neverRenews, "LeaseIsRenewed", "Standard", "Copies", "FIFO", "OneInFlight")
	add(renewsOnce, "LeaseIsRenewed", "Standard")
	add(renewsOnlyAccepted, "LeaseIsRenewed", "Standard", "Copies", "ShortReceives")
	add(pausesRenewals, "LeaseIsRenewedWhilePaused", "Standard", "Copies", "OneInFlight")
	add(stopsRenewals, "LeaseIsRenewedWhileStopping", "Standard", "Copies", "OneInFlight")
	add(neverDeletes, "SettledIsNotRedelivered", "Standard", "Copies", "FIFO", "OneInFlight")

	byID := brokers()["FIFO"]
	byID.limits.DeduplicateBy = func(msg *handler.Message) string { return msg.ID }
	return append(all, mutant{name: "deduplicates-by-id", on: byID, breaks: []string{"ReusedIDArrives"}})
}

// undeclaredLimits prove that the brokers have their limits, and that only a feature makes the suite accept one.
func undeclaredLimits() []mutant {
	var all []mutant
	for name, breaks := range map[string][]string{
		"Standard":      {"PayloadsArrive"},
		"Copies":        {"SettledIsNotRedelivered"},
		"LateCopies":    {"SettledIsNotRedelivered"},
		"FIFO":          {"ReturnedKeepsOrder", "PauseKeepsOrder", "StopKeepsOrder", "CrashKeepsOrder", "Positions"},
		"ShortReceives": {"ReturnedWhileStopping", "LaterSettledKeepsEarlier"},
		"OneActive":     {"TakeoverKeepsOrder"},
		"OneInFlight": {
			"HeadersArrive", "Positions", "SettledFromAnyGoroutine", "ReturnedIsRedelivered", "RefusedIsRedelivered",
			"UnsettledIsRedelivered", "StopWaitsForDeliveries", "StopWhileTheSinkIsFull",
		},
	} {
		b := brokers()[name]
		b.features = transporttest.Features{OneActive: b.features.OneActive}
		all = append(all, mutant{name: "undeclared-" + name, on: b, breaks: breaks})
	}
	return all
}

// mutantsUnderLimits prove that the subtests that adapt to a limit still find their faults.
func mutantsUnderLimits() []mutant {
	general := slices.Concat(messageMutants(), settleMutants(), orderMutants(), memberMutants())
	var all []mutant
	add := func(name string, on ...string) {
		for _, broker := range on {
			p := mutantNamed(general, name)
			p.name, p.on = name+"-on-"+broker, brokers()[broker]
			all = append(all, p)
		}
	}
	add("ends-text-at-nul", "Standard")
	add("lowercases-headers", "OneInFlight")
	add("position-is-the-id", "Copies", "FIFO", "OneInFlight")
	add("position-counts-deliveries", "Copies", "FIFO", "OneInFlight")
	add("acknowledges-before-settled", "FIFO", "OneInFlight")
	add("loses-returned", "Copies", "FIFO", "OneInFlight")
	add("loses-refused", "Copies", "FourInFlight")
	add("acknowledges-multiple", "FIFO", "FourInFlight")
	add("requeues-at-the-end", "ShortReceives", "OneInFlight")
	add("reorders-after-crash", "ShortReceives", "OneInFlight")
	add("keeps-messages-after-crash", "OneInFlight")
	return append(all, mutant{
		name:   "loses-refused-on-OneInFlight",
		damage: mutantNamed(general, "loses-refused").damage,
		on:     brokers()["OneInFlight"],
		breaks: []string{"RefusedIsRedelivered"}, // Deliver never blocks there
	})
}
