package rabbitmq_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// A slow network delayed each confirm beyond the attempt, and the retries filled
// it with copies. A retry now takes the late confirm, and sends again only after a failure.
func TestPublisher_LateConfirm(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		release func(*testConn)
		want    int // messages in the queue
	}{
		{name: "Arrives", release: func(conn *testConn) { conn.blockReads(false) }, want: 2},
		{name: "IsLost", release: func(conn *testConn) { _ = conn.Close() }, want: 3},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			var network testNetwork
			p := b.newPublisher(t, rabbitmq.PublisherConfig{Dial: network.dial})
			publish := func(ctx context.Context, id string) error { return p.Publish(ctx, []*handler.Message{{ID: id}})[0] }
			require.NoError(t, publish(t.Context(), "first"))
			network.each(func(conn *testConn) { conn.blockReads(true) })
			attempt, endAttempt := context.WithCancel(t.Context())
			failed := make(chan error, 1)
			go func() { failed <- publish(attempt, "late") }()
			testkit.Await(t, "the broker has the message", func() bool { return b.ready(t) == 2 })
			endAttempt()
			require.True(t, handler.IsUnavailable(<-failed))

			network.each(tt.release)

			testkit.Await(t, "a retry succeeds", func() bool { return publish(t.Context(), "late") == nil })
			require.Equal(t, tt.want, b.ready(t))
		})
	}
}
