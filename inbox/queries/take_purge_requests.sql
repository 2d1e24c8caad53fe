-- Removes the open requests to purge. Returns each with the database's time.
-- A role that cannot serve them leaves them to the others.
-- Locks: the rows of those consumers, without waiting. Reads the whole table: a row for each consumer.
WITH requests AS MATERIALIZED (
    SELECT c.id, c.purge_cutoff
    FROM semel.consumers AS c
    WHERE c.purge_cutoff IS NOT NULL
      AND has_table_privilege('semel.processed_messages'::regclass, 'DELETE')
    FOR NO KEY UPDATE SKIP LOCKED
)
UPDATE semel.consumers AS c
SET purge_cutoff = NULL
FROM requests AS r
WHERE c.id = r.id
RETURNING c.name, timestamptz_send(r.purge_cutoff), timestamptz_send(clock_timestamp())
