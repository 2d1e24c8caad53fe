-- Returns the seq and the backlog of the first stored message of each key. It replaces backlog_first.sql for
-- ordered messages, which wait behind a backlog without being in it. A key that waits for an operator is left
-- out.
-- Locks: nothing. Index: inbox_messages_consumer_id_key_hash_seq_idx.
SELECT k.hash, first.seq, first.waits_for
FROM unnest($2::bigint[]) AS k (hash)
CROSS JOIN LATERAL (
    SELECT seq, waits_for, parked_at
    FROM semel.inbox_messages
    WHERE consumer_id = $1
        AND key_hash = k.hash
    ORDER BY seq
    LIMIT 1
) AS first
WHERE first.parked_at IS NULL
