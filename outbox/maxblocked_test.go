package outbox_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// More than MaxBlocked aggregates are blocked. The relay publishes nothing new
// until it has loaded them all.
func TestRelay_MoreThanMaxBlocked(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	const aggregates = 40
	for n := range aggregates {
		b.write(t, order(fmt.Sprint(n), 1), order(fmt.Sprint(n), 2))
	}
	b.exec(t, `UPDATE semel.outbox SET next_attempt_at = now() WHERE version = 1`)
	p := &recorder{ordered: true}
	b.relay(t, p, outbox.RelayConfig{MaxBlocked: 5})

	b.awaitPublished(t, 2*aggregates)
	requireOrder(t, p.messages(), 2*aggregates)
}

// A relay starts while one type has far more blocks than it loads. That type publishes nothing, because
// any event may be behind an unknown block. Other types continue, and keep their own blocks.
func TestRelay_RestartAboveMaxBlocked(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const held, invoices = 2500, 4
	b := setup(t)
	events := slices.Concat(orders("invoice", invoices, 1), orders("invoice", invoices, 2), orders("free invoice", 1, 1))
	for i := range events {
		events[i].AggregateType = "invoice"
	}
	b.write(t, slices.Concat(orders("", held, 1), orders("", held, 2), orders("free", 1, 1), events)...)
	b.exec(t, `UPDATE semel.outbox SET quarantined_at = now() WHERE version = 1 AND aggregateid NOT LIKE 'free%'`)
	p, cfg := &recorder{ordered: true}, quick()
	cfg.MaxBlocked = invoices + 1
	b.relay(t, p, cfg)

	b.awaitStates(t, "free invoice0", "published")
	testkit.Never(t, "a further event", time.Second, func() bool { return len(p.messages()) > 1 })

	b.exec(t, `UPDATE semel.outbox SET quarantined_at = NULL WHERE aggregatetype = 'order'`)
	b.awaitPublished(t, 2*held+2)
	requireOrder(t, p.messages(), 2*held+2)
}
