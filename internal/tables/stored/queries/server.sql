-- Returns durable.Columns, with the identity of the table of records.
-- Locks: nothing.
SELECT
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
