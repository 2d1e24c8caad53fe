-- The error of the latest failed attempt of the consumer named $1, among the $2 records that expire last.
-- Locks: nothing. Index: activity_messages_keep_until_idx, consumers_name_key.
SELECT coalesce((
    SELECT left(latest.error, 1000)
    FROM (
        SELECT m.consumer_id, m.outcome, m.error
        FROM semel.activity_messages AS m
        ORDER BY m.keep_until DESC
        LIMIT (SELECT $2::bigint)
    ) AS latest
    WHERE latest.consumer_id = (SELECT c.id FROM semel.consumers AS c WHERE c.name = $1::text)
        AND latest.outcome = 'failed'
    LIMIT 1
), '')
