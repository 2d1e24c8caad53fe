// Package brokertest administers Kafka and RabbitMQ for tests. It creates topics
// and users. It starts private RabbitMQ nodes, clusters of both brokers, and a Kafka
// with TLS and ACLs.
//
// It is separate from package services because it imports the broker clients.
// "go mod tidy" follows the imports of a dependency's tests. In services, the
// clients would enter the go.sum of every program that imports dedup.
package brokertest
