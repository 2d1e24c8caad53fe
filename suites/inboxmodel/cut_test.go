package inboxmodel_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The connection breaks at an arbitrary point (pgx#1223). The test
// cuts before and after each protocol message of the client, and before each
// reply. No effect is lost or doubled, and no connection leaks. Only a cut in
// the handler's own statement spends an attempt. A dead letter and its event
// commit atomically.
func TestCut(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	process := func(t *testing.T, b *cutBundle, msg *handler.Message, want handler.Outcome) {
		outcome, err := b.in.Process(t.Context(), msg)
		require.NoError(t, err)
		require.Equal(t, want, outcome)
	}
	typed := func(id, typ string) *handler.Message {
		return &handler.Message{ID: id, Type: typ, Key: []byte("k"), Payload: []byte(`{"id":1}`)}
	}
	routed := inbox.Config{DeadLetterRoute: route}
	replay := func(ctx context.Context, t *testing.T, b *cutBundle, id string) (handler.Outcome, error) {
		var letter int64
		require.NoError(t, b.Pool.QueryRow(ctx, `SELECT id FROM dead_letters WHERE message_text = $1`, id).Scan(&letter))
		return b.in.Replay(ctx, letter)
	}
	tests := []cutScenario{
		{name: "Handled", typ: succeeds, outcome: handler.Processed, rowCounts: rowCounts{effects: 1}},
		{
			name: "HandledCold", typ: succeeds, cold: true, outcome: handler.Processed, rowCounts: rowCounts{effects: 1},
		},
		{
			name: "HandledWithPrepare", typ: succeeds, outcome: handler.Processed, rowCounts: rowCounts{effects: 1},
			cfg: inbox.Config{Prepare: func(context.Context, *handler.Message) error { return nil }},
		},
		{
			name: "Duplicate", typ: succeeds, outcome: handler.Duplicate, rowCounts: rowCounts{effects: 1},
			prepare: func(t *testing.T, b *cutBundle, id string) {
				process(t, b, typed(id, succeeds), handler.Processed)
			},
		},
		{
			name: "Mismatch", typ: succeeds, outcome: handler.Mismatch, rowCounts: rowCounts{effects: 1, letters: 1, copies: 1},
			inDoubt: rowCounts{effects: 1, letters: 1, copies: 2},
			prepare: func(t *testing.T, b *cutBundle, id string) {
				process(t, b, &handler.Message{ID: id, Type: succeeds, Payload: []byte("another")}, handler.Processed)
			},
		},
		{name: "RetriedInPlace", typ: failsOnce, outcome: handler.Processed, attempts: 1, rowCounts: rowCounts{effects: 1}},
		{name: "Permanent", typ: failsPermanently, outcome: handler.Dead, attempts: 1, rowCounts: rowCounts{letters: 1, copies: 1, attempts: 1}},
		{
			name: "Exhausted", typ: failsAlways, cfg: inbox.Config{QuickAttempts: 2},
			outcome: handler.Dead, attempts: 2, rowCounts: rowCounts{letters: 1, copies: 1, attempts: 2},
		},
		{
			name: "HandledColdWithRoute", typ: succeeds, cold: true, cfg: routed, outcome: handler.Processed, rowCounts: rowCounts{effects: 1},
		},
		{
			name: "PermanentWithRoute", typ: failsPermanently, cfg: routed,
			outcome: handler.Dead, attempts: 1, rowCounts: rowCounts{letters: 1, copies: 1, attempts: 1, events: 1},
		},
		{
			name: "MismatchWithRoute", typ: succeeds, cfg: routed, outcome: handler.Mismatch,
			rowCounts: rowCounts{effects: 1, letters: 1, copies: 1, events: 1}, inDoubt: rowCounts{effects: 1, letters: 1, copies: 2, events: 1},
			prepare: func(t *testing.T, b *cutBundle, id string) {
				process(t, b, &handler.Message{ID: id, Type: succeeds, Payload: []byte("another")}, handler.Processed)
			},
		},
		{
			name: "FailedReplayWithRoute", typ: failsPermanently, cfg: routed, outcome: handler.Dead, attempts: 1, act: replay,
			rowCounts: rowCounts{letters: 1, copies: 1, attempts: 2, events: 2},
			prepare: func(t *testing.T, b *cutBundle, id string) {
				process(t, b, typed(id, failsPermanently), handler.Dead)
			},
		},
		{
			name: "Replay", typ: failsUntilFixed, outcome: handler.Processed, rowCounts: rowCounts{effects: 1}, act: replay,
			prepare: func(t *testing.T, b *cutBundle, id string) {
				process(t, b, typed(id, failsUntilFixed), handler.Dead)
			},
		},
		{
			name: "FailedReplay", typ: failsPermanently, outcome: handler.Dead, attempts: 1, act: replay,
			rowCounts: rowCounts{letters: 1, copies: 1, attempts: 2},
			prepare: func(t *testing.T, b *cutBundle, id string) {
				process(t, b, typed(id, failsPermanently), handler.Dead)
			},
		},
	}
	for _, tt := range services.Sample(tests, 1) {
		if tt.act == nil {
			tt.act = func(ctx context.Context, _ *testing.T, b *cutBundle, id string) (handler.Outcome, error) {
				return b.in.Process(ctx, typed(id, tt.typ))
			}
		}
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupCuts(t)
			if !tt.cold {
				b.open(t, "shipping", tt.cfg)
			}
			sent, answered := tt.count(t, b, faultproxy.FromClient), tt.count(t, b, faultproxy.FromServer)
			before := tt.sweep(t, b, faultproxy.FromClient, faultproxy.Before, sent)
			after := tt.sweep(t, b, faultproxy.FromClient, faultproxy.After, sent)
			unanswered := tt.sweep(t, b, faultproxy.FromServer, faultproxy.Before, answered)
			t.Logf("CUT scenario=%s statements=%d before=%d after=%d unanswered=%d lost=0 doubled=0",
				tt.name, len(sent), before, after, unanswered)
		})
	}
}
