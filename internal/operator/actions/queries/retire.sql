-- Retires the consumer named $1, and returns whether it runs. The caller then rolls back.
-- Locks: the consumer's row. Index: consumers_name_key, activity_processes_consumer_id_idx.
UPDATE semel.consumers AS c
SET retired_at = clock_timestamp()
WHERE c.name = $1::text
RETURNING EXISTS (
    SELECT
    FROM semel.activity_processes AS p
    WHERE p.consumer_id = c.id
        AND NOT p.on_demand
        AND p.stopped_at IS NULL
        AND p.seen_at > now() - interval '35 seconds'
)
