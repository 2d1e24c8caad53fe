-- The stored messages of consumer $1 that job $2 covers, in lanes. With $3 the messages of a key share a
-- lane. It reads all stored messages of the consumer, because seq has no index of its own.
-- Locks nothing. Index: inbox_messages_pkey, dead_letter_job_messages_pkey.
SELECT key_hash, CASE WHEN key_hash IS NULL THEN message_id END, max(seq), count(*)
FROM (
    SELECT CASE WHEN $3::bool THEN i.key_hash END AS key_hash, i.message_id, i.seq
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1::int
        AND (SELECT true FROM semel.dead_letter_job_messages WHERE job_id = $2::bigint AND seq = i.seq)
) AS covered
GROUP BY 1, 2
ORDER BY 3
