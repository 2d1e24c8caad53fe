// Package services gives tests PostgreSQL, Kafka and RabbitMQ. SEMEL_TEST_DATABASE_URL,
// SEMEL_TEST_KAFKA_BROKERS and SEMEL_TEST_AMQP_URL name running servers.
// "make services-up" starts all three, and writes these variables to .services/env.
//
// Without its variable, PostgreSQL is started for this process when a test first asks
// for it, and so is a Kafka in memory. A test that lacks RabbitMQ or a program is
// skipped, and the make targets list the reasons after a run. With SEMEL_SERVICES=required,
// as in .services/env, nothing is started and such tests fail.
//
// Every test runs by default. [Slow] and [Long] mark the exceptions.
package services

import (
	"errors"
	"io"
	"net"
	"net/url"
	"os"
	"runtime"
	"strings"
	"testing"
	"time"
)

// The variables that name the services.
const (
	PostgresVariable = "SEMEL_TEST_DATABASE_URL"
	KafkaVariable    = "SEMEL_TEST_KAFKA_BROKERS"
	RabbitMQVariable = "SEMEL_TEST_AMQP_URL"
)

// GivenVariable is "1" if the contributor gave a service, as on macOS.
// "make services-up" then writes it to .services/env.
const GivenVariable = "SEMEL_SERVICES_GIVEN"

// ShelfVariable is "1" if the database was started only for tests. Package pgtest then leaves emptied
// schemas in it, for the tests of later processes. A contributor's own database is left clean.
const ShelfVariable = "SEMEL_TEST_SHELF"

// fakeKafkaVariable is "1" if SEMEL_TEST_KAFKA_BROKERS names the Kafka in memory.
const fakeKafkaVariable = "SEMEL_TEST_KFAKE"

// requiredVariable is "required" if a missing service is a failure.
const requiredVariable = "SEMEL_SERVICES"

// IsGiven reports whether a variable names a server.
func IsGiven(variable string) bool { return strings.TrimSpace(os.Getenv(variable)) != "" }

// Postgres returns the connection string of the test database. It fails the test if it can
// get none.
func Postgres(tb testing.TB) string {
	tb.Helper()
	address, err := PostgresURL()
	if err != nil {
		tb.Fatalf("%v", err)
	}
	return address
}

// PostgresURL is [Postgres] for an Example, which has no testing.TB.
func PostgresURL() (string, error) {
	switch {
	case IsGiven(PostgresVariable):
		return strings.TrimSpace(os.Getenv(PostgresVariable)), nil
	case required():
		return "", errors.New("services are required, but " + notSet(PostgresVariable))
	}
	return StartPostgres(io.Discard)
}

// Kafka returns the addresses of the test brokers, after one of them answered. Without
// SEMEL_TEST_KAFKA_BROKERS, it starts a Kafka in memory.
func Kafka(tb testing.TB) []string {
	tb.Helper()
	if !IsGiven(KafkaVariable) && !required() {
		address, err := StartKafka(io.Discard)
		if err != nil {
			tb.Fatalf("%v", err)
		}
		return SplitBrokers(address)
	}
	brokers := SplitBrokers(requireVariable(tb, KafkaVariable))
	requireReachable(tb, KafkaVariable, brokers)
	return brokers
}

// RealKafka is [Kafka] for a test that depends on the behaviour of Apache Kafka itself. The
// Kafka in memory counts as [Missing].
func RealKafka(tb testing.TB) []string {
	tb.Helper()
	if !IsGiven(KafkaVariable) || IsGiven(fakeKafkaVariable) {
		Missing(tb, notSet(KafkaVariable))
	}
	return Kafka(tb)
}

// RabbitMQ returns the URL of the test broker, after it answered.
func RabbitMQ(tb testing.TB) string {
	tb.Helper()
	value := requireVariable(tb, RabbitMQVariable)
	broker, err := url.Parse(value)
	if err != nil { // err holds the URL, and with it the password
		tb.Fatalf("read %s: not a URL; it looks like amqp://user:password@host:5672/", RabbitMQVariable)
	}
	port := broker.Port()
	if port == "" && broker.Scheme == "amqps" {
		port = "5671"
	} else if port == "" {
		port = "5672"
	}
	requireReachable(tb, RabbitMQVariable, []string{net.JoinHostPort(broker.Hostname(), port)})
	return value
}

// SplitBrokers returns the addresses of a comma-separated list.
func SplitBrokers(list string) []string {
	var brokers []string
	for broker := range strings.SplitSeq(list, ",") {
		broker = strings.TrimSpace(broker)
		if broker != "" {
			brokers = append(brokers, broker)
		}
	}
	return brokers
}

func requireVariable(tb testing.TB, variable string) string {
	tb.Helper()
	if !IsGiven(variable) {
		Missing(tb, notSet(variable))
	}
	return os.Getenv(variable)
}

func notSet(variable string) string {
	return variable + " is not set: use 'make test-full', which starts that service"
}

// Missing skips a test that lacks a prerequisite, or fails it if services are
// required.
func Missing(tb testing.TB, what string) {
	tb.Helper()
	if required() {
		tb.Fatalf("services are required, but %s", what)
	}
	tb.Skipf("%s", what)
}

// Unsuitable skips a test that cannot run on a contributor's own server, even if
// services are required. In CI it is [Missing], because all tests must run there.
func Unsuitable(tb testing.TB, what string) {
	tb.Helper()
	if inCI() {
		Missing(tb, what)
	}
	tb.Skipf("%s", what)
}

// NotInstalled ends a test that lacks a program on this machine. Given services
// bring no programs, so with them it is [Unsuitable]. Otherwise it is [Missing].
func NotInstalled(tb testing.TB, what string) {
	tb.Helper()
	if os.Getenv(GivenVariable) == "1" {
		Unsuitable(tb, what)
	}
	Missing(tb, what)
}

// Linux skips a test on other systems. The purpose completes "this test needs Linux to".
func Linux(tb testing.TB, purpose string) {
	tb.Helper()
	if runtime.GOOS != "linux" {
		tb.Skipf("this test needs Linux to %s", purpose)
	}
}

// required reports whether a missing service is a failure.
func required() bool { return os.Getenv(requiredVariable) == "required" }

// inCI reports whether the variable CI has a value other than "false".
func inCI() bool {
	ci := os.Getenv("CI")
	return ci != "" && ci != "false"
}

// requireReachable fails the test unless one of the addresses accepts a
// connection.
func requireReachable(tb testing.TB, variable string, addrs []string) {
	tb.Helper()
	var last error
	for _, addr := range addrs {
		conn, err := net.DialTimeout("tcp", addr, 10*time.Second)
		if err == nil {
			_ = conn.Close()
			return
		}
		last = err
	}
	tb.Fatalf("reach the service that %s names: cannot connect to %s (%v)", variable, strings.Join(addrs, ", "), last)
}
