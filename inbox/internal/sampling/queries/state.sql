-- Returns whether the server is a standby, the time up to which consumer $1 is purged, and durable.Columns.
-- It must follow records.sql, so that it sees each purge whose deletions that one saw.
-- Locks: nothing. Index: consumers_pkey.
SELECT
    pg_is_in_recovery(),
    (SELECT timestamptz_send(c.purged_before) FROM semel.consumers AS c WHERE c.id = $1::int),
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
