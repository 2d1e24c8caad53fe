-- Counts at most $2 pending events that were written until $1.
-- Locks: nothing. Index: outbox_ready_idx.
SELECT count(*)
FROM (
    SELECT
    FROM semel.outbox AS p
    WHERE p.published_at IS NULL
      AND p.next_attempt_at IS NULL
      AND p.quarantined_at IS NULL
      AND p.discarded_at IS NULL
      AND p.created_at <= $1
    LIMIT $2
) AS o
