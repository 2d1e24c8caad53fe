-- The stored messages of retry group $3 with an error that matches the expression $2, oldest first. Consumer $1
-- may be NULL. It reads all stored messages of that consumer. The last column is the id of a timer.
-- Locks nothing. Index: dead_letters_pkey.
SELECT
    i.seq, i.key_hash, i.consumer_id, coalesce((SELECT n.name FROM semel.consumers AS n WHERE n.id = i.consumer_id), ''),
    c.message_type, c.pattern, i.message_id, CASE WHEN i.origin_transport = $4::text THEN coalesce(i.message_text, '') ELSE '' END
FROM (
    SELECT seq, key_hash, consumer_id, message_id, message_text, message_type, origin_transport, dead_letter_id, errors
    FROM semel.inbox_messages AS i
    WHERE ($1::int IS NULL OR i.consumer_id = $1)
        AND i.stored_at <= $5::timestamptz -- a replay after the time $5 is a later decision, and renews stored_at
        AND /* states/retries.sql */
        /* states/retry_search.sql */
    OFFSET 0
) AS i
/* states/retry_cause.sql */
WHERE c.group_id = $3::text
ORDER BY i.seq
