-- Counts the undecided losses of each consumer, among $1 of them.
-- Locks: nothing. The table has a few rows for each incident. Index: partition_offsets_pkey.
WITH counted AS (
    SELECT first.consumer_id AS id, count(*) AS undecided
    FROM (
        SELECT l.consumer_id
        FROM semel.losses AS l
        LEFT JOIN semel.partition_offsets AS o USING (consumer_id, source, topic, topic_id, partition)
        WHERE l.decision IS NULL
          AND (o.next_offset >= l.to_offset) IS NOT TRUE
        LIMIT $1
    ) AS first
    GROUP BY first.consumer_id
)
SELECT 'losses', coalesce(c.name, 'consumer ' || id), '', coalesce(counted.undecided, 0)::float8, coalesce(sum(counted.undecided) OVER (), 0) >= $1
FROM semel.consumers AS c
FULL JOIN counted USING (id)
