-- Keeps earlier attempts of a replay from committing. A frozen process may have read the call's old
-- result, and have lost its lease since. Its claim compares stored_at: see remove_taken.sql in package stored.
-- Locks: the row, which the decision holds. Index: inbox_messages_pkey.
UPDATE semel.inbox_messages
SET stored_at = stored_at + interval '1 microsecond'
WHERE consumer_id = $1
  AND message_id = $2
  AND dead_letter_id IS NOT NULL
