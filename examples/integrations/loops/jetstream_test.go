package loops_test

import (
	"context"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	natsloop "github.com/semel-go/semel/examples/integrations/loops/jetstream"
	"github.com/semel-go/semel/handler"
)

func TestJetStream(t *testing.T) {
	t.Parallel()

	for name, config := range map[string]jetstream.ConsumerConfig{
		"Defaults": {Durable: "shipping"},
		"Ordered":  {Durable: "shipping", MaxAckPending: 1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			runJetStream(t, config)
		})
	}
}

func runJetStream(t *testing.T, config jetstream.ConsumerConfig) {
	srv, err := server.NewServer(&server.Options{DontListen: true, NoSigs: true, JetStream: true, StoreDir: t.TempDir()})
	require.NoError(t, err)
	srv.Start()
	t.Cleanup(srv.Shutdown)
	require.True(t, srv.ReadyForConnections(deadline))
	conn, err := nats.Connect("", nats.InProcessServer(srv))
	require.NoError(t, err)
	t.Cleanup(conn.Close)
	js, err := jetstream.New(conn)
	require.NoError(t, err)
	stream, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "orders"})
	require.NoError(t, err)
	consumer, err := stream.CreateConsumer(t.Context(), config)
	require.NoError(t, err)

	runScenario(t, broker{
		unordered: config.MaxAckPending != 1,
		publish: func(id, payload string) {
			header := jetstream.MsgIDHeader
			if id == "a" { // the server would drop the copies
				header = handler.HeaderID
			}
			_, err := js.PublishMsg(t.Context(), &nats.Msg{Subject: "orders", Header: nats.Header{header: {id}}, Data: []byte(payload)})
			require.NoError(t, err)
		},
		// NumPending would miss a new message: the server counts it only after confirming it.
		unacknowledged: func() int {
			stored, err := stream.Info(t.Context())
			require.NoError(t, err)
			c, err := stream.Consumer(t.Context(), "shipping")
			require.NoError(t, err)
			undelivered := stored.State.LastSeq - c.CachedInfo().Delivered.Stream
			return int(undelivered) + c.CachedInfo().NumAckPending
		},
	}, func(ctx context.Context, s *service) error {
		running, err := consumer.Consume(natsloop.Handler(ctx, s.open(s.ship)))
		if err != nil {
			return err
		}
		closed := running.Closed()
		<-ctx.Done()
		running.Drain()
		<-closed
		return nil
	})
}
