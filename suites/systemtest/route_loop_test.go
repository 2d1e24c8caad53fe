package systemtest_test

import (
	"encoding/base64"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// The relay published a dead letter's event where its consumer reads. The event
// died too and gave a new one, without end.
func TestRoute_LetterReturns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	cfg := inbox.Config{DeadLetterRoute: "shipping.dead"}
	poisoned := func() *handler.Message {
		return &handler.Message{ID: "evt_1", Type: poisonType, Payload: []byte(`{"type": "` + poisonType + `"}`)}
	}
	eachBroker(t, func(t *testing.T, kind string) {
		b := setup(t, kind, destination{})
		b.relay(t, b.broker)
		cfg := cfg
		if kind == onRabbitMQ { // the relay quarantines a letter for a fixed queue of another name
			cfg.DeadLetterRoute = b.broker.sourceSpec().Queue.Name
		}
		b.start(t, unlessPoisoned, cfg)
		send(t, b.broker, poisoned())
		b.requireRoutedOnce(t)
	})
	t.Run("Webhook", func(t *testing.T) {
		t.Parallel()

		b := setupDatabase(t)
		secret := base64.StdEncoding.EncodeToString([]byte("example-secret-example-secret-32"))
		in := b.inbox(t, b.Pool, unlessPoisoned, cfg)
		hook, err := webhook.NewHandler(nil, webhook.StandardWebhooks(secret), webhook.Config{Accept: in.Process, Logger: b.logger()})
		require.NoError(t, err)
		endpoint := httptest.NewServer(hook)
		t.Cleanup(endpoint.Close)
		publisher, err := webhook.NewPublisher(endpoint.URL+"/"+cfg.DeadLetterRoute, secret, webhook.PublisherConfig{Logger: b.logger()})
		require.NoError(t, err)
		t.Cleanup(publisher.CloseIdleConnections)
		b.relay(t, publisher)
		testkit.Await(t, "an accepted webhook", func() bool { // past its deadline, the endpoint asks for a retry
			return publisher.Publish(t.Context(), []*handler.Message{poisoned()})[0] == nil
		})
		b.requireRoutedOnce(t)
	})
}

// requireRoutedOnce waits until the event of a dead letter has died too, and requires that
// this wrote no further event. A letter and its event would commit together.
func (b *testBundle) requireRoutedOnce(t *testing.T) {
	t.Helper()
	testkit.Await(t, "the letter has returned", func() bool { return len(b.letters(t)) >= 2 })
	var events int
	for _, inState := range b.events(t) { // after a late confirmation, the event waits for a retry
		events += inState
	}
	require.Equal(t, 1, events)
	for _, letter := range b.letters(t) {
		_, routed := letter.Message.Headers.First(dlq.HeaderReason)
		require.Equal(t, !strings.HasSuffix(letter.Message.ID, "evt_1"), routed)
		require.Equal(t, poisonType, letter.Message.Type)
	}
}
