package relayhint

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/semel-go/semel/handler"
)

// This file lets Semel's publishers tell a relay where they publish. The relay
// and the doctor use that only to warn. The destination of any other publisher is unknown.

// Destination identifies a destination for other processes. It holds no secret. Relays record it
// as JSON, so the tags must not change.
type Destination struct {
	// System is "kafka", "rabbitmq" or "http".
	System string `json:"system"`

	// Addresses has the configured hosts. Any of them leads to the destination.
	Addresses []string `json:"addresses"`

	// Target is the topic, exchange or endpoint. It is empty if a function chooses it.
	Target string `json:"target,omitempty"`
}

// String returns the name for a log.
func (n Destination) String() string {
	return strings.TrimSpace(n.System + " " + strings.Join(n.Addresses, ",") + " " + n.Target)
}

// Differs reports whether two names seem to mean different destinations. It cannot
// recognise one cluster under two sets of addresses.
func (n Destination) Differs(other Destination) bool {
	sharesAddress := slices.ContainsFunc(n.Addresses, func(a string) bool { return slices.Contains(other.Addresses, a) })
	targetsKnown := n.Target != "" && other.Target != ""
	return n.System != other.System || !sharesAddress || targetsKnown && n.Target != other.Target
}

// Description describes a publisher's destination. The publisher embeds it under an
// unexported alias, which adds nothing to its API.
type Description struct{ known *Known }

// Known is the content of a [Description].
type Known struct {
	Name Destination

	// Place returns the topic, exchange, queue or endpoint that receives a message.
	Place func(*handler.Message) string

	// OnePlace is set if Place has the same result for all messages.
	OnePlace bool
}

// Record returns the name as JSON. If k is nil, it returns "".
func (k *Known) Record() string {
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
func Describe(known Known) Description { return Description{&known} }

func (d Description) destination() *Known { return d.known }

// DestinationOf returns the destination of a publisher, or nil if it is unknown. The publisher's
// creator may refine the result before its first use.
func DestinationOf(publisher handler.Publisher) *Known {
	if described, ok := publisher.(interface{ destination() *Known }); ok {
		return described.destination()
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
