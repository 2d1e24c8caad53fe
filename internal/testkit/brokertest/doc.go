// Package brokertest administers Kafka and RabbitMQ for tests. It creates topics,
// queues and users. It starts private RabbitMQ nodes, clusters of both brokers, and
// a Kafka with TLS and ACLs.
//
// A test calls [NewTopic] or [NewQueue]. A program creates its [Destination] from a
// [TopicAddress] or a [QueueAddress], and removes it. A child process needs only the
// address to build its source.
//
// It is separate from package services because it imports the broker clients.
// "go mod tidy" follows the imports of a dependency's tests. In services, the
// clients would enter the go.sum of every program that imports dedup.
package brokertest
