-- Returns the age of the oldest pending event that a slot with catalog_xmin $1 may
-- not have confirmed. Transactions below $1 ended before the confirmed position.
-- NULL matches all events. Only the newest $2 pending events are read.
-- Locks: nothing. Index: outbox_ready_idx.
SELECT least(greatest(extract(epoch FROM clock_timestamp() - min(o.created_at)), 0), 9e9)
FROM (
    SELECT p.created_at, p.xmin AS writer
    FROM semel.outbox AS p
    WHERE p.published_at IS NULL
      AND p.next_attempt_at IS NULL
      AND p.quarantined_at IS NULL
      AND p.discarded_at IS NULL
    ORDER BY p.seq DESC
    LIMIT $2
) AS o
WHERE isfinite(o.created_at)
  AND ($1::text IS NULL OR age(o.writer) <= age($1::text::xid))
