-- Counts the calls with an unknown outcome of each consumer, among $1 open calls.
-- Locks: nothing. Index: calls_open_idx, processed_messages_pkey.
SELECT
    coalesce((SELECT n.name FROM semel.consumers AS n WHERE n.id = c.consumer_id), ''), c.consumer_id,
    count(*) FILTER (WHERE /* states/call.sql */ = 4), -- unknown
    sum(count(*)) OVER () >= $1::bigint
FROM (
    SELECT o.consumer_id, o.message_id, o.state, o.lease_until
    FROM semel.calls AS o
    WHERE o.state IN (1, 4) -- started, unknown
    ORDER BY o.consumer_id, o.message_id
    LIMIT $1::bigint
) AS c
GROUP BY c.consumer_id
