-- Books the next turn of name $1, if it comes within $3, and keeps $2 free after
-- it. With $4, the turns that were promised to waiting messages count as taken.
-- No turn is booked beyond $5. So a later time comes from a clock that has moved
-- back, or from a former rate, and is ignored.
-- Always returns one row: whether it has booked, that turn, and the present time,
-- both in microseconds since 1970. The statement may wait for the row, so a free
-- turn is at clock_timestamp().
-- The commit does not wait for the disk. A crash loses the last bookings, whose
-- time has passed by the end of the restart.
-- Locks: the row, for as long as the statement runs. Index: rates_pkey.
WITH booked AS (
    INSERT INTO semel.rates AS r (name_id, next_at, free_at)
    VALUES ($1::uuid, statement_timestamp() + $2::interval, statement_timestamp() + $2::interval)
    ON CONFLICT (name_id) DO UPDATE
    SET next_at = CASE WHEN r.free_at > excluded.next_at + $5::interval THEN excluded.next_at
            ELSE greatest(clock_timestamp(), r.next_at) + $2::interval END,
        free_at = CASE WHEN r.free_at > excluded.next_at + $5::interval THEN excluded.next_at
            ELSE greatest(greatest(clock_timestamp(), r.next_at) + $2::interval, r.free_at) END
    WHERE CASE WHEN $4::bool THEN r.free_at ELSE r.next_at END <= statement_timestamp() + $3::interval
       OR r.free_at > excluded.next_at + $5::interval
    RETURNING r.next_at - $2::interval AS turn
)
SELECT
    EXISTS (SELECT FROM booked),
    (1e6 * extract(epoch FROM coalesce(
        (SELECT b.turn FROM booked AS b),
        (SELECT CASE WHEN $4::bool THEN r.free_at ELSE r.next_at END FROM semel.rates AS r WHERE r.name_id = $1::uuid),
        clock_timestamp() -- another process has just inserted the row
    )))::bigint,
    (1e6 * extract(epoch FROM clock_timestamp()))::bigint,
    pg_catalog.set_config('synchronous_commit', 'off', true)
