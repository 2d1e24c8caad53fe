package semel

import (
	"reflect"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/outbox"
)

// Telemetry reports the parts of a [Service]. The Collector of the module telemetry/prometheus
// and the Telemetry of telemetry/otel implement it. It must be safe for concurrent use.
//
// It receives the events of each consumer, after that consumer's own Observer. If it is an
// [inbox.Tracer], it also traces the consumers that have no Tracer. If it has a method
// Publisher(handler.Publisher) handler.Publisher, each relay publishes through its result.
type Telemetry interface {
	inbox.Observer

	// AddConsumer is called once for each consumer, if [New] succeeds.
	AddConsumer(*inbox.Inbox)

	// AddRelay is called once for each relay, if [New] succeeds.
	AddRelay(*outbox.Relay)
}

// observed adds t to a consumer's settings: as a further observer, and as its tracer if it has none.
// If t is nil, the settings stay as they are.
func observed(cfg inbox.Config, t Telemetry) inbox.Config {
	if t == nil {
		return cfg
	}
	if !isSame(cfg.Observer, t) { // otherwise t would count each event twice
		cfg.Observer = inbox.Observers(cfg.Observer, t)
	}
	if tracer, ok := t.(inbox.Tracer); ok && cfg.Tracer == nil {
		cfg.Tracer = tracer
	}
	return cfg
}

// traced lets t wrap the publisher of a relay, if t has the optional method Publisher. t may be nil.
func traced(publisher handler.Publisher, t Telemetry) handler.Publisher {
	wrapper, ok := t.(interface {
		Publisher(handler.Publisher) handler.Publisher
	})
	if !ok || publisher == nil { // a wrapper would hide a nil publisher, which the relay must refuse
		return publisher
	}
	return wrapper.Publisher(publisher)
}

// addParts passes all consumers and relays to t, which may be nil.
//
// The metrics also need s.apis, the counts of requests with idempotency keys, but [Telemetry] has no method
// that takes them. So addParts attaches s.apis to the internal controls of each consumer and relay, where
// the telemetry modules find it.
func (s *Service) addParts(t Telemetry) {
	if t == nil {
		return
	}
	for _, in := range s.inboxes {
		control.Of(in).APIs = s.apis
		t.AddConsumer(in)
	}
	for _, relay := range s.relays {
		control.Of(relay).APIs = s.apis
		t.AddRelay(relay)
	}
}

// isSame is a == b, but false where that would panic, as for two functions.
func isSame(a, b any) bool { return reflect.ValueOf(a).Comparable() && a == b }
