// Package kafkaconn holds the settings with which the command semel connects to Kafka:
// brokers, TLS and the login. [Flags] declares and checks them, and a [Cluster] creates clients.
package kafkaconn
