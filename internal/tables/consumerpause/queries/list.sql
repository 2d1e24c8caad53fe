-- The pauses of all consumers.
-- Locks nothing. Index: none, the table is tiny.
SELECT name, timestamptz_send(paused_at), coalesce(paused_by, ''), coalesce(pause_reason, ''), timestamptz_send(resumed_at)
FROM semel.consumers
ORDER BY name
