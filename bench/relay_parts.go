package main

import (
	"context"
	"fmt"
	"time"

	"github.com/semel-go/semel/handler"
)

// destination is a topic or queue that relays and plain clients publish to.
type destination interface {
	// client returns the name of the plain client, for the output.
	client() string

	// publishers returns n Semel publishers with one connection each.
	publishers(n int) (publishers []handler.Publisher, done func(), err error)

	// send publishes with the plain client and waits for all confirmations.
	send(ctx context.Context, msgs []*handler.Message) error

	// clear discards the published messages, so that rounds start alike.
	clear() error
}

// relayParts compares relays with their two parts, each measured alone: the
// plain client and the handwritten relay.
func (b *bench) relayParts(ctx context.Context, o destination, n int) (result, error) {
	publishers, done, err := o.publishers(instances)
	if err != nil {
		return result{}, err
	}
	defer done()
	db, err := newDatabase(ctx, relayConns)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	msgs := newMessages(n)
	l, err := db.newBacklog(ctx, "backlog", n, oneByOne(msgs))
	if err != nil {
		return result{}, err
	}
	for _, msg := range msgs {
		msg.OccurredAt = time.Now().UTC() // relayed events carry this header too
	}
	baseline := l.drainedByBaseline(brokerBatch)
	var published, drained []float64
	parts := side{"parts", func(ctx context.Context) (float64, error) {
		if err := o.clear(); err != nil {
			return 0, err
		}
		send, err := timed(n, func() error { return o.send(ctx, msgs) })
		if err != nil {
			return 0, fmt.Errorf("publish with %s: %w", o.client(), err)
		}
		drain, err := baseline(ctx)
		if err != nil {
			return 0, fmt.Errorf("handwritten relay: %w", err)
		}
		published, drained = append(published, send), append(drained, drain)
		return sequentialRate(send, drain), nil
	}}
	r, err := b.pairs(ctx, side{"relays", l.relayedTo(o, publishers)}, parts)
	if err != nil {
		return result{}, err
	}
	r.details = append(r.details,
		fmt.Sprintf("[%s alone %.0f/s, handwritten alone %.0f/s]", o.client(), median(published), median(drained)),
		fmt.Sprintf("%d events of %d bytes, %d relays, batch %d", n, payloadBytes, len(publishers), brokerBatch))
	return r, nil
}

func (l *backlog) relayedTo(o destination, publishers []handler.Publisher) func(context.Context) (float64, error) {
	return l.relayedAfter(brokerBatch, publishers, func(context.Context) (func(), error) { return func() {}, o.clear() })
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
	publishers, done, err := o.publishers(instances)
	if err != nil {
		return result{}, err
	}
	defer done()
	db, err := newDatabase(ctx, relayConns)
	if err != nil {
		return result{}, err
	}
	defer db.drop()
	hot, err := db.newBacklog(ctx, "hot", nHot, newHotMessage)
	if err != nil {
		return result{}, err
	}
	spread, err := db.newBacklog(ctx, "spread", nSpread, newMessage)
	if err != nil {
		return result{}, err
	}
	r, err := b.pairs(ctx, side{"hot", hot.relayedTo(o, publishers)}, side{"spread", spread.relayedTo(o, publishers)})
	r.details = append(r.details, fmt.Sprintf("%d relays; hot: 90%% of %d events in one aggregate, spread: %d events in %d aggregates", len(publishers), nHot, nSpread, accounts))
	return r, err
}
