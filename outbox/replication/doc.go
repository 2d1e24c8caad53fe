// Package replication lets a relay follow PostgreSQL's log instead of polling.
//
// A commit then reaches the relay at once, without a wake-up from its writer:
//
//	relay, err := outbox.NewRelay(pool, publisher, outbox.RelayConfig{Engine: replication.Engine{}})
//
// # Guarantees
//
// They are those of [outbox.Relay]. The log only names the new events. The relay
// loads each row by its id, so it never publishes an invisible or discarded event.
//
// The relay polls at its start, after its shards have changed, and while it has a
// backlog. It also polls while the log is unavailable or lags, and after a
// transaction with more than 1,000 events. [outbox.Stats] shows the current source.
//
// The engine shortens the delay of events, and does not raise the throughput. The
// updates that mark rows as published limit the relay, with or without the engine. A server without
// a free core drains a backlog slower with the engine, because it also decodes those updates.
//
// # Requirements
//
// The server needs wal_level = logical, or from PostgreSQL 19 on at least replica. The role
// needs the REPLICATION attribute. The engine creates a publication of the outbox's inserts. If the
// role lacks permission to do that, the relay logs the necessary statements, and which roles can run
// them.
//
// Each relay uses one more connection and a temporary slot, which ends with that
// connection. A relay takes no slot unless two slots and two WAL senders remain
// free for standbys and backups. It takes none while synchronous_standby_names
// contains "*", because the server would count the relay as a standby. If the "*"
// appears later, the server at once takes the relay's last confirmation for that of
// a standby. So a relay never confirms a commit that still waits for a real standby.
//
// If a requirement is missing, the relay logs it, polls, and tries again.
//
// The role that creates the publication must own the outbox, and needs CREATE on the database. If a
// "*" appears while the relay runs, as in Patroni's strict mode, the relay gives up its slot and
// polls.
//
// After a restart, a restore or a failover, the relay reads the table and creates a new slot.
// Creating a slot waits until all running write transactions have ended.
//
// # Retained WAL
//
// A stopped relay, a failed event and an unavailable broker retain no WAL. The
// server drops the slot of a frozen relay after a minute, or after a shorter
// wal_sender_timeout.
//
// An open writing transaction makes every logical slot retain the WAL since its
// start. Set max_slot_wal_keep_size to bound that: the relay replaces a lost slot.
package replication
