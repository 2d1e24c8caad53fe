-- Finds the keys of consumer $1 whose first message has been failing, postponed or
-- parked for $2. It returns the $4 oldest, each with the total. It reads at most $3
-- ready, $3 delayed and $3 parked rows. A backlog without an error does not count.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx,
-- inbox_messages_dead_letter_id_idx, inbox_messages_consumer_id_key_hash_seq_idx.
WITH candidates AS MATERIALIZED (
    (
        SELECT i.seq, i.key, i.key_hash, 0::bigint AS letter,
            coalesce(i.first_failed_at, CASE WHEN cardinality(i.errors) > 0 THEN i.stored_at END) AS since
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.ready_at <= statement_timestamp()
        ORDER BY i.ready_at
        LIMIT $3
    )
    UNION ALL
    (
        SELECT i.seq, i.key, i.key_hash, 0,
            coalesce(i.first_failed_at, CASE WHEN cardinality(i.errors) > 0 THEN i.stored_at END)
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.ready_at > statement_timestamp()
        ORDER BY i.ready_at DESC
        LIMIT $3
    )
    UNION ALL
    (
        SELECT i.seq, i.key, i.key_hash, i.dead_letter_id, least(i.first_failed_at, i.parked_at)
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.dead_letter_id IS NOT NULL
            AND i.parked_at IS NOT NULL
        ORDER BY i.dead_letter_id
        LIMIT $3
    )
)
SELECT
    c.key, c.seq, c.letter,
    least(extract(epoch FROM statement_timestamp()) - extract(epoch FROM c.since), 9e9),
    count(*) OVER ()
FROM candidates AS c
WHERE c.since <= statement_timestamp() - $2::interval
    AND c.seq = (
        SELECT min(f.seq)
        FROM semel.inbox_messages AS f
        WHERE f.consumer_id = $1
            AND f.key_hash = c.key_hash
    )
ORDER BY c.since, c.seq
LIMIT $4
