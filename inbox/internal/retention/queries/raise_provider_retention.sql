-- Raises the providers' retention of consumer $1 to $2. It never lowers it.
-- Locks: the consumer's row, which no claim takes. Index: consumers_pkey.
UPDATE semel.consumers AS c
SET provider_retention = greatest(c.provider_retention, $2::interval)
WHERE c.id = $1
