-- Promises at most $4 turns of name $1, which are $2 apart, if they come within $3.
-- A promise lasts at most $5, because its message may never send a request.
-- Returns their number, and the microseconds until the turn after them. No row:
-- the name has been idle for long.
-- The commit does not wait for the disk.
-- Locks: the row, for as long as the statement runs. Index: rates_pkey.
WITH locked AS (
    SELECT greatest(r.free_at, statement_timestamp()) AS first_at
    FROM semel.rates AS r
    WHERE r.name_id = $1::uuid
    FOR UPDATE
), turns AS (
    SELECT l.first_at, greatest(0, least($4::int,
        1 + floor(extract(epoch FROM statement_timestamp() + $3::interval - l.first_at) / extract(epoch FROM $2::interval))))::int AS n
    FROM locked AS l
), promised AS (
    UPDATE semel.rates AS r
    SET free_at = least(t.first_at + t.n * $2::interval, statement_timestamp() + $5::interval)
    FROM turns AS t
    WHERE r.name_id = $1::uuid
      AND t.n > 0
)
SELECT
    t.n,
    (1e6 * extract(epoch FROM t.first_at + t.n * $2::interval - clock_timestamp()))::bigint,
    pg_catalog.set_config('synchronous_commit', 'off', true)
FROM turns AS t
