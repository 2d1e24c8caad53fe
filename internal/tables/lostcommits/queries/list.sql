-- Returns the losses of consumer $1, or of all if it is NULL. Only the open ones, unless $2.
-- Deleted records are included only if $3.
-- Locks: nothing. The table has a few rows for each incident. Index: partition_offsets_pkey.
SELECT
    l.id, coalesce(c.name, l.consumer_id::text), l.source,
    l.topic, l.topic_id, l.partition, l.from_offset, l.to_offset, coalesce(o.next_offset, l.from_offset, 0), l.deleted, l.new_topic_id,
    timestamptz_send(l.lost_since), timestamptz_send(l.lost_until), timestamptz_send(l.noticed_at),
    coalesce(l.decision, ''), coalesce(l.decided_by, ''), timestamptz_send(l.decided_at)
FROM semel.losses AS l
LEFT JOIN semel.consumers AS c ON c.id = l.consumer_id
LEFT JOIN semel.partition_offsets AS o USING (consumer_id, source, topic, topic_id, partition)
WHERE ($1::int IS NULL OR l.consumer_id = $1::int)
  AND ($3::boolean OR l.deleted = 0)
  AND ($2::boolean OR l.deleted > 0 AND l.decision IS NULL OR l.deleted = 0 AND coalesce(coalesce(o.next_offset, l.from_offset) < l.to_offset, l.decision IS NULL))
ORDER BY l.noticed_at, l.topic, l.partition, l.id
