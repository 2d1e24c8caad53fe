-- Makes an event due immediately, and resets its backoff and maximum age. No
-- row: it is pending, published or discarded.
-- Locks: its row. Index: outbox_pkey.
UPDATE semel.outbox AS o
SET next_attempt_at = clock_timestamp(),
    quarantined_at = NULL,
    first_failed_at = NULL,
    lease_attempts = 0
WHERE o.id = $1
  AND o.published_at IS NULL
  AND o.discarded_at IS NULL
  AND (o.next_attempt_at IS NOT NULL OR o.quarantined_at IS NOT NULL)
RETURNING o.id
