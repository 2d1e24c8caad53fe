package brokertest_test

import (
	"fmt"
	"net"
	"runtime"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// fakeTB records whether a helper fails or skips its test.
type fakeTB struct {
	testing.TB
	failed, skipped string
}

func (f *fakeTB) Helper() {}

func (f *fakeTB) Fatalf(format string, args ...any) {
	f.failed = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func (f *fakeTB) Skipf(format string, args ...any) {
	f.skipped = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// run calls f with a new fakeTB.
func run(f func(tb testing.TB)) *fakeTB {
	tb := new(fakeTB)
	done := make(chan struct{})
	go func() {
		defer close(done)
		f(tb)
	}()
	<-done
	return tb
}

// Users cannot be created on an external broker. The test is skipped, so that make test-full
// passes on a contributor's own broker. In CI it fails.
func TestRabbitMQUser_ForeignBroker(t *testing.T) { // changes the environment: not parallel
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	t.Setenv(services.RabbitMQVariable, "amqp://guest:s3cret@"+listener.Addr().String()+"/")
	tests := []struct {
		name, ci   string
		wantFailed bool
	}{
		{name: "Laptop"},
		{name: "CI", ci: "true", wantFailed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv("CI", tt.ci)
			t.Setenv("SEMEL_SERVICES", "required")

			tb := run(func(tb testing.TB) { brokertest.RabbitMQUser(tb, "secret", "", "", "") })

			require.Equal(t, tt.wantFailed, tb.failed != "", tb.failed)
			require.Equal(t, !tt.wantFailed, tb.skipped != "", tb.skipped)
			require.Contains(t, tb.failed+tb.skipped, "make services-up")
			require.NotContains(t, tb.failed+tb.skipped, "s3cret")
		})
	}
}

// A killed node restarts at the same address with its queues.
func TestRabbitMQNode_KilledAndStarted(t *testing.T) {
	t.Parallel()
	services.Long(t)

	node := brokertest.NewRabbitMQNode(t)
	url := node.URL
	conn, err := amqp.Dial(url)
	require.NoError(t, err)
	ch, err := conn.Channel()
	require.NoError(t, err)
	_, err = ch.QueueDeclare("q", true, false, false, false, nil)
	require.NoError(t, err)
	node.Remember(t)

	node.Kill(t)
	_, err = amqp.Dial(url)
	require.Error(t, err)
	node.Start(t)

	require.Equal(t, url, node.URL)
	_ = conn.Close() // connected to the killed node
	conn, err = amqp.Dial(url)
	require.NoError(t, err)
	ch, err = conn.Channel()
	require.NoError(t, err)
	_, err = ch.QueueDeclarePassive("q", true, false, false, false, nil)
	require.NoError(t, err)
	require.NoError(t, conn.Close())
}
