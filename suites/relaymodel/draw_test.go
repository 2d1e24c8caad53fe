package relaymodel_test

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	rounds        = 6
	stepsPerRound = 50
	openWriters   = 3
)

// drawer draws only steps that are possible after the earlier ones.
type drawer struct {
	*rand.Rand
	history

	aggregates []aggregate

	// depth is 0 for a writer without a transaction, and otherwise 1 plus its savepoints.
	depth [openWriters]int

	// heldBy has the open writer of an aggregate. The order is only promised if writers exclude each other.
	heldBy map[aggregate]int
}

func draw(seed uint64) history {
	d := &drawer{Rand: rand.New(rand.NewPCG(seed, 0)), heldBy: map[aggregate]int{}}
	d.settings = settings{
		Relays:      pick(d, 1, 1, 2),
		Replication: seed%2 == 0,
		Mistyped:    seed%3 != 1,
		Delete:      d.oneIn(4),
		Batch:       pick(d, 2, 3, 4, 5, 8, 100),
		Window:      pick(d, 4, 30, 1000),
		Ordered:     !d.oneIn(4),
		AtOnce:      pick(d, 2, 1000),
		Latency:     pick[time.Duration](d, 0, 4, 8, 8) * time.Millisecond,
	}
	if seed%5 == 0 {
		d.settings.RabbitMQ, d.settings.Ordered = true, false // Its publisher promises no order.

		// A failed write shows only if further messages follow it soon. A mistyped relay would hold half of them.
		d.settings.Mistyped = false
	}
	kinds := []string{"order", "invoice"}[:pick(d, 1, 2)]
	for range pick(d, 6, 10, 16) {
		d.aggregates = append(d.aggregates, aggregate{pick(d, kinds...), strconv.Itoa(d.IntN(1_000_000))})
	}
	for range rounds {
		d.round()
	}
	d.endWriters()
	d.add(step{do: returnLeases})
	d.add(step{do: settle})
	return d.history
}

// round draws traffic, and then lets the relays catch up.
//
// A failure, a change of leases and the end of an open writer all send a reader back. It then
// finds an event that it had wrongly passed, which hides the mistake. So a round has
// only some of these disturbances, and restarts are rare.
func (d *drawer) round() {
	brokerFails, writersChange := d.oneIn(2), d.oneIn(2)
	if !d.oneIn(4) {
		d.openWriterStep()
	}
	disturbAt := d.IntN(stepsPerRound)
	for i := range stepsPerRound {
		switch {
		case i == disturbAt:
			d.disturbRelays()
		case brokerFails && d.oneIn(20):
			d.failures()
		case writersChange && d.oneIn(3):
			d.openWriterStep()
		case d.oneIn(20):
			d.add(step{do: checkTable})
		default:
			d.shortWriter(1 + d.IntN(3))
		}
	}
	if d.oneIn(3) || d.settings.Replication { // An open writer keeps a relay from returning to the log.
		d.endWriters()
	}
	d.add(step{do: settle})
	if d.oneIn(2) {
		d.outage()
		d.add(step{do: settle})
	}
}

func (d *drawer) disturbRelays() {
	relay := d.IntN(d.settings.Relays)
	switch {
	case d.oneIn(20):
		d.add(step{do: restart, relay: relay})
	case d.settings.Relays > 1 && d.oneIn(8):
		d.add(step{do: freeze, relay: relay})
		d.failures()
		d.add(step{do: thaw, relay: relay})
	case d.oneIn(10):
		d.add(step{do: returnLeases})
	case d.oneIn(2):
		for range 2 {
			d.add(step{do: takeLease, lease: 4 * d.IntN(64)})
		}
	}
}

// outage mixes certain and possible outages. It follows a settle, so that it meets a full
// batch, with successors in the queue behind it.
func (d *drawer) outage() {
	results := make([]result, min(d.settings.Batch, 8)+d.IntN(3))
	for i := range results {
		results[i] = pick(d, brokerDown, paused, paused, unavailable, timedOut)
	}
	d.add(step{do: scriptResults, results: results})
	d.shortWriter(15 + d.IntN(15))
}

// failures draws results of any kind, and some events that meet them.
func (d *drawer) failures() {
	results := make([]result, 1+d.IntN(8))
	for i := range results {
		results[i] = result(d.IntN(int(resultCount)))
	}
	d.add(step{do: scriptResults, results: results})
	d.shortWriter(5 + d.IntN(15))
}

func (d *drawer) shortWriter(events int) {
	const noOpenWriter = -1
	d.add(step{do: writeAndCommit, aggregates: d.freeFor(noOpenWriter, events)})
}

func (d *drawer) openWriterStep() {
	writer := d.IntN(openWriters)
	switch {
	case d.depth[writer] == 0:
		d.nest(writer, begin)
		if d.oneIn(3) { // A rollback to this savepoint releases the writer's lock on the table.
			d.nest(writer, setSavepoint)
		}
		d.write(writer)
	case d.oneIn(3):
		d.write(writer)
	case d.oneIn(4):
		d.nest(writer, setSavepoint)
		d.write(writer)
	default:
		d.endInnermost(writer)
	}
}

func (d *drawer) nest(writer int, do action) {
	d.depth[writer]++
	d.add(step{do: do, writer: writer})
}

func (d *drawer) write(writer int) {
	aggregates := d.freeFor(writer, 1+d.IntN(2))
	for _, a := range aggregates {
		d.heldBy[a] = writer
	}
	d.add(step{do: write, writer: writer, aggregates: aggregates})
}

// endInnermost ends the writer's last savepoint, or else its transaction.
func (d *drawer) endInnermost(writer int) {
	d.depth[writer]--
	if d.depth[writer] > 0 {
		d.add(step{do: pick(d, releaseSavepoint, rollBackSavepoint), writer: writer})
		return
	}
	maps.DeleteFunc(d.heldBy, func(_ aggregate, holder int) bool { return holder == writer })
	d.add(step{do: pick(d, commit, commit, commit, rollBack), writer: writer})
}

func (d *drawer) endWriters() {
	for writer := range openWriters {
		for d.depth[writer] > 0 {
			d.endInnermost(writer)
		}
	}
}

// freeFor draws the aggregates of n events. It returns none if other writers hold them all.
func (d *drawer) freeFor(writer, n int) (drawn []aggregate) {
	free := slices.DeleteFunc(slices.Clone(d.aggregates), func(a aggregate) bool {
		holder, held := d.heldBy[a]
		return held && holder != writer
	})
	for len(free) > 0 && len(drawn) < n {
		drawn = append(drawn, pick(d, free...))
	}
	return drawn
}

func (d *drawer) add(s step) {
	s.pause = pick[time.Duration](d, 0, 2, 6, 12) * time.Millisecond
	d.steps = append(d.steps, s)
}

func (d *drawer) oneIn(n int) bool { return d.IntN(n) == 0 }

func pick[T any](d *drawer, choices ...T) T { return choices[d.IntN(len(choices))] }

// A change to the drawer gives each seed another history. If this test then fails, choose other fixed seeds.
func TestDraw_FixedSeedsCoverEverything(t *testing.T) {
	t.Parallel()

	actions, results, pairs := map[action]bool{}, map[result]bool{}, map[settings]bool{}
	var hasRabbitMQ, restartsAfterTypo bool
	for _, seed := range fixedSeeds() {
		h := draw(seed)
		hasRabbitMQ = hasRabbitMQ || h.settings.RabbitMQ
		require.Equal(t, h, draw(seed), "a seed must fix its history")
		pairs[settings{Replication: h.settings.Replication, Ordered: h.settings.Ordered}] = true
		for _, s := range h.steps {
			actions[s.do] = true
			restartsAfterTypo = restartsAfterTypo || h.settings.Mistyped && s.do == restart
			for _, r := range s.results {
				results[r] = true
			}
		}
	}

	require.Len(t, actions, int(actionCount))
	require.Len(t, results, int(resultCount))
	require.Len(t, pairs, 4, "each engine must meet both kinds of publisher")
	require.True(t, hasRabbitMQ, "a seed must use the real publisher")
	require.True(t, restartsAfterTypo, "a relay must restart after a mistyped one has run")
}
