-- Returns the range of the consumer named $1.
-- Locks: nothing. Index: consumers_name_key.
SELECT bucket_first, bucket_last, bucket_count
FROM semel.consumers
WHERE name = $1::text
