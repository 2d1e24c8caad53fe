// Package doctor checks a database for settings that could lose or duplicate
// messages. Examples are asynchronous commits, and retries that outlast the
// retention. It changes nothing. The checks of Kafka and RabbitMQ are in the
// subpackage brokers.
//
// Each check has its own file, reads through a small interface and returns
// [Finding] values. A check that cannot run returns a finding too.
package doctor
