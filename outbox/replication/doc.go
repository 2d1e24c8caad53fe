// Package replication lets an outbox relay find new events in PostgreSQL's write-ahead log (WAL),
// instead of polling the outbox table.
//
// The relay then learns of each commit immediately, even if the program that wrote the event does
// not wake it up. To enable this, set the relay's Engine:
//
//	relay, err := outbox.NewRelay(pool, publisher, outbox.RelayConfig{Engine: replication.Engine{}})
//
// # Guarantees
//
// The guarantees are the same as for any [outbox.Relay]. The relay uses the log only to learn the
// ids of new events. It then loads each event from the table, so it never publishes an event that
// is not yet visible or that has been discarded.
//
// The relay still polls in these situations:
//
//   - At startup, and after its shards (its share of the outbox) have changed.
//   - While it has a backlog of events.
//   - While the log is unavailable or is lagging.
//   - After a transaction that has written more than 1,000 events.
//
// [outbox.Stats] shows whether the relay is currently polling or reading the log.
//
// This engine publishes events sooner, but it does not increase throughput. With or without it, the
// relay is limited by the updates that mark events as published. The server also has to decode
// those updates for replication, so a server without a free core works through a backlog more
// slowly with this engine.
//
// # Requirements
//
// If one of the following requirements is not met, the relay logs the problem, falls back to
// polling, and tries again later.
//
//   - The server needs wal_level = logical. From PostgreSQL 19 on, replica is sufficient.
//   - The relay's role needs the REPLICATION attribute.
//   - The engine creates a publication for the inserts into the outbox. The role that creates it
//     must own the outbox table, and needs CREATE on the database. If the relay's role lacks these
//     privileges, the relay logs the necessary statements, and the roles that can run them.
//   - Each relay uses one additional connection, and a temporary replication slot that is dropped
//     when that connection closes. A relay creates its slot only if two slots and two WAL senders
//     remain free for standbys and backups.
//   - The setting synchronous_standby_names must not contain "*", because the server would then
//     count the relay as a standby.
//
// A "*" can also appear while the relay is running, for example in Patroni's strict mode. The relay
// then gives up its slot and polls. However, the server immediately treats the relay's last
// confirmation as the confirmation of a standby. To make that harmless, a relay never confirms a
// commit that is still waiting for a real standby.
//
// After a restart, a restore or a failover, the relay reads the table, and creates a new slot.
// PostgreSQL finishes creating a slot only when all running write transactions have ended.
//
// # Retained WAL
//
// A stopped relay, a failed event or an unavailable broker does not make the server retain WAL. If
// a relay freezes, the server drops its slot after a minute, or after wal_sender_timeout if that is
// shorter.
//
// While a write transaction is open, every logical slot retains all WAL since the beginning of that
// transaction. You can limit this with max_slot_wal_keep_size. If the relay's slot is lost because
// of that limit, the relay creates a new one.
package replication
