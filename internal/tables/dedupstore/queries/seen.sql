-- Returns the record of a message that could not be claimed.
-- A separate statement, because its snapshot must follow the claim's wait.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT
    outcome,
    fingerprint,
    coalesce(variant, ''),
    CASE WHEN outcome = 2 AND starts_with(message_text, 'alias of ') THEN substr(message_text, 10) ELSE '' END
FROM semel.processed_messages
WHERE consumer_id = $1
  AND message_id = $2
