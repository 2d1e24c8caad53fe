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
// The doctor compares synchronous_standby_names with the clients that stream the WAL. It is a
// problem if fewer listed clients are ready than the setting needs, because commits then wait.
// So is a * that matches a client which is no standby, such as Debezium. If the setting names
// such a client, or the role may not see the clients' state, the result is "not checked".
//
// If the setting is empty and the connection string expects a failover, the result is "not checked"
// too. It is a warning if an asynchronous standby is connected, which may be only a read replica.
// A string with several hosts gets a warning if it lacks a parameter, or has a timeout above 5 s.
// The settings neon.tenant_id and neon.timeline_id excuse fsync = off.
package doctor
