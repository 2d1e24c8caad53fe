-- Returns each consumer's settings as of its last start. NULL: its Semel
-- version does not record them, or its role lacks the privilege.
-- Locks: nothing. Reads the whole table: a row for each consumer.
SELECT c.name, c.settings, timestamptz_send(c.settings_at)
FROM semel.consumers AS c
ORDER BY c.name
