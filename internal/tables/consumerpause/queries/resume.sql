-- Resumes the consumer named $1. No row: it is unknown or not paused.
-- Locks: the consumer's row, which no claim takes. Index: consumers_name_key.
UPDATE semel.consumers
SET paused_at = NULL, paused_by = NULL, pause_reason = NULL, resumed_at = clock_timestamp()
WHERE name = $1
  AND paused_at IS NOT NULL
RETURNING id
