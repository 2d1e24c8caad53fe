package campaign

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/suites/chaos/wire"
)

const (
	// keyCount is the number of keys, over all partitions of a topic.
	keyCount = 12

	// waveSize is the number of messages in a wave, without their copies.
	waveSize = 60

	// distance is the greatest distance between a message and its copy.
	distance = 12

	// behind is how many messages are queued after the late message of a key.
	behind = 2
)

// One message in this many has the named property. Broken and flaky messages
// occur only in a group with an operator.
const (
	keylessIn = 10
	copiedIn  = 3
	poisonIn  = 20 // A poison message always fails.
	brokenIn  = 15 // A broken message needs a fix and a replay.
	flakyIn   = 5  // A flaky message fails randomly.
)

// undecodable is the kind of a message with an invalid payload.
const undecodable = "undecodable"

// sent is one message as it was published, whatever the number of its copies.
type sent struct {
	message *handler.Message

	// poison is true for a message that can never succeed.
	poison bool

	// notBefore is the due time of a timer, and zero for other messages.
	notBefore time.Time
}

// load makes the messages of a group and remembers them.
type load struct {
	name string

	// decided is true if an operator handles the dead letters.
	decided bool

	// all holds the messages in the order of their first copies.
	all []sent

	rand *rand.Rand
}

func newLoad(name string, decided bool) *load {
	return &load{name: name, decided: decided, rand: rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64()))}
}

func keys() []string {
	all := []string{""}
	for i := range keyCount {
		all = append(all, fmt.Sprintf("key-%02d", i))
	}
	return all
}

// wave makes messages of many kinds, some of them several times.
func (l *load) wave() []*handler.Message {
	type late struct {
		at int
		m  *handler.Message
	}
	var messages []*handler.Message
	var copies []late
	for range waveSize {
		key := fmt.Sprintf("key-%02d", l.rand.IntN(keyCount))
		if l.one(keylessIn) {
			key = ""
		}
		m := l.make(key, l.draw())
		messages = append(messages, m)
		for range 2 {
			if l.one(copiedIn) {
				copies = append(copies, late{len(messages) + l.rand.IntN(distance), m})
			}
		}
		for i := 0; i < len(copies); i++ {
			if copies[i].at <= len(messages) {
				messages = append(messages, copies[i].m)
				copies = append(copies[:i], copies[i+1:]...)
				i--
			}
		}
	}
	for _, c := range copies {
		messages = append(messages, c.m)
	}
	return messages
}

// barrier creates one message per key. In an ordered queue or partition, they
// follow all messages that were in flight at a kill.
func (l *load) barrier() []*handler.Message {
	var messages []*handler.Message
	for _, key := range keys() {
		messages = append(messages, l.make(key, wire.Paid))
	}
	return messages
}

// lateBatch creates n messages that wait for a later attempt, and a few
// successors for each key.
func (l *load) lateBatch(n int) []*handler.Message {
	var messages []*handler.Message
	for _, key := range keys() {
		messages = append(messages, l.make(key, wire.Late))
		for range behind {
			messages = append(messages, l.make(key, wire.Paid))
		}
	}
	for range n - len(keys()) {
		messages = append(messages, l.make("", wire.Late))
	}
	return messages
}

func (l *load) one(in int) bool { return l.rand.IntN(in) == 0 }

// draw chooses the kind of the next message.
func (l *load) draw() string {
	switch {
	case l.one(2 * poisonIn):
		return undecodable
	case l.one(2 * poisonIn):
		return wire.Doomed
	case l.decided && l.one(brokenIn):
		return wire.Broken
	case l.decided && l.one(flakyIn):
		return wire.Flaky
	default:
		return wire.Paid
	}
}

// make makes the next message, of a type of package wire, or undecodable.
func (l *load) make(key, what string) *handler.Message {
	n := len(l.all)
	payload, _ := json.Marshal(wire.Effect{N: n, Amount: 1}) // two numbers always encode
	m := &handler.Message{
		ID:      fmt.Sprintf("evt_%s_%d", l.name, n),
		Type:    what,
		Key:     []byte(key),
		Payload: payload,
		Headers: handler.Headers{{Name: "chaos-filler", Value: []byte(strings.Repeat("x", l.rand.IntN(200)))}},
	}
	if what == undecodable {
		m.Type, m.Payload = wire.Paid, append([]byte{0x00, 0xff, 0xfe, '{'}, payload...)
	}
	l.all = append(l.all, sent{message: m, poison: what == undecodable || what == wire.Doomed})
	return m
}

// numbered returns a copy of m to publish under a number of its own.
func numbered(m *handler.Message, number int) *handler.Message {
	c := *m
	c.Headers = append(handler.Headers{wire.CopyHeader(number)}, m.Headers...)
	return &c
}
