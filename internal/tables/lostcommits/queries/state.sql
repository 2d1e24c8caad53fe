-- Returns the time, when the table of offsets was made, whether the server is read-only,
-- and durable.Columns.
-- Locks: nothing. Index: schema_migrations_pkey.
SELECT
    timestamptz_send(now()),
    timestamptz_send(coalesce((SELECT applied_at FROM semel.schema_migrations WHERE version = 14 AND isfinite(applied_at)), 'epoch')),
    current_setting('transaction_read_only') = 'on',
    timestamptz_send(pg_postmaster_start_time()),
    current_setting('synchronous_standby_names') <> ''
