-- Returns the Kafka groups of each consumer, the one with the latest write first.
-- The last column says whether a webhook preset has stored a retention.
-- Locks: nothing. Index: partition_offsets_pkey.
SELECT
    c.name,
    ARRAY(
        SELECT o.source
        FROM semel.partition_offsets AS o
        WHERE o.consumer_id = c.id
        GROUP BY o.source
        ORDER BY max(o.written_at) DESC, o.source
    ),
    c.provider_retention IS NOT NULL
FROM semel.consumers AS c
