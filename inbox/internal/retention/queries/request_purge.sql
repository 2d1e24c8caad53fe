-- Leaves the request to purge the records of consumer $1 that are now older than $2.
-- No row: the caller must scan the table itself. Its last request is still open, or
-- no other consumer has taken a purge lease within the last $3.
-- Locks: the consumer's row, which no claim takes. Reads the whole table: a row for each consumer.
UPDATE semel.consumers AS c
SET purge_cutoff = clock_timestamp() - $2::interval
WHERE c.id = $1
  AND c.purge_cutoff IS NULL
  AND has_table_privilege('semel.processed_messages'::regclass, 'DELETE')
  AND EXISTS (
      SELECT
      FROM semel.consumers AS other
      WHERE other.id <> c.id
        AND other.purging_at BETWEEN clock_timestamp() - $3::interval AND clock_timestamp()
  )
