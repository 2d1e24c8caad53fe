package relay

import (
	"context"
	"encoding/json"
	"log/slog"
	"math/bits"
	"sync"

	"github.com/semel-go/semel/internal/brokers/relayhint"
)

// This file warns of two configuration mistakes that send events to the wrong consumers without any
// error: two relays of one outbox publish to different destinations, or dead letters go to the
// destination of ordinary events. Both checks need a publisher that describes its destination.

// peers compares this relay's destination with those of the other relays. Relays share the
// events, so each of two destinations would get only a part. Only the [keeper] uses it, at each heartbeat.
type peers struct {
	*env
	own *relayhint.KnownDestination // own is nil if it is unknown.

	// live has the relays of the last heartbeat. It is reset while this relay is alone.
	live map[[16]byte]peer
}

// peer is the state of the comparison with one live relay.
type peer struct {
	heartbeats uint // heartbeats counts this relay's heartbeats since the peer appeared.
	compared   bool // compared is set once the peer's destination was read.
}

// isDue reports whether this heartbeat looks for the peer's destination. A relay may record it late, or
// never, as with a custom publisher. So the wait doubles: heartbeats 1, 2, 4, 8 and so on are due.
func (p peer) isDue() bool { return !p.compared && bits.OnesCount(p.heartbeats) == 1 }

// compare warns once about each live relay that has another destination. members has the ids of all
// live relays, including this one.
func (p *peers) compare(ctx context.Context, members [][16]byte) {
	if p.own == nil || len(members) < 2 {
		p.live = nil
		return
	}

	// The new map leaves out the relays that have stopped.
	live, isDue := make(map[[16]byte]peer, len(members)), false
	for _, id := range members {
		member := p.live[id]
		member.heartbeats++
		live[id] = member
		isDue = isDue || member.isDue()
	}
	p.live = live
	if !isDue {
		return
	}

	var id [16]byte
	var name, recorded string
	err := p.db.each(ctx, []any{&id, &name, &recorded}, func() {
		var other relayhint.Destination
		readable := json.Unmarshal([]byte(recorded), &other) == nil
		if readable && !live[id].compared && other.Differs(p.own.Name) {
			p.log.WarnContext(ctx, "another relay publishes this outbox to another destination: each gets only a part of the events",
				slog.String("destination", p.own.Name.String()), slog.String("other_relay", name), slog.String("other_destination", other.String()))
		}
		live[id] = peer{compared: true}
	}, p.sql("destinations"))
	if err != nil { // A relay's role need not have access to the activity tables.
		p.log.DebugContext(ctx, "relay cannot read the destinations of other relays", slog.Any("error", err))
	}
}

// deadLetterCheck notices dead letters that go where ordinary events go. An inbox can publish a dead
// letter as an event of the outbox. That event keeps the message's type and has a new id, so an ordinary
// consumer takes it for a new event. The sender uses the check, which is safe for concurrent use.
type deadLetterCheck struct {
	log *slog.Logger
	own *relayhint.KnownDestination // own is nil if it is unknown.

	mu     sync.Mutex        // mu guards the fields below.
	seen   map[sample]bool   // seen has the samples that were checked.
	places map[string]sample // places has the first sample that went to each place.
}

// sample stands for all dead letters, or all ordinary events, of an aggregate type.
type sample struct {
	kind     string
	isLetter bool
}

func newDeadLetterCheck(log *slog.Logger, own *relayhint.KnownDestination) *deadLetterCheck {
	return &deadLetterCheck{log: log, own: own, seen: map[sample]bool{}, places: map[string]sample{}}
}

// observe looks at the first dead letter and the first ordinary event of each aggregate type.
func (w *deadLetterCheck) observe(e *event) {
	if w.own == nil {
		return
	}
	s := sample{kind: e.aggregate.Kind, isLetter: relayhint.IsDeadLetter(e.msg)}
	if !w.isFirst(s) {
		return
	}
	place := w.own.Place(e.msg)
	// A place is a topic, exchange, queue or endpoint. sharesPlace notices the mistake only if this relay sees
	// ordinary events too, but those may come from another outbox. So there is a second check. A letter that
	// goes to the place with the name of its aggregate type is taken to be routed correctly. Any other letter
	// causes the warning if the publisher has only one place, or if the place has the name of the event's type.
	ignoresRoute := s.isLetter && place != s.kind && (w.own.OnePlace || place == e.msg.Type)
	shared := w.sharesPlace(s, place)
	if ignoresRoute || shared {
		w.log.Warn("relay publishes dead letters to the destination of ordinary events: consumers there take them for new events",
			slog.String("aggregate_type", s.kind), slog.String("destination", place))
	}
}

func (w *deadLetterCheck) isFirst(s sample) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	first := !w.seen[s]
	w.seen[s] = true
	return first
}

// sharesPlace notes the place, such as a topic, to which a sample went. It reports whether a dead
// letter follows an ordinary event to that place, or the reverse.
func (w *deadLetterCheck) sharesPlace(s sample, place string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	first, used := w.places[place]
	if !used {
		w.places[place] = s
	}
	return used && first.isLetter != s.isLetter
}
