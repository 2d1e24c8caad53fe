-- Begins a decision on the consumer named $1, and tells whether it is paused. No row: it is unknown.
-- Locks: the consumer's row, which no claim takes. Index: consumers_name_key.
SELECT id, paused_at IS NOT NULL
FROM semel.consumers
WHERE name = $1
FOR NO KEY UPDATE
