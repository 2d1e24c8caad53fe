-- At most $2 pauses that lasted until $1 or later: the current ones, then the latest.
-- Locks: nothing. Index: activity_pauses_pkey.
SELECT
    coalesce(c.name, 'consumer ' || p.consumer_id, ''), p.name, w.cause, w.dependency, w.error,
    timestamptz_send(w.began_at), timestamptz_send(ended.at)
FROM semel.activity_processes AS p
JOIN semel.activity_pauses AS w ON w.process_id = p.id
LEFT JOIN semel.consumers AS c ON c.id = p.consumer_id
CROSS JOIN LATERAL (
    SELECT coalesce(w.ended_at, p.stopped_at, CASE WHEN p.seen_at <= now() - interval '35 seconds' THEN p.seen_at END) AS at
) AS ended
WHERE p.seen_at >= least($1::timestamptz, now() - interval '35 seconds')
    AND (ended.at IS NULL OR ended.at >= $1::timestamptz)
ORDER BY ended.at IS NULL DESC, w.began_at DESC, p.id, w.number DESC
LIMIT $2::int
