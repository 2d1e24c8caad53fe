-- Returns the consumers that have buckets or have read Kafka, with their ranges. Offsets from
-- before a consumer was retired do not count.
-- Locks: nothing. Index: partition_offsets_pkey.
SELECT c.name, c.bucket_first, c.bucket_last, c.bucket_count
FROM semel.consumers AS c
WHERE c.bucket_count > 0
   OR EXISTS (SELECT FROM semel.partition_offsets AS o WHERE o.consumer_id = c.id AND o.written_at > coalesce(c.retired_at, '-infinity'))
