package relay

import (
	"context"
	"encoding/json"
	"log/slog"
	"math/bits"

	"github.com/semel-go/semel/internal/brokers/relayhint"
)

// peers warns if another relay seems to have another destination. Relays share the events, so each of two
// destinations would get only a part. Such a relay is refused only if the difference is certain,
// see [binding]. Other addresses, for example, may lead to the same broker.
//
// Only the [keeper] uses it, at each heartbeat.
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
			p.log.WarnContext(ctx, "another relay is publishing this outbox to a different destination: each gets only a part of the events",
				slog.String("destination", p.own.Name.String()), slog.String("other_relay", name), slog.String("other_destination", other.String()))
		}
		live[id] = peer{compared: true}
	}, p.sql("destinations"))
	if err != nil { // A relay's role need not have access to the activity tables.
		p.log.DebugContext(ctx, "relay cannot read the destinations of other relays", slog.Any("error", err))
	}
}
