package brokertest

import (
	"context"
	"crypto/rand"
	"testing"
	"time"

	"github.com/semel-go/semel/handler"
)

// Destination is a [Topic] or a [Queue].
type Destination interface {
	handler.Publisher

	// Waiting returns the number of unacknowledged messages. RabbitMQ excludes
	// those that a consumer holds.
	Waiting(ctx context.Context) (int, error)

	// Remove deletes the topic or queue, and closes its connections.
	Remove(ctx context.Context) error
}

func uniqueName() string { return "semel-test-" + rand.Text() }

// removeAfter removes d when the test ends.
func removeAfter(tb testing.TB, d Destination) {
	tb.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		if err := d.Remove(ctx); err != nil {
			tb.Error(err)
		}
	})
}
