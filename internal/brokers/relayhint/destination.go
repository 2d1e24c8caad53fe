package relayhint

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/semel-go/semel/handler"
)

// Destination tells other processes where a publisher publishes. It holds no secret. An outbox remembers its
// [Identity]. The addresses serve only for warnings. Relays record it as JSON, so the tags must not change.
type Destination struct {
	// System is a constant such as [Kafka].
	System string `json:"system"`

	// Addresses has the configured hosts. Any of them leads to the destination.
	Addresses []string `json:"addresses"`

	// Target is the topic, exchange, subject, queue or endpoint. For a routing function, see [TargetOf].
	Target string `json:"target,omitempty"`
}

// String returns the destination for a log.
func (d Destination) String() string {
	return strings.TrimSpace(d.System + " " + strings.Join(d.Addresses, ",") + " " + d.Target)
}

// Differs reports whether two destinations seem to be different. It cannot
// recognise one cluster under two sets of addresses.
func (d Destination) Differs(other Destination) bool {
	addressesKnown := len(d.Addresses) > 0 && len(other.Addresses) > 0
	sharesAddress := slices.ContainsFunc(d.Addresses, func(a string) bool { return slices.Contains(other.Addresses, a) })
	return d.Identity().Conflicts(other.Identity()) || addressesKnown && !sharesAddress
}

// Description lets [DestinationOf] find a publisher's destination. The publisher embeds it under an
// unexported alias, which adds nothing to its API.
type Description struct{ known *KnownDestination }

// KnownDestination is the content of a [Description]: the publisher's destination as a whole, and the place
// of each message within it. The relay uses the places to keep dead letters away from the consumers of
// ordinary events.
type KnownDestination struct {
	Name Destination

	// Place names the receiver of a message for an error text, as in: topic "orders".
	Place func(*handler.Message) string

	// Path is the path of an endpoint's URL. It may be a secret, so it is neither recorded nor shown.
	Path string

	// Invalid is the error in the publisher's settings, for which a relay refuses to start. If it is set, the
	// other fields may be empty.
	Invalid error

	// CheckTopology is nil unless the publisher declares a topology, such as exchanges. It makes the publisher
	// connect, and waits until each of the broker's nodes has been tried, or ctx ends. It returns an error only
	// while that topology conflicts with the broker's, and so never for an outage.
	CheckTopology func(ctx context.Context) error
}

// Record returns k.Name as JSON. If k is nil, it returns "".
func (k *KnownDestination) Record() string {
	if k == nil {
		return ""
	}
	text, err := json.Marshal(k.Name)
	if err != nil {
		return ""
	}
	return string(text)
}

// Identity returns the identity of k.Name. If k is nil, it returns "".
func (k *KnownDestination) Identity() Identity {
	if k == nil {
		return ""
	}
	return k.Name.Identity()
}

// Describe returns a description for a publisher to embed.
func Describe(known KnownDestination) Description { return Description{&known} }

func (d Description) destination() *KnownDestination { return d.known }

// DestinationOf returns the destination of a publisher, or nil if it is not one of Semel's.
// The code that has created the publisher may change the result before the publisher's first use. The
// command semel relay does so to set the target.
func DestinationOf(publisher handler.Publisher) *KnownDestination {
	if described, ok := publisher.(interface{ destination() *KnownDestination }); ok {
		return described.destination()
	}
	if wrapper, ok := publisher.(interface{ SemelWrapped() handler.Publisher }); ok { // the wrapper of telemetry/otel
		return DestinationOf(wrapper.SemelWrapped())
	}
	return nil
}

// HeaderReason is dlq.HeaderReason, which a relay may not import.
const HeaderReason = "semel-reason"

// IsDeadLetter reports whether msg is the event of a dead letter. It ignores the case of
// header names, because HTTP changes it.
func IsDeadLetter(msg *handler.Message) bool {
	return slices.ContainsFunc(msg.Headers, func(h handler.Header) bool { return strings.EqualFold(h.Name, HeaderReason) })
}
