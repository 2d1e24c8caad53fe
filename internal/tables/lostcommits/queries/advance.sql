-- Raises the offsets of consumer $1 and group $2, at the time $3.
-- An offset never decreases, so the late write of a former owner does no harm.
-- A row that is high enough is written too, so that COMMIT waits for a synchronous standby.
-- Locks: the rows, in the order of their keys. Index: partition_offsets_pkey.
INSERT INTO semel.partition_offsets AS o (
    consumer_id, source, written_at, topic, topic_id, partition, first_offset, next_offset, cluster_id, landmark_offset, landmark_hash
)
SELECT
    $1::int, $2::text, $3::timestamptz, p.topic, p.topic_id, p.partition, p.first_offset, p.next_offset, nullif(p.cluster_id, ''),
    CASE WHEN p.landmark_hash <> 0 THEN p.landmark_offset END, nullif(p.landmark_hash, 0)
FROM unnest($4::text[], $5::text[], $6::int[], $7::bigint[], $8::bigint[], $9::text[], $10::bigint[], $11::bigint[])
    AS p (topic, topic_id, partition, first_offset, next_offset, cluster_id, landmark_offset, landmark_hash)
ORDER BY p.topic, p.topic_id, p.partition
ON CONFLICT ON CONSTRAINT partition_offsets_pkey DO UPDATE
SET next_offset = greatest(o.next_offset, excluded.next_offset),
    cluster_id = coalesce(excluded.cluster_id, o.cluster_id),
    landmark_offset = coalesce(excluded.landmark_offset, o.landmark_offset),
    landmark_hash = coalesce(excluded.landmark_hash, o.landmark_hash),
    written_at = greatest(o.written_at, excluded.written_at)
