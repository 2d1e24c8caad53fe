-- The time at which this transaction has claimed the message $2 of consumer $1.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT timestamptz_send(processed_at)
FROM semel.processed_messages
WHERE consumer_id = $1::int AND message_id = $2::uuid
