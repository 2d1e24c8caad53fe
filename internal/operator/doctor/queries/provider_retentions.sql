-- Returns the consumers whose webhook providers need a retention, and that time in microseconds.
-- Locks: nothing. Reads the whole table: a row for each consumer.
SELECT c.name, (extract(epoch FROM c.provider_retention) * 1000000)::bigint
FROM semel.consumers AS c
WHERE c.provider_retention IS NOT NULL
ORDER BY c.name
