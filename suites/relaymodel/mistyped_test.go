package relaymodel_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/outbox"
)

func toTopic(topic string) relayhint.Description {
	return relayhint.Describe(relayhint.KnownDestination{
		Name:  relayhint.Destination{System: relayhint.Kafka, Target: topic},
		Place: func(*handler.Message) string { return topic },
	})
}

// missingTopic refuses every message.
type missingTopic struct{ relayhint.Description }

func (missingTopic) Publish(_ context.Context, msgs []*handler.Message) []error {
	return slices.Repeat([]error{errors.New("unknown topic")}, len(msgs))
}

// startMistyped starts the outbox's first relay, whose topic has a typo. It shares the events with the corrected
// relays until the first settle, which stands for the end of their rolling deploy. They must start beside it,
// and restart at any time.
func (w *world) startMistyped(url string, logger *slog.Logger) {
	pool, err := pgxpool.New(w.t.Context(), url+"&pool_max_conns=4")
	require.NoError(w.t, err)
	w.t.Cleanup(pool.Close)
	relay, err := outbox.NewRelay(pool, missingTopic{toTopic("ordres")}, relayConfig("mistyped", w.settings, logger))
	require.NoError(w.t, err)

	ctx, cancel := context.WithCancel(w.t.Context())
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()
	w.stopMistyped = sync.OnceFunc(func() {
		cancel()
		require.NoError(w.t, <-done, "%s: the mistyped relay has ended its service", promiseBroken)
	})
	w.t.Cleanup(w.stopMistyped)
	testkit.Await(w.t, "the mistyped relay joins", func() (joined bool) {
		require.NoError(w.t, w.pool.QueryRow(ctx, `SELECT count(*) > 0 FROM semel.relays`).Scan(&joined))
		return joined
	})
}
