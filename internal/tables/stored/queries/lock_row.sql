-- Waits for a session that holds the message's row in the inbox.
-- Locks: the row. Index: inbox_messages_pkey.
SELECT
FROM semel.inbox_messages
WHERE consumer_id = $1
    AND message_id = $2
FOR UPDATE
