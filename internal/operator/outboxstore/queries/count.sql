-- Counts all events, including published and discarded ones.
-- Locks: nothing. Index: none, it reads the whole table.
SELECT count(*)
FROM semel.outbox
