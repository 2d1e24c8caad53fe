-- Counts the messages that wait behind each of the letters $1, at most $2 in all.
-- Only the first message of a key can run and die, so no message counts twice. Locks nothing.
-- Index: inbox_messages_dead_letter_id_idx, inbox_messages_consumer_id_key_hash_seq_idx.
SELECT w.id, count(*)
FROM (
    SELECT chosen.id
    FROM unnest($1::bigint[]) AS chosen (id)
    CROSS JOIN LATERAL (
        SELECT p.consumer_id, p.key_hash, p.seq
        FROM semel.inbox_messages AS p
        WHERE p.dead_letter_id = chosen.id AND p.parked_at IS NOT NULL
        LIMIT 1
    ) AS p
    CROSS JOIN LATERAL (
        SELECT
        FROM semel.inbox_messages AS b
        WHERE b.consumer_id = p.consumer_id AND b.key_hash = p.key_hash AND b.seq > p.seq
            AND /* states/behind.sql */
        OFFSET 0
    ) AS b
    LIMIT $2
) AS w
GROUP BY w.id
