-- Returns the entries that this session has read from index $1, and the columns of server.sql.
-- Locks: nothing.
SELECT
    coalesce(pg_stat_get_xact_tuples_returned(to_regclass($1::text)), 0),
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
