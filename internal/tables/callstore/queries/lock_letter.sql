-- Locks a dead letter, so that no replay of it commits. No row: there is none, or another session is
-- changing it.
-- Locks: the letter. Index: dead_letters_pkey.
SELECT
FROM semel.dead_letters
WHERE id = $1::bigint
FOR SHARE SKIP LOCKED
