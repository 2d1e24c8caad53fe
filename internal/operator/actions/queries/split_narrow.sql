-- Gives consumer $1 the range $2 to $3 of $4. For each of the groups $5, it copies the offsets
-- from the name that ends with $6 to the name that ends with $7.
-- The former rows stay, because a repeated split compares them. The copies count as the later ones.
-- Locks: the consumer's row. Index: consumers_pkey, partition_offsets_pkey.
WITH copied AS (
    INSERT INTO semel.partition_offsets (consumer_id, source, topic, topic_id, cluster_id, partition, first_offset, next_offset, written_at, landmark_offset, landmark_hash)
    SELECT o.consumer_id, g.name || $7::text, o.topic, o.topic_id, o.cluster_id, o.partition, o.first_offset, o.next_offset, o.written_at + interval '1 microsecond',
        o.landmark_offset, o.landmark_hash
    FROM unnest($5::text[]) AS g (name)
    JOIN semel.partition_offsets AS o ON o.consumer_id = $1::int AND o.source = g.name || $6::text
)
UPDATE semel.consumers
SET bucket_first = $2::int, bucket_last = $3::int, bucket_count = $4::int
WHERE id = $1::int
