-- Locks the record of a message. No row: there is none, or a handler or another decision has it.
-- Locks: the record. Index: processed_messages_pkey.
SELECT
FROM semel.processed_messages
WHERE consumer_id = $1
  AND message_id = $2
FOR SHARE SKIP LOCKED
