package rabbitmq

import (
	"testing"
	"testing/synctest"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
)

// A pause may end before the subscription notices it. A message that arrived in between
// was requeued, and later messages overtook it. It now waits for the end of the pause.
func TestConsumer_MessageWaitsOutShortPause(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		c := &consumer{Source: NewSource(SourceConfig{}), queue: queueInfo{kind: typeClassic}}
		c.Pause()
		delivers := make(chan bool, 1)
		go func() { delivers <- c.mayDeliver(t.Context(), &amqp.Delivery{Redelivered: true}) }()
		synctest.Wait()
		require.Empty(t, delivers)

		c.Resume()

		require.True(t, <-delivers)
	})
}
