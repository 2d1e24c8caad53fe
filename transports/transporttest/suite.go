package transporttest

import (
	"cmp"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// Transport is a new, empty topic or queue with one consumer group. It must
// accept [Features.MaxPayload] and share messages between two members
// (Kafka: several partitions). The group must also receive messages published
// before its first member joined.
type Transport struct {
	// Publisher publishes to the topic.
	Publisher handler.Publisher

	// NewMember returns a new member of the group that has not been run.
	NewMember func(t testing.TB) Member

	// Interrupt makes the broker unavailable to the publisher and all members, until the suite calls restore.
	// It may restart the broker, or cut its connections. If it is nil, the subtests of outages are skipped.
	Interrupt func() (restore func())

	// Delete deletes the queue, topic or consumer that the members read. If it is nil, its subtest is skipped.
	Delete func()
}

// Member is one source of the group, with functions that inject faults.
type Member struct {
	Source handler.Source

	// Abort simulates a crash: the source acknowledges no more messages. The
	// suite then ignores Run's error. Required by [Features.Abort].
	Abort func()

	// Revoke makes the broker withdraw the member's deliveries, for example by
	// closing its connection. Run may continue or return. Required by
	// [Features.Revoke].
	Revoke func()
}

// Features lists the optional capabilities of a transport, and the limits of its broker. The zero value
// describes a transport that only delivers messages, in any order.
type Features struct {
	// Ordered: messages of one key arrive at one member in publish order.
	Ordered bool

	// KeepsOrder: the source is a [handler.OrderedSource] whose KeepsOrder
	// returns nil.
	KeepsOrder bool

	// OneActive: one member at a time receives messages, and the others are
	// standbys. If false, the members share the messages.
	OneActive bool

	// HeaderOrder: headers arrive in the order they were sent.
	HeaderOrder bool

	// RepeatedHeaders: several headers of one name arrive.
	RepeatedHeaders bool

	// NilHeaders: a header without a value differs from an empty one.
	NilHeaders bool

	// BinaryHeaders: a header's value may be any bytes.
	BinaryHeaders bool

	// BinaryKeys: a key may be any bytes.
	BinaryKeys bool

	// ReservedHeaders: a header arrives even if its name means something to a broker, such as Status
	// on NATS. A forwarded message can have such headers.
	ReservedHeaders bool

	// Tombstones: a nil payload differs from an empty one.
	Tombstones bool

	// Positions: Origin.Position is set.
	Positions bool

	// BrokerTime: Origin.Time is set.
	BrokerTime bool

	// Redelivered: Origin.Redelivered is set on redeliveries.
	Redelivered bool

	// Pause: the source is a [handler.Pauser].
	Pause bool

	// Abort: [Member.Abort] is set.
	Abort bool

	// Revoke: [Member.Revoke] is set, and deliveries have a Revoked channel.
	Revoke bool

	// Backlog: the source is a [handler.BacklogSource].
	Backlog bool

	// DeliveryLimit is the number of deliveries after which the broker drops a message. The source must set
	// [handler.Delivery.NearLimit] before that. Zero means no limit. Other subtests return messages too, so
	// configure the broker for about ten.
	DeliveryLimit int

	// OversizedPayload is the size of a payload that is too large for the broker. Zero skips its subtest.
	OversizedPayload int

	// Deadline bounds every wait for an expected event. Defaults to a minute,
	// because a Kafka consumer group waits for a crashed member's session to expire.
	Deadline time.Duration

	// Lease is the time after which the broker redelivers a message, unless the source renews its
	// lease. Zero means that the broker has no leases. Some subtests wait for three leases, so
	// configure broker and source for about two seconds.
	Lease time.Duration

	// MaxPayload is the size of the largest payload that the suite sends. Its bytes are random,
	// so leave room for their encoding. Defaults to 900,000.
	MaxPayload int

	// LimitedInFlight: while one delivery is in flight, the transport may withhold all further
	// messages. The suite then works with those that arrive. If false, the suite needs up to 30
	// deliveries in flight at once.
	LimitedInFlight bool

	// LimitedPerKey is like LimitedInFlight, but only among the messages of one key, and
	// among those without a key. An example is a FIFO queue of SQS.
	LimitedPerKey bool

	// Deduplicates: the broker confirms and drops a message that is identical to an earlier one.
	Deduplicates bool

	// Duplicates: the broker sometimes delivers a duplicate of a message that is in flight or settled.
	// Each subtest then overlooks one duplicate, and one more for every ten messages. That can hide a
	// single lost acknowledgement, so leave it unset on an emulator that makes no duplicates.
	Duplicates bool

	// TrimsHeaders: a header's value may lose its leading and trailing white space.
	TrimsHeaders bool
}

const (
	defaultDeadline = time.Minute

	// defaultMaxPayload is just below a Kafka broker's default size limit.
	defaultMaxPayload = 900_000

	// quiet is how long a check waits for a forbidden event. A short wait can
	// miss a fault, but cannot cause a false failure.
	quiet = 300 * time.Millisecond
)

// rule is one sentence of the contract and its check.
type rule struct {
	name     string
	sentence string

	// needs names fields of Features, separated by spaces. The rule is skipped unless all of them are set.
	// It may be empty.
	needs string

	// unless names one field of Features. The rule is skipped if that field is set. It may be empty.
	unless string

	check func(t *testing.T, b *bundle)
}

// bundle is the fixture of one subtest.
type bundle struct {
	Transport
	features Features
	copies   copyFilter // used only with Features.Duplicates
}

// Run checks a transport against the contract. Subtests run in parallel, each
// on a transport of its own.
func Run(t *testing.T, newTransport func(t *testing.T) Transport, features Features) {
	t.Helper()
	require.GreaterOrEqual(t, features.Lease, time.Duration(0), "Features.Lease must not be negative")
	require.GreaterOrEqual(t, features.MaxPayload, 0, "Features.MaxPayload must not be negative")
	require.GreaterOrEqual(t, features.DeliveryLimit, 0, "Features.DeliveryLimit must not be negative")
	require.GreaterOrEqual(t, features.OversizedPayload, 0, "Features.OversizedPayload must not be negative")
	for _, r := range rules() {
		t.Run(r.name, func(t *testing.T) {
			t.Parallel()
			r.run(t, newTransport, features)
		})
	}
}

// run checks the rule on a new transport, or skips the test if the rule does not apply.
func (r rule) run(t *testing.T, newTransport func(t *testing.T) Transport, features Features) {
	features.Deadline = cmp.Or(features.Deadline, defaultDeadline)
	features.MaxPayload = cmp.Or(features.MaxPayload, defaultMaxPayload)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("violated contract rule: %s", r.sentence)
		}
	})
	for _, field := range strings.Fields(r.needs) {
		if !features.declare(field) {
			t.Skipf("the transport does not declare Features.%s: %s", field, r.sentence)
		}
	}
	if r.unless != "" && features.declare(r.unless) {
		t.Skipf("the transport declares Features.%s: %s", r.unless, r.sentence)
	}
	r.check(t, &bundle{Transport: newTransport(t), features: features})
}

// declare reports whether the field with this name is set.
func (f Features) declare(field string) bool { return !reflect.ValueOf(f).FieldByName(field).IsZero() }

// limitsKey reports whether a delivery in flight may hold back the other messages of its key.
func (f Features) limitsKey() bool { return f.LimitedInFlight || f.LimitedPerKey }

func rules() []rule {
	return slices.Concat(publishRules(), messageRules(), originRules(), settleRules(), orderRules(), stopRules(), pauseRules(), memberRules(),
		leaseRules(), outageRules())
}

// publish publishes msgs and requires that the broker confirms each.
func (b *bundle) publish(t *testing.T, msgs ...*handler.Message) {
	t.Helper()
	results := b.Publisher.Publish(t.Context(), msgs)
	require.Len(t, results, len(msgs), "Publish returns one result for each message")
	for i, err := range results {
		require.NoError(t, err, "publish message %q", msgs[i].ID)
	}
}
