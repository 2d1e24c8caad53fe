package metrics

import (
	"maps"
	"slices"
	"strconv"
	"sync"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/outbox"
)

// Process reads the consumers, relays, APIs and breakers of this process. It does no I/O. The
// zero value is ready. It is safe for concurrent use.
type Process struct {
	// These bound the aggregate types and the names of breakers in labels.
	kinds, breakerNames Labels

	// mu guards the fields below.
	mu sync.Mutex

	// consumers holds each consumer's highest count of failed attempts so far.
	consumers map[*inbox.Inbox]int64

	letters  map[Series]float64 // the dead letters that Observe has counted
	relays   []*outbox.Relay
	breakers []*breaker.Breaker
	lists    []func() []breaker.Stats // the arguments of AddBreakers
}

// AddConsumer adds a consumer and its gates, which are the breakers in [inbox.Config.Gates]. It ignores
// nil and a repeated consumer.
func (p *Process) AddConsumer(in *inbox.Inbox) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.consumers == nil {
		p.consumers = make(map[*inbox.Inbox]int64)
	}
	if _, known := p.consumers[in]; !known && in != nil {
		p.consumers[in] = 0
	}
}

// AddRelay adds a relay. It ignores nil and a repeated relay.
func (p *Process) AddRelay(r *outbox.Relay) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r != nil && !slices.Contains(p.relays, r) {
		p.relays = append(p.relays, r)
	}
}

// AddBreaker adds a breaker. It ignores nil and a repeated breaker.
func (p *Process) AddBreaker(b *breaker.Breaker) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b != nil && !slices.Contains(p.breakers, b) {
		p.breakers = append(p.breakers, b)
	}
}

// AddBreakers adds a set of breakers that may change: each read calls stats to list them. It ignores nil.
func (p *Process) AddBreakers(stats func() []breaker.Stats) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if stats != nil {
		p.lists = append(p.lists, stats)
	}
}

// Observe counts dead letters, whose reasons are not part of [inbox.Stats].
func (p *Process) Observe(e inbox.Event) {
	if e.Kind != inbox.DeadLettered {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.letters == nil {
		p.letters = make(map[Series]float64)
	}
	p.letters[Series{DeadLetters, [2]string{e.Consumer, e.Reason}}]++
}

// Read adds the current values to s.
func (p *Process) Read(s *Snapshot) {
	p.mu.Lock()
	consumers, relays, breakers, lists := slices.Collect(maps.Keys(p.consumers)), p.relays, p.breakers, p.lists
	maps.Copy(s.Values, p.letters)
	p.mu.Unlock()

	for _, in := range consumers {
		p.readConsumer(s, in)
	}
	for _, r := range relays {
		p.readRelay(s, r.Stats())
	}
	for _, stats := range breakerStats(consumers, breakers, lists) {
		p.readBreaker(s, stats)
	}
	for requests := range apisOf(consumers, relays) {
		s.add(APIRequests, float64(requests.Ran.Load()), requests.API, "ran")
		s.add(APIRequests, float64(requests.Repeated.Load()), requests.API, "repeated")
		s.add(APIRequests, float64(requests.Refused.Load()), requests.API, "refused")
		s.add(APIRequests, float64(requests.Failed.Load()), requests.API, "failed")
	}
}

// apisOf returns the request counters of the service's own APIs with idempotency keys. The result is a set,
// because each consumer and relay of a service lists all APIs of that service.
func apisOf(consumers []*inbox.Inbox, relays []*outbox.Relay) map[*control.Requests]bool {
	apis := make(map[*control.Requests]bool)
	add := func(list *control.APIs) {
		for _, requests := range list.All() {
			apis[requests] = true
		}
	}
	for _, in := range consumers {
		add(control.Of(in).APIs)
	}
	for _, r := range relays {
		add(control.Of(r).APIs)
	}
	return apis
}

// breakerStats returns the statistics of all breakers, without counting a consumer's gate twice. A gate
// may also be in breakers, or in one of the lists from AddBreakers. A list identifies breakers only by
// name, so a gate is left out if a list has its name.
func breakerStats(consumers []*inbox.Inbox, breakers []*breaker.Breaker, lists []func() []breaker.Stats) (all []breaker.Stats) {
	for _, list := range lists {
		all = append(all, list()...)
	}
	listed, seen := make(map[string]bool), make(map[*breaker.Breaker]bool)
	for _, stats := range all {
		listed[stats.Name] = true
	}
	for _, b := range breakers {
		all, seen[b] = append(all, b.Stats()), true
	}
	for _, in := range consumers {
		for _, gate := range control.Of(in).Gates {
			if !seen[gate] && !listed[gate.Name()] {
				all, seen[gate] = append(all, gate.Stats()), true
			}
		}
	}
	return all
}

func (p *Process) readConsumer(s *Snapshot, in *inbox.Inbox) {
	name, stats := in.Consumer(), in.Stats()
	for outcome, n := range map[handler.Outcome]int64{
		handler.Processed: stats.Processed, handler.Superseded: stats.Superseded, handler.Skipped: stats.Skipped,
		handler.Stored: stats.Stored, handler.Dead: stats.Dead, handler.Duplicate: stats.Duplicates, handler.Mismatch: stats.Mismatches,
	} {
		s.add(Messages, float64(n), name, outcome.String())
	}
	for m, n := range map[Metric]int64{
		FailedAttempts: p.failedAttempts(in, stats.FailedAttempts), Reruns: stats.Reruns,
		Running: int64(stats.Running), Waiting: int64(stats.Waiting), Stuck: int64(stats.Stuck), BlockedKeys: int64(stats.Blocked),
		Batches: stats.Batches, Batched: stats.Batched, BatchesUndone: stats.BatchesUndone,
	} {
		s.add(m, float64(n), name)
	}
	for _, cause := range [...]string{"database", "dependency", "stalled", "too_old"} {
		s.add(Paused, 0, name, cause)
	}
	for _, cause := range stats.PausedBy {
		s.add(Paused, 1, name, cause)
	}
	// Each known series starts at 0. If it first appeared with a count, a rate would miss that first increase.
	for _, reason := range [...]dlq.Reason{
		dlq.BadID, dlq.Undecodable, dlq.UnknownType, dlq.TooLarge, dlq.Permanent, dlq.Exhausted,
		dlq.Mismatch, dlq.TooOld, dlq.Crashed, dlq.CallUnknown, dlq.AmbiguousID,
	} {
		s.add(DeadLetters, 0, name, string(reason))
	}
	for _, status := range [...]string{"400", "401", "405", "408", "413", "415", "503"} {
		s.add(RefusedWebhooks, 0, name, status)
	}
	for status, n := range control.Of(in).RefusedWebhooks() {
		s.add(RefusedWebhooks, float64(n), name, strconv.Itoa(status))
	}
}

// failedAttempts returns the highest count so far. The inbox lowers its count when it gives attempts back
// to a message, and a monitoring system would take a falling counter for a restart.
func (p *Process) failedAttempts(in *inbox.Inbox, current int64) int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.consumers[in] = max(p.consumers[in], current)
	return p.consumers[in]
}

func (p *Process) readRelay(s *Snapshot, stats outbox.Stats) {
	for kind, counts := range stats.Kinds {
		kind = p.kinds.Of(kind)
		s.add(RelaySent, float64(counts.Sent), kind)
		s.add(RelayFailed, float64(counts.Failed), kind)
		s.add(RelayQuarantined, float64(counts.Quarantined), kind)
	}
	s.add(RelayOutages, float64(stats.Outages))
	s.add(RelayLeasesLost, float64(stats.LeasesLost))
	s.add(RelayPurgeFailing, flag(stats.PurgeError != nil))
}

func (p *Process) readBreaker(s *Snapshot, stats breaker.Stats) {
	name := p.breakerNames.Of(stats.Name)
	for _, state := range [...]breaker.State{breaker.Closed, breaker.Open, breaker.HalfOpen} {
		s.add(BreakerState, flag(stats.State == state), name, string(state))
	}
	// The breakers that share the label Others get no counters. Their sum would decrease when an HTTP
	// transport evicts one of them, and a counter must never decrease.
	if name == Others {
		return
	}
	s.add(BreakerCalls, float64(stats.Calls), name)
	s.add(BreakerFailures, float64(stats.Failures), name)
	s.add(BreakerRejected, float64(stats.Refused), name)
	s.add(BreakerRateLimited, float64(stats.RateLimited), name)
	s.add(BreakerOpened, float64(stats.Opened), name)
}
