-- Acquires the free leases of a relay's share, and the expired ones if $4. It also takes a dead
-- owner's lease that was manually set to never expire.
-- Locks: their rows; rows that another relay is acquiring are skipped.
WITH free AS MATERIALIZED (
    SELECT l.lo
    FROM semel.relay_leases AS l
    WHERE l.lo = ANY ($3::smallint[])
      AND (
        l.owner IS NULL
        OR ($4::boolean AND l.expires_at < clock_timestamp())
        OR (
            l.expires_at > clock_timestamp() + interval '366 days'
            AND NOT EXISTS (SELECT FROM semel.relays AS r WHERE r.id = l.owner AND r.alive_until > clock_timestamp())
        )
    )
    ORDER BY l.lo
    FOR UPDATE SKIP LOCKED
)
UPDATE semel.relay_leases AS l
SET owner = $1,
    epoch = l.epoch + 1,
    expires_at = clock_timestamp() + $2::interval
FROM free
WHERE l.lo = free.lo
RETURNING l.lo, l.epoch
