-- Counts the calls with an unknown outcome of each consumer, among $1 open calls.
-- They include the started calls that no attempt will finish, as in package calls.
-- Locks: nothing. Index: calls_open_idx, processed_messages_pkey.
SELECT
    coalesce((SELECT c.name FROM semel.consumers AS c WHERE c.id = first.consumer_id), ''), first.consumer_id,
    count(*) FILTER (
        WHERE first.state = 4 OR (first.lease_until > clock_timestamp()) IS NOT TRUE AND (
            SELECT p.outcome IN (1, 2, 3) -- processed, superseded, skipped
            FROM semel.processed_messages AS p
            WHERE p.consumer_id = first.consumer_id AND p.message_id = first.message_id
        )
    ),
    sum(count(*)) OVER () >= $1::bigint
FROM (
    SELECT o.consumer_id, o.message_id, o.state, o.lease_until
    FROM semel.calls AS o
    WHERE o.state IN (1, 4) -- started, unknown
    ORDER BY o.consumer_id, o.message_id
    LIMIT $1::bigint
) AS first
GROUP BY first.consumer_id
