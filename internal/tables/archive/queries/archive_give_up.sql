-- Abandons a batch whose rows changed before its object was written. Its events
-- still exist, because deletion starts after verification.
-- Locks: its row. Index: archive_batches_pkey.
DELETE FROM semel.archive_batches AS b
WHERE b.id = $1
  AND b.verified_at IS NULL
