-- Deletes a row if it is unchanged since it was taken. A message that died meanwhile has
-- a dead letter, and a reopened one has another seq.
-- Locks: the row. Index: inbox_messages_pkey.
DELETE FROM semel.inbox_messages
WHERE consumer_id = $1
    AND message_id = $2
    AND seq = $3
    AND dead_letter_id IS NOT DISTINCT FROM nullif($4::bigint, 0)
