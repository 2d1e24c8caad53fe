-- Returns, for each of the keys that has messages in a backlog, the seq and the backlog of the first one.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT k.hash, first.seq, first.waits_for
FROM unnest($2::bigint[]) AS k (hash)
CROSS JOIN LATERAL (
    SELECT seq, waits_for
    FROM semel.inbox_messages
    WHERE consumer_id = $1
        AND key_hash = k.hash
        AND waits_for IS NOT NULL
        AND parked_at IS NULL
    ORDER BY seq
    LIMIT 1
) AS first
