// Package doctor checks a database for settings that could lose or duplicate
// messages. Examples are asynchronous commits, and retries that outlast the
// retention. It changes nothing. The checks of Kafka and RabbitMQ are in the
// subpackage brokers.
//
// Each check has its own file, reads through a small interface and returns
// [Finding] values. A check that cannot run returns a finding too. The list in
// checks.go says which checks the command and the console run.
//
// # Standbys
//
// The doctor compares synchronous_standby_names with the clients that stream the WAL. It reports a
// problem if fewer listed clients are ready than the setting needs, because commits then wait.
// It also reports a problem if a * matches a client that is no standby, such as Debezium. If the setting
// names such a client, or the role may not see the clients' state, the result is "not checked".
//
// A connection string with several hosts or with target_session_attrs shows that its user expects a
// failover. If the setting is then empty, the result is "not checked" too: a managed service may replicate
// the disk instead, which no query can detect. If an asynchronous standby is connected in that case, the
// result is a [Warning]. It is not a [Problem], because that standby may be only a read replica.
//
// A connection string with several hosts gets a warning if it lacks a parameter that a failover needs, or
// has a timeout above 5 s.
//
// The doctor accepts fsync = off on Neon, whose storage service keeps the commits. It recognises Neon by the
// settings neon.tenant_id and neon.timeline_id.
package doctor
