-- Marks the object of a batch as verified. No row: another purge abandoned the
-- batch because its rows changed before the object was written.
-- Locks: its row. Index: archive_batches_pkey.
UPDATE semel.archive_batches AS b
SET verified_at = coalesce(b.verified_at, clock_timestamp())
WHERE b.id = $1
RETURNING b.id
