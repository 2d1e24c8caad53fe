-- Returns the ordering with which consumer $1 last started, or '' if none is recorded.
-- Locks: nothing. Index: consumers_pkey.
SELECT coalesce(min(c.settings ->> 'ordering'), '')
FROM semel.consumers AS c
WHERE c.id = $1
