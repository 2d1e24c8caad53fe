package relayhint

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"net/url"
	"reflect"
	"runtime"
	"strings"

	"github.com/semel-go/semel/handler"
)

// The values of [Destination.System]. Outboxes store them, so they must not change.
const (
	Kafka     = "kafka"
	RabbitMQ  = "rabbitmq"
	JetStream = "jetstream"
	SQS       = "sqs"
	HTTP      = "http"
)

// Identity is the part of a [Destination] that an outbox remembers: the system and, after a space, the target
// if it is known, as in "kafka orders". It omits a broker's addresses, which change while the broker stays the
// same. For HTTP, the host is a part of the target. An empty Identity is an unknown destination.
//
// Outboxes store it, so its form must not change.
type Identity string

// Identity returns the identity of d.
func (d Destination) Identity() Identity {
	switch {
	case d.System == "" || d.Target == "":
		return Identity(d.System)
	case d.System == HTTP && len(d.Addresses) > 0:
		host := strings.TrimSuffix(strings.TrimSuffix(strings.ToLower(d.Addresses[0]), ":443"), ":80")
		return Identity(d.System + " " + host + " " + d.Target)
	}
	return Identity(d.System + " " + d.Target)
}

// Conflicts reports whether two destinations are certainly different. An unknown part conflicts with nothing.
func (i Identity) Conflicts(other Identity) bool {
	system, target, _ := strings.Cut(string(i), " ")
	otherSystem, otherTarget, _ := strings.Cut(string(other), " ")
	differ := func(a, b string) bool { return a != "" && b != "" && a != b }
	return differ(system, otherSystem) || differ(target, otherTarget)
}

// System returns i without its target.
func (i Identity) System() Identity {
	system, _, _ := strings.Cut(string(i), " ")
	return Identity(system)
}

// ByAggregateType is the target of a publisher that routes by aggregate type. The command semel relay may put
// a prefix before it.
const ByAggregateType = "*"

// TargetOf returns the target of a routing function, which is unknown unless the function is outbox.AggregateType.
// It compares the function's name, because a transport may not import that package.
func TargetOf(route func(*handler.Message) string) string {
	if runtime.FuncForPC(reflect.ValueOf(route).Pointer()).Name() == "github.com/semel-go/semel/outbox.AggregateType" {
		return ByAggregateType
	}
	return ""
}

// Endpoint names an HTTP endpoint by its host and a hash of its path, because a path may be a secret.
func Endpoint(u *url.URL) Destination {
	digest := sha256.Sum256([]byte(cmp.Or(u.Path, "/")))
	return Destination{System: HTTP, Addresses: []string{u.Host}, Target: fmt.Sprintf("path#%x", digest[:4])}
}

// Queue names a queue of SQS by the path of its URL, which has its account and its name. If queueURL is empty
// or invalid, the result has only its system.
func Queue(queueURL string) Destination {
	u, err := url.Parse(queueURL)
	if err != nil || u.Host == "" {
		return Destination{System: SQS}
	}
	return Destination{System: SQS, Addresses: []string{u.Host}, Target: strings.Trim(u.Path, "/")}
}
