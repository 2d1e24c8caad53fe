-- Counts the calls that need an operator: those that list.sql shows as unknown.
-- Locks: nothing. Indexes: calls_open_idx, processed_messages_pkey.
SELECT count(*)
FROM semel.calls AS c
CROSS JOIN LATERAL (
    SELECT CASE
        WHEN c.state <> 1 OR c.lease_until > clock_timestamp() THEN c.state
        WHEN (SELECT p.outcome FROM semel.processed_messages AS p WHERE p.consumer_id = c.consumer_id AND p.message_id = c.message_id) IN (1, 2, 3) THEN 4
        ELSE 1
    END::smallint AS state
) AS shown
WHERE c.state IN (1, 4) -- for the index
  AND shown.state = 4 -- unknown
