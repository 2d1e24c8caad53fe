-- The pause of the consumer named $1, and its recorded ordering.
-- Each process reads it every second, so its plan must be one that a session keeps.
-- Locks nothing. Index: none, the table is tiny.
SELECT name, timestamptz_send(paused_at), coalesce(paused_by, ''), coalesce(pause_reason, ''), timestamptz_send(resumed_at),
    coalesce(settings ->> 'ordering', '')
FROM semel.consumers
WHERE name = $1
