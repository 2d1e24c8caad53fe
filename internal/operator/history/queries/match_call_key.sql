-- The ids of at most $2 messages that have a call with the idempotency key $1, and whether the search is
-- partial. The key has no index, so it reads $3 open calls, and $3 calls of any state.
-- Locks: nothing. Index: calls_open_idx; the second part is a bounded scan.
WITH searched AS (
    (SELECT message_id, idempotency_key, false AS is_scan FROM semel.calls WHERE state IN (1, 4) LIMIT $3::int)
    UNION ALL
    (SELECT message_id, idempotency_key, true FROM semel.calls LIMIT $3::int)
)
SELECT
    (array_agg(message_id::text) FILTER (WHERE idempotency_key = $1::text))[:$2::int],
    count(*) FILTER (WHERE is_scan) >= $3::int
FROM searched
