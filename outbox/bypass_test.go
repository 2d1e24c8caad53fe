package outbox_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// The backlog of two slow aggregates fills the queue again and again. Other aggregates pass
// it, and the two lose neither an event nor their order.
func TestRelay_BypassKeepsOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const rounds, perRound = 3, 100
	b, answers := setup(t), make(chan struct{}, 2*rounds*perRound)
	p := &recorder{answer: func(_ context.Context, msg *handler.Message) error {
		if isBad(msg) {
			select {
			case <-answers:
			case <-t.Context().Done():
			}
		}
		return nil
	}}
	b.relay(t, p, outbox.RelayConfig{Batch: 10, Window: 20})
	for round := range rounds {
		var events []outbox.Event
		for i := range perRound {
			events = append(events, orders("bad", 2, int64(round*perRound+i+1))...)
		}
		b.write(t, append(events, order(fmt.Sprint(round), 1))...)
		b.awaitStates(t, fmt.Sprint(round), "published")
		for range perRound {
			answers <- struct{}{}
		}
		b.awaitPublished(t, (round+1)*(perRound+1))
	}
	close(answers)

	b.awaitPublished(t, rounds*(2*perRound+1))
	requireOrder(t, p.messages(), rounds*(2*perRound+1))
}
