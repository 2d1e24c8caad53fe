-- Returns the open archive batch if it is older than 12 hours, which is two
-- purges. A batch dated more than 12 hours in the future is returned with
-- age 0. Times before 2000 are clamped, so the age is finite.
-- Locks: nothing. Index: archive_batches_open_idx.
SELECT b.object, b.events, b.verified_at IS NOT NULL, extract(epoch FROM clock_timestamp() - least(greatest(b.archived_at, '2000-01-01'), clock_timestamp()))::bigint
FROM semel.archive_batches AS b
WHERE b.done_at IS NULL
  AND b.archived_at NOT BETWEEN clock_timestamp() - interval '12 hours' AND clock_timestamp() + interval '12 hours'
