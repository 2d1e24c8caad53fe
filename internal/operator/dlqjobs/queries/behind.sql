-- The seqs of the messages of consumer $1 that were stored by $4, and wait behind the messages with the
-- seqs $2 and the keys $3. Locks nothing. Index: inbox_messages_consumer_id_key_hash_seq_idx.
SELECT b.seq
FROM (SELECT key_hash, min(seq) AS seq FROM unnest($2::bigint[], $3::bigint[]) AS s (seq, key_hash) GROUP BY key_hash) AS first
CROSS JOIN LATERAL (
    SELECT b.seq
    FROM semel.inbox_messages AS b
    WHERE b.consumer_id = $1::int
        AND b.key_hash = first.key_hash
        AND b.seq > first.seq
        AND b.stored_at <= $4::timestamptz
        AND /* states/behind.sql */
    OFFSET 0
) AS b
EXCEPT
SELECT unnest($2)
