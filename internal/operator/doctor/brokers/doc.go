// Package brokers checks Kafka and RabbitMQ for settings that could lose or
// duplicate messages. Examples are a topic that outlasts the retention, and a
// queue that drops messages. It changes nothing.
//
// It is separate from package doctor, which the console imports, so that users
// of the console compile no broker client.
package brokers
