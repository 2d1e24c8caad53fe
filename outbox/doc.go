// Package outbox writes events in the same transaction as the change that they
// describe, and publishes them afterwards.
//
// A service cannot update its database and notify a broker atomically: the
// second step may never happen. So [Write] stores the event as a row, which
// commits or rolls back with the change. A [Relay] reads the rows and publishes
// each at least once, always under the same id. Events of one aggregate are
// published in the order written.
//
// A sequence number, assigned on insert, defines that order. Writers of one
// aggregate must therefore exclude each other before they write. They can
// update its row, check a version, or call [Lock] if they only insert.
//
// Payloads are stored unchanged unless the [Writer] has a codec
// ([Writer.WithCodec]). Then the relay needs it too ([RelayConfig.Codec]), and
// direct readers of the table, such as Debezium, see encoded payloads.
//
// Writers in other languages call the SQL function outbox_write, see
// docs/guides/outbox.md.
package outbox
