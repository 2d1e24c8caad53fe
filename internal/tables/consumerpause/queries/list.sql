-- The pause of the consumer named $1, or of all consumers if it is NULL.
-- Locks nothing. Index: none, the table is tiny.
SELECT name, timestamptz_send(paused_at), coalesce(paused_by, ''), coalesce(pause_reason, ''), timestamptz_send(resumed_at)
FROM semel.consumers
WHERE $1::text IS NULL OR name = $1
ORDER BY name
