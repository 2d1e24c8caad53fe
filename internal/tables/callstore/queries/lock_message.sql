-- Locks the row of a message in the inbox, so that no poller takes it. No row: there is none, or another
-- session has it.
-- Locks: the row. Index: inbox_messages_pkey.
SELECT
FROM semel.inbox_messages
WHERE consumer_id = $1
  AND message_id = $2
FOR NO KEY UPDATE SKIP LOCKED
