-- Returns the consumer groups of each consumer, the one with the latest write first.
-- The third column says whether a webhook preset has stored a retention. The last one
-- has the queues and partitions whose backlog a process has reported.
-- Locks: nothing. Indexes: partition_offsets_pkey, activity_processes_consumer_id_idx.
SELECT
    c.name,
    ARRAY(
        SELECT o.source
        FROM semel.partition_offsets AS o
        WHERE o.consumer_id = c.id
        GROUP BY o.source
        ORDER BY max(o.written_at) DESC, o.source
    ),
    c.provider_retention IS NOT NULL,
    (
        SELECT array_agg(DISTINCT place)
        FROM semel.activity_processes AS p
        CROSS JOIN LATERAL jsonb_object_keys(CASE jsonb_typeof(p.in_broker) WHEN 'object' THEN p.in_broker END) AS place
        WHERE p.consumer_id = c.id
    )
FROM semel.consumers AS c
