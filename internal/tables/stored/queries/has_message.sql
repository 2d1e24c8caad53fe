-- Returns a row if the inbox holds the message $2.
-- Locks: nothing. Index: inbox_messages_pkey.
SELECT
FROM semel.inbox_messages
WHERE consumer_id = $1
    AND message_id = $2
