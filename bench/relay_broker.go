package main

import (
	"bytes"
	"context"
	"fmt"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
)

// destination is a topic or queue that relays and plain clients publish to.
type destination interface {
	// publishers returns n Semel publishers with one connection each.
	publishers(n int) (publishers []handler.Publisher, done func(), err error)

	// plainClient returns the client of one handwritten relay, with its own connection.
	plainClient() (publish handwritten.PublishFunc, done func(), err error)

	// take returns the messages that have arrived since its last call.
	take(ctx context.Context) ([]*handler.Message, error)
}

// againstHandwrittenRelays compares Semel's relays with handwritten ones, from the table to the broker.
func (b *bench) againstHandwrittenRelays(ctx context.Context, o destination, n int) (result, error) {
	n = max(n, 4*confirmWindow) // of a backlog that fits into the window, only the marks would be timed
	db, err := newDatabase(ctx, relayConns)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	msgs := b.newMessages(n)
	l, err := db.newBacklog(ctx, "backlog", n, oneByOne(msgs))
	if err != nil {
		return result{}, err
	}
	ours, theirs := side{"relays", l.relayedTo(o)}, side{"handwritten", l.drainedTo(o)}
	r, err := b.compareWarm(ctx, ratio(rateFormat), delivering(o, msgs, ours), delivering(o, msgs, theirs))
	r.details = append(r.details, fmt.Sprintf("%d of each, batch %d, %d events of %d bytes", instances, brokerBatch, n, b.payload))
	return r, err
}

// relayedTo returns a side that publishes the backlog with Semel's relays and publishers.
func (l *backlog) relayedTo(o destination) func(context.Context) (float64, error) {
	return func(ctx context.Context) (float64, error) {
		publishers, done, err := o.publishers(instances)
		if err != nil {
			return 0, err
		}
		defer done()
		return l.relayed(brokerBatch, publishers)(ctx)
	}
}

// drainedTo returns a side that publishes the backlog with handwritten relays and plain clients.
func (l *backlog) drainedTo(o destination) func(context.Context) (float64, error) {
	return func(ctx context.Context) (float64, error) {
		var clients []handwritten.PublishFunc
		for range instances {
			publish, done, err := o.plainClient()
			if err != nil {
				return 0, err
			}
			defer done()
			clients = append(clients, publish)
		}
		return l.drainedThrough(brokerBatch, clients)(ctx)
	}
}

// delivering wraps s to fail a round after which the broker does not have each of msgs
// exactly once. The check is not timed.
func delivering(o destination, msgs []*handler.Message, s side) side {
	return side{s.name, func(ctx context.Context) (float64, error) {
		rate, err := s.measure(ctx)
		if err != nil {
			return 0, err
		}
		ctx, restore := labelled(ctx, "check")
		defer restore()
		ctx, cancel := context.WithTimeout(ctx, drainTimeout)
		defer cancel()
		arrived, err := o.take(ctx)
		if err != nil {
			return 0, fmt.Errorf("read the published events: %w", err)
		}
		return rate, checkDelivery(msgs, arrived)
	}}
}

func checkDelivery(written, arrived []*handler.Message) error {
	missing := make(map[string]*handler.Message, len(written))
	for _, msg := range written {
		missing[msg.ID] = msg
	}
	for _, got := range arrived {
		want, ok := missing[got.ID]
		if !ok {
			return fmt.Errorf("event %q arrived twice, or was never written", got.ID)
		}
		if got.Type != want.Type || !bytes.Equal(got.Key, want.Key) || !bytes.Equal(got.Payload, want.Payload) {
			return fmt.Errorf("event %q arrived with another type, key or payload", got.ID)
		}
		delete(missing, got.ID)
	}
	if len(missing) > 0 {
		return fmt.Errorf("%d of %d events did not arrive", len(missing), len(written))
	}
	return nil
}

// oneByOne returns a function that yields msgs in order.
func oneByOne(msgs []*handler.Message) func() *handler.Message {
	i := 0
	return func() *handler.Message {
		i++
		return msgs[i-1]
	}
}

// hotAgainstSpread compares relays on two backlogs: one with a hot aggregate,
// and one spread evenly over all aggregates.
func (b *bench) hotAgainstSpread(ctx context.Context, o destination, nHot, nSpread int) (result, error) {
	db, err := newDatabase(ctx, relayConns)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	hotMsgs, spreadMsgs := make([]*handler.Message, nHot), newMessages(nSpread)
	for i := range hotMsgs {
		hotMsgs[i] = newHotMessage()
	}
	hot, err := db.newBacklog(ctx, "hot", nHot, oneByOne(hotMsgs))
	if err != nil {
		return result{}, err
	}
	spread, err := db.newBacklog(ctx, "spread", nSpread, oneByOne(spreadMsgs))
	if err != nil {
		return result{}, err
	}
	r, err := b.pairs(ctx, delivering(o, hotMsgs, side{"hot", hot.relayedTo(o)}), delivering(o, spreadMsgs, side{"spread", spread.relayedTo(o)}))
	r.details = append(r.details, fmt.Sprintf("%d relays; hot: 90%% of %d events in one aggregate, spread: %d events in %d aggregates", instances, nHot, nSpread, accounts))
	return r, err
}
