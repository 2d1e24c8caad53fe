-- The oldest $4 stored messages of retry group $2 that had failed by $3. Consumer $1 may be NULL.
-- It reads all stored messages of that consumer. The last column is the id of a timer.
-- Locks nothing. Index: dead_letters_pkey.
SELECT
    i.seq, i.key_hash, i.consumer_id, coalesce((SELECT n.name FROM semel.consumers AS n WHERE n.id = i.consumer_id), ''),
    c.message_type, c.pattern, i.message_id, CASE WHEN i.origin_transport = $5::text THEN coalesce(i.message_text, '') ELSE '' END
FROM (
    SELECT seq, key_hash, consumer_id, message_id, message_text, message_type, origin_transport, dead_letter_id, errors
    FROM semel.inbox_messages AS i
    WHERE ($1::int IS NULL OR i.consumer_id = $1)
        AND greatest(i.stored_at, i.first_failed_at) <= $3::timestamptz
        AND /* states/retries.sql */
    OFFSET 0
) AS i
/* states/retry_cause.sql */
WHERE c.group_id = $2::text
ORDER BY i.seq
LIMIT $4::bigint
