-- Whether consumer $1 has never started, although another has. A timer may have registered its name.
-- Locks: nothing. Index: none, the table is tiny.
SELECT coalesce(bool_and(c.id <> $1), false)
FROM semel.consumers AS c
WHERE c.settings_at IS NOT NULL OR c.ran_until IS NOT NULL
