package outbox_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

func TestRelay_Ready(t *testing.T) {
	t.Parallel()

	b := setup(t)

	require.NoError(t, b.idle(t, outbox.RelayConfig{}).Ready(t.Context()))
	require.ErrorIs(t, b.idle(t, outbox.RelayConfig{Schema: "never_migrated"}).Ready(t.Context()), schema.ErrOutdated)
}

// A relay that has stopped publishing for a damaged outbox is not ready, although the database answers.
func TestRelay_NotReadyUntilTheOutboxIsRepaired(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	relay := b.relay(t, &recorder{answer: func(context.Context, *handler.Message) error {
		return handler.Unavailable(errors.New("no broker"))
	}}, outbox.RelayConfig{})
	b.write(t, order("1", 1), order("1", 2))
	b.awaitLeases(t, 64)
	require.NoError(t, relay.Ready(t.Context()))

	b.exec(t, `ALTER SEQUENCE semel.outbox_seq_seq RESTART`)
	testkit.Await(t, "an unready relay", func() bool { return relay.Ready(t.Context()) != nil })

	b.exec(t, `SELECT setval('outbox_seq_seq', (SELECT max(seq) FROM semel.outbox))`)
	require.NoError(t, relay.Ready(t.Context()))
}
