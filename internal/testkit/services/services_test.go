package services_test

import (
	"fmt"
	"net"
	"runtime"
	"testing"

	"github.com/stretchr/testify/require"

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

func TestRabbitMQ_Unset(t *testing.T) { // changes the environment: not parallel
	tests := []struct {
		name, ci, required string
		wantFailed         bool
	}{
		{name: "Laptop"},
		{name: "CI", ci: "true"},
		{name: "Required", required: "required", wantFailed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv(services.RabbitMQVariable, "")
			t.Setenv("CI", tt.ci)
			t.Setenv("SEMEL_SERVICES", tt.required)

			tb := run(func(tb testing.TB) { services.RabbitMQ(tb) })

			if tt.wantFailed {
				require.Contains(t, tb.failed, services.RabbitMQVariable)
				require.Empty(t, tb.skipped)
			} else {
				require.Contains(t, tb.skipped, services.RabbitMQVariable)
				require.Empty(t, tb.failed)
			}
		})
	}
}

func TestNotInstalled(t *testing.T) { // changes the environment: not parallel
	tests := []struct {
		name, given, ci string
		wantFailed      bool
	}{
		{name: "StartedServices", wantFailed: true},
		{name: "GivenServices", given: "1"},
		{name: "CISwitchedOff", given: "1", ci: "false"},
		{name: "GivenServicesInCI", given: "1", ci: "true", wantFailed: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv("SEMEL_SERVICES", "required")
			t.Setenv(services.GivenVariable, tt.given)
			t.Setenv("CI", tt.ci)

			tb := run(func(tb testing.TB) { services.NotInstalled(tb, "psql is not installed") })

			require.Equal(t, tt.wantFailed, tb.failed != "")
			require.Contains(t, tb.failed+tb.skipped, "psql is not installed")
		})
	}
}

func TestKafka(t *testing.T) {
	listener, silent := listen(t), closedPort

	t.Setenv(services.KafkaVariable, silent+", "+listener)
	require.Equal(t, []string{silent, listener}, services.Kafka(t))

	t.Setenv(services.KafkaVariable, silent)
	tb := run(func(tb testing.TB) { services.Kafka(tb) })
	require.Contains(t, tb.failed, services.KafkaVariable)
	require.Contains(t, tb.failed, silent)
}

func TestRealKafka(t *testing.T) { // changes the environment: not parallel
	t.Setenv(services.KafkaVariable, listen(t))
	t.Setenv("SEMEL_TEST_KFAKE", "")
	require.Zero(t, *run(func(tb testing.TB) { services.RealKafka(tb) }))

	t.Setenv("SEMEL_TEST_KFAKE", "1")
	tb := run(func(tb testing.TB) { services.RealKafka(tb) })
	require.Contains(t, tb.failed+tb.skipped, "make test-full")
}

func TestRabbitMQ(t *testing.T) {
	answering := "amqp://user:secret@" + listen(t) + "/"
	t.Setenv(services.RabbitMQVariable, answering)
	require.Equal(t, answering, services.RabbitMQ(t))

	for _, url := range []string{"amqp://user:secret@" + closedPort + "/", "amqp://user:secret@%zz/", "amqp://user:secret\x7f@host/"} {
		t.Setenv(services.RabbitMQVariable, url)
		tb := run(func(tb testing.TB) { services.RabbitMQ(tb) })
		require.Contains(t, tb.failed, services.RabbitMQVariable)
		require.NotContains(t, tb.failed, "secret")
	}
}

func listen(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().String()
}

// closedPort is outside the range from which other tests get their ports.
const closedPort = "127.0.0.1:1"
