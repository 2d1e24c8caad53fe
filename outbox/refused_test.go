package outbox_test

import (
	"fmt"
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// A constraint of the user refuses the mark of one event. All events were marked in one
// statement, so none was marked, and the relay stopped when its memory was full.
func TestRelay_MarkOfOneRowRefused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `ALTER TABLE semel.outbox ADD CONSTRAINT no_bad CHECK (aggregateid <> 'bad' OR published_at IS NULL)`)
	events := []outbox.Event{order("first", 1), order("bad", 1)}
	for i := range 10 {
		events = append(events, order(fmt.Sprint(i), 1))
	}
	b.write(t, events...)
	p, log, cfg := &recorder{ordered: true}, &testkit.Log{}, quick()
	cfg.Logger = log.Logger(slog.LevelInfo)
	b.relay(t, p, cfg)

	b.awaitPublished(t, 11)
	b.write(t, order("later", 1))
	b.awaitPublished(t, 12)
	require.Eventually(t, func() bool { return log.Has("cannot record the results of some events", "no_bad") }, deadline, tick)

	b.exec(t, `ALTER TABLE semel.outbox DROP CONSTRAINT no_bad`)
	b.awaitPublished(t, 13)
	requireOrder(t, p.messages(), 13)
}
