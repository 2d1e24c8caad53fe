-- Those of the consumers $1 that are retired, stopped or paused, by the rules of package health.
-- Locks: nothing. Index: consumers_pkey, activity_processes_consumer_id_idx.
SELECT c.id, halt.state
FROM semel.consumers AS c
CROSS JOIN LATERAL (
    SELECT
        bool_or(stopped_at IS NULL AND seen_at > now() - interval '35 seconds') AS running,
        greatest(max(seen_at), c.ran_until) AS until
    FROM semel.activity_processes
    WHERE consumer_id = c.id AND NOT on_demand
) AS ran
CROSS JOIN LATERAL (
    SELECT CASE
        WHEN c.retired_at > coalesce(ran.until, '-infinity') THEN 'retired'
        WHEN ran.until IS NOT NULL AND ran.running IS NOT TRUE THEN 'stopped'
        WHEN c.paused_at IS NOT NULL THEN 'paused'
    END AS state
) AS halt
WHERE c.id = ANY ($1::int[]) AND halt.state IS NOT NULL
