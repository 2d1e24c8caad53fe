-- Deletes a row if it is unchanged since it was taken. A message that died meanwhile has
-- a dead letter, and a reopened one has another seq. A replay that failed meanwhile is parked,
-- and the next replay in that place, whose payload may be edited, has another stored_at.
-- Locks: the row. Index: inbox_messages_pkey.
DELETE FROM semel.inbox_messages
WHERE consumer_id = $1
    AND message_id = $2
    AND seq = $3
    AND dead_letter_id IS NOT DISTINCT FROM nullif($4::bigint, 0)
    AND parked_at IS NULL
    AND (dead_letter_id IS NULL OR timestamptz_send(stored_at) = $5::bytea)
