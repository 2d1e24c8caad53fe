-- Returns the given events that are neither marked as published nor locked.
-- Locks: their rows. Index: outbox_pkey.
SELECT o.id
FROM semel.outbox AS o
WHERE o.id = ANY ($1::uuid[])
  AND o.published_at IS NULL
FOR UPDATE SKIP LOCKED
