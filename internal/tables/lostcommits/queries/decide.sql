-- Records decision $2 of $3 on loss $1, and returns whether it applied.
-- Accepting a gap moves the partition's offset past it, which closes the loss.
-- Deleted records can only be accepted. The offset has passed them already.
-- Locks: the loss, then its partition's row. Index: losses_pkey, partition_offsets_pkey.
WITH decided AS (
    UPDATE semel.losses AS l
    SET decision = $2::text, decided_by = left($3::text, 255), decided_at = clock_timestamp()
    WHERE l.id = $1::uuid
      AND (l.decision IS NULL OR l.decision = 'go_back' AND $2::text = 'accept')
      AND (l.to_offset IS NOT NULL AND l.deleted = 0 OR $2::text = 'accept')
      AND NOT EXISTS (
          SELECT
          FROM semel.partition_offsets AS o
          WHERE (o.consumer_id, o.source, o.topic, o.topic_id, o.partition) = (l.consumer_id, l.source, l.topic, l.topic_id, l.partition)
            AND o.next_offset >= l.to_offset
            AND l.deleted = 0
      )
    RETURNING l.consumer_id, l.source, l.topic, l.topic_id, l.partition, l.from_offset, l.to_offset, l.deleted
), skipped AS (
    INSERT INTO semel.partition_offsets AS o (consumer_id, source, topic, topic_id, partition, first_offset, next_offset)
    SELECT consumer_id, source, topic, topic_id, partition, from_offset, to_offset
    FROM decided
    WHERE $2::text = 'accept' AND to_offset IS NOT NULL AND deleted = 0
    ON CONFLICT ON CONSTRAINT partition_offsets_pkey DO UPDATE
    SET next_offset = greatest(o.next_offset, excluded.next_offset), written_at = excluded.written_at
)
SELECT EXISTS (SELECT FROM decided)
