-- Returns the cutoff of a purge and the block count of the outbox in schema $2.
-- Rows written later are too new to purge.
-- Locks: nothing.
SELECT
    timestamptz_send(clock_timestamp() - $1::interval),
    pg_relation_size(format('%I.outbox', $2::text)::regclass) / current_setting('block_size')::bigint
