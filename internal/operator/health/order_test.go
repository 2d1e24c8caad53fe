package health_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/scenes"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A consumer had the ordering Strict, but its producer sent no keys. The messages ran out of
// order without a word.
func TestAlarms_Keyless(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	keyed := ofType("order.paid")
	keyless := message(func(m *handler.Message) { m.Key = nil })
	timer := message(func(m *handler.Message) { m.Key, m.Origin.Transport = nil, "timer" })
	skipped := message(func(m *handler.Message) { m.Key, m.Type = nil, "order.viewed" })
	type burst struct {
		n   int
		one traffic
	}
	tests := []struct {
		name      string
		ordering  inbox.Ordering
		bursts    []burst
		wantAlarm bool
		wantLogs  int
	}{
		{name: "NoKeys", ordering: inbox.Strict, bursts: []burst{{25, keyless}}, wantAlarm: true, wantLogs: 1},
		{name: "Trickle", ordering: inbox.Strict, bursts: []burst{{10, keyless}, {10, keyless}}, wantAlarm: true, wantLogs: 1},
		{name: "ProducerDropsTheKey", ordering: inbox.Strict, bursts: []burst{{1, keyed}, {10, keyless}, {10, keyless}}, wantAlarm: true},
		{name: "Mended", ordering: inbox.Strict, bursts: []burst{{20, keyless}, {1, keyed}}, wantLogs: 1},
		{name: "Few", ordering: inbox.Strict, bursts: []burst{{19, keyless}}},
		{name: "OneBurst", ordering: inbox.Strict, bursts: []burst{{1, keyed}, {20, keyless}}},
		{name: "UsualMix", ordering: inbox.Strict, bursts: []burst{{1, keyless}, {1, keyed}, {10, keyless}, {10, keyless}}},
		{name: "Timers", ordering: inbox.Strict, bursts: []burst{{20, timer}}},
		{name: "Skipped", ordering: inbox.Strict, bursts: []burst{{20, skipped}}},
		{name: "BestEffort", ordering: inbox.BestEffort, bursts: []burst{{20, keyless}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			r := newReplica(t, pgtest.New(t), inbox.Config{Ordering: tt.ordering})

			for _, b := range tt.bursts {
				r.gets(t, b.n, b.one, 3*time.Minute)
			}

			if tt.wantAlarm {
				require.Equal(t, []health.Kind{health.Unordered}, needed(read(t, r.db)))
			} else {
				require.Empty(t, needed(read(t, r.db)))
			}
			require.Equal(t, tt.wantLogs, strings.Count(r.log.String(), "the Ordering setting has no effect"))
		})
	}
}

// sharedQueue is a source that promises order, and finds that it cannot keep it.
type sharedQueue struct{ endAlarm chan func() }

func (sharedQueue) KeepsOrder() error { return nil }

func (q sharedQueue) Run(ctx context.Context, _ handler.Sink) error {
	q.endAlarm <- control.AlarmUnordered(ctx, "queue orders", errors.New("3 consumers compete"))
	<-ctx.Done()
	return nil
}

func TestAlarms_UnorderedSource(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	r := newReplica(t, pgtest.New(t), inbox.Config{Ordering: inbox.Strict})
	queue := sharedQueue{endAlarm: make(chan func(), 1)}
	scenes.Run(t, func(ctx context.Context) error { return r.in.Run(ctx, queue) })
	end := <-queue.endAlarm

	r.gets(t, 1, ofType("order.paid"), 0)
	require.Equal(t, []health.Kind{health.Unordered}, needed(read(t, r.db)), "a message with a key does not end this alarm")

	end()
	require.NoError(t, r.in.FlushActivity(t.Context()))
	require.Empty(t, needed(read(t, r.db)))
}
