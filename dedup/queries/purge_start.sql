-- Returns the cutoff time of a purge and the number of blocks in table $3 of
-- schema $2. Rows claimed later are newer than the cutoff.
-- Locks: nothing.
SELECT
    timestamptz_send(clock_timestamp() - $1::interval),
    pg_relation_size(format('%I.%I', $2::text, $3::text)::regclass) / current_setting('block_size')::bigint
