-- Removes the open requests to purge. Returns each with the database's time.
-- The request of another consumer than $1 stays open while its recorded retention, or that of its
-- provider, would keep more. It may have been raised since. That consumer then scans in its next purge.
-- A role that cannot serve them leaves them to the others.
-- Locks: the rows of those consumers, without waiting. Reads the whole table: a row for each consumer.
WITH requests AS MATERIALIZED (
    SELECT c.id, c.purge_cutoff
    FROM semel.consumers AS c
    WHERE c.purge_cutoff IS NOT NULL
      AND has_table_privilege('semel.processed_messages'::regclass, 'DELETE')
      AND (c.id = $1 OR (
          c.provider_retention > clock_timestamp() - c.purge_cutoff
          OR c.settings -> 'retention' NOT BETWEEN '0' AND to_jsonb(extract(epoch FROM clock_timestamp() - c.purge_cutoff)) -- negative: for ever
      ) IS NOT TRUE)
    FOR NO KEY UPDATE SKIP LOCKED
)
UPDATE semel.consumers AS c
SET purge_cutoff = NULL
FROM requests AS r
WHERE c.id = r.id
RETURNING c.name, timestamptz_send(r.purge_cutoff), timestamptz_send(clock_timestamp())
