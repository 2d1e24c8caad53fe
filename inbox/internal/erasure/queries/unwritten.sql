-- Whether a process may hold activity in memory that is older than $1 microseconds.
-- A running process proves with its next write that it does not. A program that calls only Process or Store
-- writes nothing while it is idle, and has no row before its first write. It counts for $2 microseconds.
-- Locks: nothing. Reads two small tables.
SELECT
    EXISTS (
        SELECT
        FROM semel.activity_processes
        WHERE stopped_at IS NULL
            AND (on_demand OR seen_at > now() - interval '35 seconds')
            AND ($1::bigint < $2::bigint OR NOT on_demand AND seen_at < now() - $1::bigint * interval '1 microsecond')
    )
    OR $1::bigint < $2::bigint AND EXISTS (
        SELECT
        FROM semel.consumers AS c
        WHERE c.settings_at IS NOT NULL
            AND NOT EXISTS (SELECT FROM semel.activity_processes AS p WHERE p.consumer_id = c.id AND p.seen_at >= c.settings_at)
    )
