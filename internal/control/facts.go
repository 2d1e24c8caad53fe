package control

import (
	"slices"

	"github.com/semel-go/semel/handler"
)

// Facts are the properties of a source that an inbox or a service must know before it runs that source.
type Facts struct {
	// Places are the places that the source reads, each once.
	Places []Place

	// Topics is the number of topics of a Kafka source.
	Topics int

	// Buckets is the buckets.Range of a Kafka source, and nil for other sources. The inbox checks it before it
	// runs any timer. Invalid is the error of that source's settings, which Run has not reported by then.
	Buckets *BucketRange
	Invalid error

	// ChecksStart is set if the source may refuse its start, and otherwise calls [EndStartCheck].
	ChecksStart bool

	// InMemory is set for a source that embeds [InMemory].
	InMemory bool
}

// BucketRange has the fields of buckets.Range, which this package must not import.
type BucketRange = struct{ First, Last, Count int }

// Description holds the facts of a source. The source embeds it under an unexported alias, so [FactsOf] can
// reach them and the source's public API does not grow.
type Description struct {
	source handler.Source
	facts  *Facts // a pointer, so that the source's type stays comparable
}

// Describe returns the Description for src to embed.
func Describe(src handler.Source, facts Facts) Description { return Description{src, &facts} }

func (d *Description) described() Description { return *d }

// InMemory is the [Description] of package memory's source. The fact is in the type, so that it also holds
// for a wrapper whose source is still nil.
type InMemory struct{ Description }

func (InMemory) isInMemory() {}

// FactsOf returns the facts of src. They are empty unless src is one of Semel's sources, or embeds one.
// A wrapper never has ChecksStart, because it may run its source much later.
func FactsOf(src handler.Source) (facts Facts) {
	if d := descriptionOf(src); d.facts != nil {
		facts = *d.facts
		facts.ChecksStart = facts.ChecksStart && d.source == src
	}
	_, facts.InMemory = src.(interface{ isInMemory() })
	return facts
}

func descriptionOf(src handler.Source) Description {
	describer, ok := src.(interface{ described() Description })
	if !ok {
		return Description{}
	}
	defer func() { _ = recover() }() // a wrapper may embed a source that is still nil
	return describer.described()
}

// Place is a queue, or a topic in a consumer group. The readers of one place divide its messages.
type Place struct {
	// Name describes the place in an error, such as `queue "orders"`.
	Name string

	// Brokers returns texts that identify the place's broker, such as the addresses of its nodes. It returns
	// none if the source's settings do not tell. The texts may hold secrets, and the call may be slow.
	Brokers func() []string
}

// Is reports whether p and other are certainly one place.
func (p Place) Is(other Place) bool {
	if p.Name != other.Name {
		return false
	}
	brokers := other.Brokers()
	return slices.ContainsFunc(p.Brokers(), func(broker string) bool { return slices.Contains(brokers, broker) })
}
