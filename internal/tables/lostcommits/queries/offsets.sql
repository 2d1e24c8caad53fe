-- Returns the rows of consumer $1 and group $2.
-- Locks: nothing. Index: partition_offsets_pkey.
SELECT topic, topic_id, partition, first_offset, next_offset, timestamptz_send(written_at), coalesce(cluster_id, ''),
    coalesce(landmark_offset, 0), coalesce(landmark_hash, 0)
FROM semel.partition_offsets
WHERE consumer_id = $1::int
  AND source = $2::text
