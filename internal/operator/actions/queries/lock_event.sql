-- Locks event $1 if it is still in quarantine after $2 attempts, as the operator saw it.
-- Locks: the event. Index: outbox_pkey.
SELECT
FROM semel.outbox AS o
WHERE o.id = $1
    AND o.attempts = $2::bigint
    AND o.quarantined_at IS NOT NULL
    AND o.published_at IS NULL
    AND o.discarded_at IS NULL
FOR UPDATE
