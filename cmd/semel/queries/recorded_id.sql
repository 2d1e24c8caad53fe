-- Returns the id under which a message was claimed, or an empty text. A UUID of version 8 is only a hash.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT coalesce(
    (SELECT message_text FROM semel.processed_messages WHERE consumer_id = $1 AND message_id = $2::uuid),
    CASE WHEN substr($2::uuid::text, 15, 1) <> '8' THEN $2::uuid::text END,
    ''
)
