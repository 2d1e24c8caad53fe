-- At most $2 processes that were seen at $1 or later, the latest start first.
-- Locks: nothing. Index: none, the table has one row for each start.
SELECT
    coalesce(c.name, 'consumer ' || p.consumer_id, ''), p.name, p.version,
    timestamptz_send(p.started_at), timestamptz_send(p.seen_at), timestamptz_send(p.stopped_at),
    p.stopped_at IS NULL AND p.seen_at > now() - interval '35 seconds', p.on_demand
FROM semel.activity_processes AS p
LEFT JOIN semel.consumers AS c ON c.id = p.consumer_id
WHERE p.seen_at >= $1::timestamptz
ORDER BY p.started_at DESC, p.id
LIMIT $2::int
