-- The consumers other than $1 that have written offsets of the Kafka group $2.
-- Locks: nothing. Index: partition_offsets_pkey.
SELECT c.name
FROM semel.consumers AS c
WHERE c.id <> $1
    AND EXISTS (SELECT FROM semel.partition_offsets AS o WHERE o.consumer_id = c.id AND o.source = $2::text)
ORDER BY c.name
