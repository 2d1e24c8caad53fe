-- Gives the consumer named $1 its first range, $2 to $3 of $4, unless it has records or offsets.
-- It may then have handled messages of other buckets, which their new owner would handle again.
-- The offsets of the range's own groups, whose names end with $5, do not count.
-- Locks: the consumer's row, which no claim takes. Index: processed_messages_pkey, partition_offsets_pkey.
UPDATE semel.consumers AS c
SET bucket_first = $2::int, bucket_last = $3::int, bucket_count = $4::int
WHERE c.name = $1::text
  AND c.bucket_count = 0
  AND NOT EXISTS (SELECT FROM semel.processed_messages AS p WHERE p.consumer_id = c.id)
  AND NOT EXISTS (SELECT FROM semel.partition_offsets AS o WHERE o.consumer_id = c.id AND right(o.source, length($5::text)) <> $5::text)
