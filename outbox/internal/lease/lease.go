// Package lease tracks the shards that one relay owns. It does no I/O, and its
// types are not safe for concurrent use.
//
// The database assigns each aggregate to one of 256 shards. A lease covers four
// adjacent shards, so there are 64 leases. The epoch of a lease rises each time a
// relay acquires it. Writing a result checks the epoch, so a former owner
// can record nothing.
package lease

import (
	"iter"
	"math/bits"
)

const (
	shardsEach = 4  // shardsEach is the number of shards in one lease.
	count      = 64 // count is the number of leases, and of the bits in a Set.
)

// ID names a lease by its first shard.
type ID int16

// Of returns the lease that covers a shard.
func Of(shard int16) ID { return ID(shard - shard%shardsEach) }

func (id ID) index() uint { return uint(id) / shardsEach }

// Set is a set of leases, with one bit for each. The operators |, & and &^ give
// the union, the intersection and the difference.
type Set uint64

// SetOf returns the set of these leases.
func SetOf(ids ...ID) (s Set) {
	for _, id := range ids {
		s |= 1 << id.index()
	}
	return s
}

// Share returns the adjacent leases that one relay should own. rank is its index in the sorted list
// of live relays. The sizes of the shares differ by at most one lease.
func Share(rank, relays int) (s Set) {
	for i := rank * count / relays; i < (rank+1)*count/relays; i++ {
		s |= 1 << i
	}
	return s
}

// Has reports whether the lease is in the set.
func (s Set) Has(id ID) bool { return s&(1<<id.index()) != 0 }

// All iterates over the leases in ascending order.
func (s Set) All() iter.Seq[ID] {
	return func(yield func(ID) bool) {
		for left := uint64(s); left != 0; left &= left - 1 { // Each step clears the lowest set bit.
			if !yield(ID(bits.TrailingZeros64(left) * shardsEach)) {
				return
			}
		}
	}
}

// FirstShards returns the first shard of each lease, by which SQL statements identify it.
func (s Set) FirstShards() (shards []int16) {
	for id := range s.All() {
		shards = append(shards, int16(id))
	}
	return shards
}

// Span is the shard range of adjacent leases. One statement reads one span.
type Span struct {
	Lo, Hi int16 // Lo and Hi are its first and its last shard.
	Leases Set
}

// Spans merges adjacent leases into as few spans as possible.
func (s Set) Spans() (spans []Span) {
	for id := range s.All() {
		if len(spans) == 0 || spans[len(spans)-1].Hi+1 != int16(id) {
			spans = append(spans, Span{Lo: int16(id)})
		}
		last := &spans[len(spans)-1]
		last.Hi = int16(id) + shardsEach - 1
		last.Leases |= SetOf(id)
	}
	return spans
}

// Grant is one period of ownership of a lease.
type Grant struct {
	Lease ID
	Epoch int64
}

// Grants holds at most one grant for each lease. Its zero value is empty. It is
// an array, because each event needs several lookups.
type Grants struct {
	leases Set
	epochs [count]int64
}

// Add adds a grant. It reports false, and changes nothing, if g has the same lease
// under another epoch.
func (g *Grants) Add(grant Grant) bool {
	if g.leases.Has(grant.Lease) {
		return g.Has(grant)
	}
	g.leases |= SetOf(grant.Lease)
	g.epochs[grant.Lease.index()] = grant.Epoch
	return true
}

// Has reports whether g has this lease under this epoch.
func (g *Grants) Has(grant Grant) bool {
	return g.leases.Has(grant.Lease) && g.epochs[grant.Lease.index()] == grant.Epoch
}

// Of returns the grant of a lease. If g lacks the lease, the epoch is 0, which
// no owner has.
func (g *Grants) Of(id ID) Grant {
	if !g.leases.Has(id) {
		return Grant{Lease: id}
	}
	return Grant{Lease: id, Epoch: g.epochs[id.index()]}
}

// Leases returns the leases of the grants.
func (g *Grants) Leases() Set { return g.leases }

// Epochs returns the epochs in the order of [Set.FirstShards].
func (g *Grants) Epochs() (epochs []int64) {
	for id := range g.leases.All() {
		epochs = append(epochs, g.epochs[id.index()])
	}
	return epochs
}

// Only returns a copy with the grants of these leases.
func (g *Grants) Only(leases Set) *Grants {
	return &Grants{leases: g.leases & leases, epochs: g.epochs}
}
