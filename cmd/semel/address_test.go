package main_test

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// trap is a server that counts connections and closes them. It stands in for PostgreSQL's
// default server and for every broker, so that a misread address reaches nothing else.
type trap struct {
	address string
	env     []string
	dials   atomic.Int32
}

func newTrap(t *testing.T) *trap {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	s := &trap{address: listener.Addr().String()}
	host, port, _ := strings.Cut(s.address, ":")
	s.env = []string{"PGHOST=" + host, "PGPORT=" + port, "WEBHOOK_SECRET=" + signingSecret}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			s.dials.Add(1)
			_ = conn.Close()
		}
	}()
	return s
}

// fill replaces TRAP in texts with the trap's address.
func (s *trap) fill(texts ...string) (filled []string) {
	for _, text := range texts {
		filled = append(filled, strings.ReplaceAll(text, "TRAP", s.address))
	}
	return filled
}

// semel runs the program with one more variable. Its database is the trap, unless the variable names another.
func (s *trap) semel(t *testing.T, variable string, args ...string) (output string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	cmd := program(ctx, "postgres://"+s.address+"/db", s.fill(args...)...)
	cmd.Env = append(append(cmd.Env, s.env...), s.fill(variable)...)
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// An env file leaves quotes, a space or a carriage return around the connection string.
// The command reads the string, and does not dial the default server.
func TestAddress_DatabaseIsRead(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db, s := pgtest.New(t), newTrap(t)
	for _, form := range []string{`"%"`, `'%'`, " %", "%\r", "\ufeff\"%\"\r\n", "“%”"} {
		address := strings.Replace(form, "%", db.URL, 1)

		output, code := s.semel(t, "DATABASE_URL="+address, "migrate", "status", "-schema", db.Schema)
		require.Zero(t, code, "%q: %s", form, output)
		output, code = s.semel(t, "DATABASE_URL=", "migrate", "status", "-schema", db.Schema, "-database", address)
		require.Zero(t, code, "%q: %s", form, output)
	}
	require.Zero(t, s.dials.Load())
}

// A broker's address has quotes, a carriage return or the scheme of another tool.
// The relay starts with the address that was meant.
func TestAddress_BrokerIsRead(t *testing.T) {
	t.Parallel()

	for name, tt := range map[string]struct{ variable, want string }{
		"Kafka":    {"KAFKA_BROKERS=\"PLAINTEXT://TRAP, kafka://TRAP/\"\r", "kafka TRAP,TRAP"},
		"RabbitMQ": {"AMQP_URL='amqp://user:hunter2@TRAP/'\r", "rabbitmq 127.0.0.1"},
		"Nodes":    {"AMQP_URL=amqp://user:hunter2@TRAP, TRAP/", "rabbitmq 127.0.0.1,127.0.0.1"},
		"HTTP":     {"WEBHOOK_URL= \"http://user:hunter2@TRAP/hook\"\r", "http TRAP"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newTrap(t)

			p := startRelay(t, pgtest.New(t), append(s.fill(tt.variable), s.env...))

			testkit.Await(t, "the relay's first line", func() bool { return strings.Contains(p.stderr.String(), "\n") })
			require.Contains(t, p.stderr.String(), s.fill(`"broker":"` + tt.want + `"`)[0])
			p.stop(t, syscall.SIGTERM)
			require.NotContains(t, p.stderr.String(), "hunter2")
		})
	}
}

// An address has the form of another tool, or a password that is not escaped.
// The command refuses it before it connects, and does not print the password.
func TestAddress_Refused(t *testing.T) {
	t.Parallel()

	const (
		database   = "read the connection string in $DATABASE_URL"
		kafka      = "read the brokers in $KAFKA_BROKERS"
		management = "doctor -queues orders"
	)
	tests := []struct{ name, variable, command, want string }{
		{"JDBC", "DATABASE_URL=jdbc:postgresql://TRAP/db?user=u&password=hunter2", "dlq list", "remove jdbc:"},
		{"JDBCInAPool", "DATABASE_URL=jdbc:postgresql://u:hunter2@TRAP/db?ssl=true", "relay -kafka TRAP", "remove jdbc:"},
		{"SQLAlchemy", "DATABASE_URL=postgresql+asyncpg://u:hunter2@TRAP/db?ssl=require", "doctor", database},
		{"OneQuote", `DATABASE_URL="postgres://u:hunter2@TRAP/db?sslmode=disable`, "dlq list", database},
		{"Assignment", "DATABASE_URL=DATABASE_URL=postgres://u:hunter2@TRAP/db", "dlq list", database},
		{"DotNet", "DATABASE_URL=Host=127.0.0.1;Username=u;Password=hunter2", "dlq list", database},
		{"OtherKeywords", "DATABASE_URL=Server=127.0.0.1 Password=hunter2", "dlq list", database},
		{"EmptyUser", "DATABASE_URL=user= password=hunter2", "dlq list", database},
		{"URLAsName", "DATABASE_URL=dbname=postgres://u:hunter2@TRAP/db", "dlq list", database},
		{"NoQuestionMark", "DATABASE_URL=postgres://TRAP/db&password=hunter2", "dlq list", database},
		{"SlashInPassword", "DATABASE_URL=postgres://TRAP/hunter2@TRAP/db", "dlq list", database},
		{"Blank", "DATABASE_URL= \r", "dlq list", "no database"},
		{"BlankFlag", "KAFKA_BROKERS=", `dlq list -database ""`, "no database"},
		{"FlagAndValueInOne", "KAFKA_BROKERS=", "dlq list -databasepostgres://u:hunter2@TRAP/db", "not defined"},

		{"KafkaLogin", "KAFKA_BROKERS=kafka://u:hunter2@TRAP", "relay", kafka},
		{"KafkaLoginInDoctor", "KAFKA_BROKERS=kafka://u:hunter2@TRAP", "doctor", kafka},
		{"KafkaWithoutTLS", "KAFKA_BROKERS=SSL://TRAP", "relay", "-kafka-tls"},
		{"KafkaWithoutLogin", "KAFKA_BROKERS=SASL_SSL://TRAP", "relay -kafka-tls", "-kafka-login"},
		{"KafkaOtherScheme", "KAFKA_BROKERS=http://TRAP", "relay", kafka},
		{"EventHubs", "KAFKA_BROKERS=Endpoint=sb://TRAP/;SharedAccessKey=hunter2", "relay", kafka},

		{"AMQPWithOneSlash", "AMQP_URL=amqp:/u:hunter2@TRAP/", "relay", "read the URL in $AMQP_URL"},
		{"AMQPHashInPassword", "AMQP_URL=amqp://TRAP#hunter2@TRAP/", "relay", "read the URL in $AMQP_URL"},
		{"AMQPSlashInPassword", "AMQP_URL=amqp://TRAP/hunter2@TRAP/", "relay", "read the URL in $AMQP_URL"},
		{"AMQPNodesWithSemicolon", "AMQP_URL=amqp://u:hunter2@TRAP/;amqp://u:hunter2@TRAP/", "relay", "separate nodes by commas"},
		{"AMQPNodesWithOneUser", "AMQP_URL=amqp://u:hunter2@TRAP/,amqp://TRAP/", "relay", "give a user in each URL"},
		{"ManagementNodesWithSemicolon", "AMQP_MANAGEMENT_URL=http://u:hunter2@TRAP/;TRAP", management, "separate nodes by commas"},
		{"HTTPHashInPassword", "WEBHOOK_URL=http://TRAP#hunter2@TRAP/", "relay", "the URL in $WEBHOOK_URL"},
		{"TwoEndpoints", "WEBHOOK_URL=http://TRAP/a,http://u:hunter2@TRAP/b", "relay", "the URL in $WEBHOOK_URL"},
		{"ManagementSlashInPassword", "AMQP_MANAGEMENT_URL=http://TRAP/hunter2@TRAP", management, "the URL of the management API"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			s := newTrap(t)

			output, code := s.semel(t, tt.variable, strings.Fields(tt.command)...)

			require.Zero(t, s.dials.Load(), output)
			require.NotZero(t, code)
			require.Contains(t, output, tt.want)
			require.NotContains(t, output, "hunter2")
		})
	}
}
