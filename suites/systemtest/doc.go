// Package systemtest tests the guarantees end to end, on real Kafka, RabbitMQ
// and PostgreSQL. It covers outages, kills, bad input and providers' payloads. It
// contains only tests.
//
// Behaviour common to both brokers is tested through eachBroker.
package systemtest
