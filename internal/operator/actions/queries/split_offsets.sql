-- Returns the offsets of consumer $1, in an order that is the same on every server.
-- Locks: nothing. Index: partition_offsets_pkey.
SELECT source, topic, topic_id, partition, next_offset, timestamptz_send(written_at)
FROM semel.partition_offsets
WHERE consumer_id = $1::int
ORDER BY source COLLATE "C", topic COLLATE "C", topic_id COLLATE "C", partition
