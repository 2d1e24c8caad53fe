-- The messages $2 of consumer $1, in that order. It counts at most $3 messages behind each.
-- Locks nothing. Index: inbox_messages_pkey, inbox_messages_consumer_id_key_hash_seq_idx, dead_letters_pkey.
SELECT
    coalesce(i.message_text, d.message_text, i.message_id::text), coalesce(i.key, d.key), i.attempts, coalesce(i.errors[1], ''),
    /* states/message.sql */,
    timestamptz_send(coalesce(i.first_failed_at, i.stored_at)), timestamptz_send(i.ready_at),
    (
        SELECT count(*) FILTER (WHERE /* states/behind.sql */)
        FROM (
            SELECT consumer_id, ready_at, parked_at
            FROM semel.inbox_messages
            WHERE consumer_id = $1 AND key_hash = i.key_hash AND seq > i.seq
            ORDER BY seq
            LIMIT $3::bigint
        ) AS b
    )
FROM unnest($2::uuid[]) WITH ORDINALITY AS chosen (id, place)
CROSS JOIN LATERAL (SELECT * FROM semel.inbox_messages WHERE consumer_id = $1::int AND message_id = chosen.id LIMIT 1) AS i
LEFT JOIN LATERAL (SELECT message_text, key FROM semel.dead_letters WHERE id = i.dead_letter_id LIMIT 1) AS d ON true
WHERE i.ready_at IS NOT NULL
ORDER BY chosen.place
