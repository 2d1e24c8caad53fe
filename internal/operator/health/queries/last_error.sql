-- The error of the latest failed attempt of the consumer named $1, among the $2 records that expire last.
-- The second column says whether, after that attempt, a message succeeded that had failed $3 microseconds earlier.
-- Locks: nothing. Index: activity_messages_keep_until_idx, consumers_name_key, processed_messages_pkey.
WITH failed AS MATERIALIZED (
    SELECT latest.*
    FROM (
        SELECT m.consumer_id, m.message_id, m.outcome, m.error, m.at
        FROM semel.activity_messages AS m
        ORDER BY m.keep_until DESC
        LIMIT (SELECT $2::bigint)
    ) AS latest
    WHERE latest.consumer_id = (SELECT c.id FROM semel.consumers AS c WHERE c.name = $1::text)
        AND latest.outcome = 'failed'
)
SELECT
    coalesce((SELECT left(error, 1000) FROM failed LIMIT 1), ''),
    EXISTS (
        SELECT
        FROM (SELECT consumer_id, message_id, min(at) AS since FROM failed GROUP BY 1, 2) AS f
        WHERE (
            SELECT p.outcome = 1 AND p.processed_at > greatest((SELECT max(at) FROM failed), f.since + $3::bigint * interval '1 microsecond')
            FROM semel.processed_messages AS p
            WHERE p.consumer_id = f.consumer_id AND p.message_id = f.message_id
            LIMIT 1
        )
    )
