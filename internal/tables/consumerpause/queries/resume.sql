-- Resumes the consumer named $1. resumed_at advances even if it is not paused, because a process
-- may hold a pause that a restore has removed. If $2 is not NULL, it only ends the pause that began then.
-- Locks: the row that lock.sql holds. Index: consumers_name_key.
UPDATE semel.consumers
SET paused_at = NULL, paused_by = NULL, pause_reason = NULL,
    resumed_at = greatest(clock_timestamp(), resumed_at + interval '1 microsecond')
WHERE name = $1
  AND ($2::timestamptz IS NULL OR paused_at = $2)
