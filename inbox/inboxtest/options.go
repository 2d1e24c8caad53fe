package inboxtest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Option is an input of [Check]. It can be reused, also concurrently.
type Option func(*settings)

// Messages adds messages. A [handler.Message], or a pointer to one, keeps its
// fields, such as Type, Key and Origin.Topic. A []byte is a raw payload, and any other
// value is encoded as JSON. A message without an id gets one.
func Messages[T any](values ...T) Option {
	return func(s *settings) {
		for _, value := range values {
			s.add(value, nil, len(s.messages))
		}
	}
}

// InOrder is like [Messages], but gives its messages one new key. Every scenario
// delivers them in this order, also if [inbox.Config.Key] gives them different keys.
func InOrder[T any](values ...T) Option {
	return func(s *settings) {
		first := len(s.messages)
		key := fmt.Appendf(nil, "inboxtest-key-%d", first+1)
		for _, value := range values {
			s.add(value, key, first)
		}
	}
}

// Effect adds a query that shows the handler's writes. The order of rows is ignored.
//
// Generated values differ between scenarios. Columns that default to a sequence,
// a clock or a random value are therefore ignored, as are foreign keys to them.
// To compare such a column, select an expression: id::text. Omit other varying
// values from the query, or Check attributes the difference to a mistake.
func Effect(query string) Option {
	return func(s *settings) { s.queries = append(s.queries, query) }
}

// Calls adds a function that returns the number of calls to a fake service so
// far. Count only calls that must not be repeated. The counter must be safe for
// concurrent use.
func Calls(count func() int) Option {
	return func(s *settings) {
		if count == nil {
			s.err = errors.Join(s.err, errors.New("the function passed to Calls is nil"))
		}
		s.counters = append(s.counters, count)
	}
}

// Config sets the consumer's configuration, for example Prepare or TxOptions.
// [Check] overrides Workers and the retry schedule, and replaces [inbox.ViaInbox] with
// [inbox.Strict]. It uses MaxBatch only in its scenario for batches. Without a Logger, nothing is logged.
func Config(config inbox.Config) Option {
	return func(s *settings) { s.config = config }
}

// settings collects the options of one check. It divides the messages into lanes: groups that must keep
// their order, because they share a key or a call of [InOrder].
type settings struct {
	messages []*handler.Message
	laneOf   []int // laneOf has, for each message, the index of the first message of its lane.
	queries  []string
	counters []func() int
	config   inbox.Config
	err      error // err joins the errors of invalid options.
}

// add converts value to a message, and appends it to a lane. lane is the index of that lane's first message.
// A key that is not nil replaces the message's own.
func (s *settings) add(value any, key []byte, lane int) {
	msg, err := messageOf(value)
	number := len(s.messages) + 1
	if err != nil {
		s.err = errors.Join(s.err, fmt.Errorf("encode message %d: %w", number, err))
	}
	if msg.ID == "" {
		msg.ID = fmt.Sprintf("inboxtest-%d", number)
	}
	if key != nil {
		msg.Key = key
	}
	s.messages, s.laneOf = append(s.messages, msg), append(s.laneOf, lane)
}

// messageOf converts value as [Messages] says. It also returns a message with an error.
func messageOf(value any) (_ *handler.Message, err error) {
	var msg handler.Message
	switch v := value.(type) {
	case *handler.Message:
		if v == nil {
			return &msg, errors.New("message is nil")
		}
		msg = *v
	case handler.Message:
		msg = v
	case []byte:
		msg.Payload = v
	default:
		msg.Payload, err = json.Marshal(v)
	}
	return &msg, err
}

func (s *settings) validate() error {
	if len(s.messages) == 0 || len(s.queries) == 0 {
		return errors.Join(s.err, errors.New("a check needs Messages and an Effect"))
	}
	return s.err
}

// withRoutingHint adds a likely cause to the failure of messages that met no fault: a handler that chooses
// its work by topic or type does nothing for a bare payload, or refuses it.
func (s *settings) withRoutingHint(err error) error {
	if slices.ContainsFunc(s.messages, func(msg *handler.Message) bool { return msg.Origin.Topic != "" || msg.Type != "" }) {
		return err
	}
	return fmt.Errorf("%w\n  hint: if the handler reads Origin.Topic or Type, pass values of handler.Message with those fields to Messages", err)
}

// calls returns the sum of the counters that were passed to [Calls].
func (s *settings) calls() (n int) {
	for _, count := range s.counters {
		n += count()
	}
	return n
}

// findLanes gives messages one lane if they share an ordering key or a call of [InOrder].
func (s *settings) findLanes() error {
	firstOfKey := map[string]int{}
	for i, msg := range s.messages {
		key, err := s.keyOf(msg)
		if err != nil {
			return fmt.Errorf("find the key of message %d: %w", i+1, err)
		}
		if first, ok := firstOfKey[key]; ok {
			s.joinLanes(s.laneOf[first], s.laneOf[i])
		} else if key != "" {
			firstOfKey[key] = i
		}
	}
	return nil
}

// joinLanes merges two lanes. The lower index names the result, because that message is its first.
func (s *settings) joinLanes(a, b int) {
	for i, lane := range s.laneOf {
		if lane == max(a, b) {
			s.laneOf[i] = min(a, b)
		}
	}
}

// keyOf returns the key by which the inbox orders msg.
func (s *settings) keyOf(msg *handler.Message) (key string, err error) {
	if s.config.Key == nil {
		return string(msg.Key), nil
	}
	defer func() {
		if value := recover(); value != nil {
			err = fmt.Errorf("the function Config.Key panicked: %v", value)
		}
	}()
	return cmp.Or(string(s.config.Key(msg)), string(msg.Key)), nil
}

// lanes returns the groups of messages that must keep their order. A message without a key has its own lane.
func (s *settings) lanes() [][]*handler.Message {
	lanes := make([][]*handler.Message, len(s.messages))
	for i, lane := range s.laneOf {
		lanes[lane] = append(lanes[lane], s.messages[i])
	}
	return slices.DeleteFunc(lanes, func(lane []*handler.Message) bool { return lane == nil })
}
