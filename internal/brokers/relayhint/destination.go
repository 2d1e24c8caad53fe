package relayhint

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/semel-go/semel/handler"
)

// Destination tells other processes where a publisher publishes. The relay and the command semel doctor use
// it only to warn, for example if two relays of one outbox have different destinations. It holds no secret.
// Relays record it as JSON, so the tags must not change.
type Destination struct {
	// System is "kafka", "rabbitmq" or "http".
	System string `json:"system"`

	// Addresses has the configured hosts. Any of them leads to the destination.
	Addresses []string `json:"addresses"`

	// Target is the topic, exchange or endpoint. It is empty if a function chooses it.
	Target string `json:"target,omitempty"`
}

// String returns the destination for a log.
func (d Destination) String() string {
	return strings.TrimSpace(d.System + " " + strings.Join(d.Addresses, ",") + " " + d.Target)
}

// Differs reports whether two destinations seem to be different. It cannot
// recognise one cluster under two sets of addresses.
func (d Destination) Differs(other Destination) bool {
	sharesAddress := slices.ContainsFunc(d.Addresses, func(a string) bool { return slices.Contains(other.Addresses, a) })
	targetsKnown := d.Target != "" && other.Target != ""
	return d.System != other.System || !sharesAddress || targetsKnown && d.Target != other.Target
}

// Description lets [DestinationOf] find a publisher's destination. The publisher embeds it under an
// unexported alias, which adds nothing to its API.
type Description struct{ known *KnownDestination }

// KnownDestination is the content of a [Description]: the publisher's destination as a whole, and the place
// of each message within it. The relay uses the places to warn if dead letters go to the same place as
// ordinary events.
type KnownDestination struct {
	Name Destination

	// Place returns the topic, exchange, queue or endpoint that receives a message.
	Place func(*handler.Message) string

	// OnePlace is set if Place has the same result for all messages.
	OnePlace bool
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

// headerReason is dlq.HeaderReason, which a relay may not import.
const headerReason = "semel-reason"

// IsDeadLetter reports whether msg is the event of a dead letter. It ignores the case of
// header names, because HTTP changes it.
func IsDeadLetter(msg *handler.Message) bool {
	return slices.ContainsFunc(msg.Headers, func(h handler.Header) bool { return strings.EqualFold(h.Name, headerReason) })
}
