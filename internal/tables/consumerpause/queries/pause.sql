-- Pauses the consumer named $1, by $2 and for reason $3. No row: it is unknown or paused.
-- Locks: the consumer's row, which no claim takes. Index: consumers_name_key.
UPDATE semel.consumers
SET paused_at = clock_timestamp(), paused_by = nullif($2::text, ''), pause_reason = nullif($3::text, '')
WHERE name = $1
  AND paused_at IS NULL
RETURNING id
