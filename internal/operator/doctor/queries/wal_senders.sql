-- Lists the server's WAL senders: the client's name, its sync_state, and whether it may be a standby.
-- A logical client is connected to a database, which a standby is not. A client that only stores
-- the WAL replays none. Without pg_read_all_stats, sync_state and replay_lsn are NULL.
-- Locks: nothing. Reads the server's statistics only.
SELECT
    coalesce(r.application_name, ''),
    coalesce(r.sync_state, ''),
    a.datid IS NULL AND (r.sync_state IS NULL OR r.replay_lsn IS NOT NULL)
FROM pg_catalog.pg_stat_replication AS r
JOIN pg_catalog.pg_stat_activity AS a USING (pid)
ORDER BY 1
