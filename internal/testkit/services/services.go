// Package services locates PostgreSQL, Kafka and RabbitMQ for tests, through
// DATABASE_URL, KAFKA_BROKERS and AMQP_URL. "make services-up" starts the
// services and writes these variables to .services/env.
//
// If its variable is unset, a test is skipped. It fails instead when CI or
// SEMEL_SERVICES=required is set. scripts/gotest.sh lists the reasons of such
// skips after a run.
package services

import (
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
	PostgresVariable = "DATABASE_URL"
	KafkaVariable    = "KAFKA_BROKERS"
	RabbitMQVariable = "AMQP_URL"
)

// GivenVariable is "1" if the contributor gave a service, as on macOS.
// "make services-up" then writes it to .services/env.
const GivenVariable = "SEMEL_SERVICES_GIVEN"

// Postgres returns the connection string of the test database.
func Postgres(tb testing.TB) string {
	tb.Helper()
	return requireVariable(tb, PostgresVariable)
}

// Kafka returns the addresses of the test brokers, after one of them answered.
func Kafka(tb testing.TB) []string {
	tb.Helper()
	brokers := SplitBrokers(requireVariable(tb, KafkaVariable))
	requireReachable(tb, KafkaVariable, brokers)
	return brokers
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
	value := os.Getenv(variable)
	if strings.TrimSpace(value) != "" {
		return value
	}
	Missing(tb, variable+" is not set: use 'make test-full', which starts that service")
	return ""
}

// Missing skips a test that lacks a prerequisite, or fails it if services are
// required.
func Missing(tb testing.TB, what string) {
	tb.Helper()
	if required() {
		tb.Fatalf("services are required, but %s", what)
	}
	tb.Skipf("SKIPPED, PROVES NOTHING: %s", what)
}

// Unsuitable skips a test that cannot run on a contributor's own server, even if
// services are required. In CI it fails the test, as [Missing] does.
func Unsuitable(tb testing.TB, what string) {
	tb.Helper()
	if inCI() {
		Missing(tb, what)
	}
	tb.Skipf("SKIPPED, PROVES NOTHING: %s", what)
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
		tb.Skipf("SKIPPED, PROVES NOTHING: this test needs Linux to %s", purpose)
	}
}

// required reports whether a missing service is a failure.
func required() bool { return os.Getenv("SEMEL_SERVICES") == "required" || inCI() }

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
