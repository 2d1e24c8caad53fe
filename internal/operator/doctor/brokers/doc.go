// Package brokers checks Kafka and RabbitMQ for settings that could lose or
// duplicate messages. Examples are a topic that keeps messages for longer than the
// consumer remembers their ids, and a queue that drops messages. It changes nothing.
//
// It is separate from package doctor, which the console imports, so that users
// of the console compile no broker client.
package brokers
