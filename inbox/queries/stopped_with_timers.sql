-- The consumers other than $1 that have timers, have run, and do not run now.
-- Locks: nothing. Index: timers_pkey, activity_processes_consumer_id_idx.
SELECT c.name
FROM semel.consumers AS c
CROSS JOIN LATERAL (
    SELECT count(*) AS seen, count(*) FILTER (WHERE p.stopped_at IS NULL AND p.seen_at > now() - interval '35 seconds') AS running
    FROM semel.activity_processes AS p
    WHERE p.consumer_id = c.id
        AND NOT p.on_demand
) AS processes
WHERE c.id <> $1
    AND (processes.seen > 0 OR c.ran_until IS NOT NULL)
    AND processes.running = 0
    AND (SELECT true FROM semel.timers AS t WHERE t.consumer_id = c.id ORDER BY t.message_id LIMIT 1)
ORDER BY c.name
