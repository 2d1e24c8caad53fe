-- Pauses the consumer named $1, by $2 and for reason $3. A paused consumer keeps its pause.
-- Locks: the row that lock.sql holds. Index: consumers_name_key.
UPDATE semel.consumers
SET paused_at = clock_timestamp(), paused_by = nullif($2::text, ''), pause_reason = nullif($3::text, '')
WHERE name = $1
  AND paused_at IS NULL
