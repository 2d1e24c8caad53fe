-- Counts the backlog by aggregate type: at most $1 pending and $1 blocking
-- events.
-- Locks: nothing. Index: outbox_ready_idx, outbox_blocked_idx.
SELECT
    o.aggregatetype,
    count(*) FILTER (WHERE o.state = 'pending'),
    count(*) FILTER (WHERE o.state = 'waiting'),
    count(*) FILTER (WHERE o.state = 'quarantined'),
    coalesce(least(greatest(extract(epoch FROM clock_timestamp() - min(o.created_at) FILTER (WHERE o.state <> 'quarantined' AND isfinite(o.created_at))), 0), 9e9), 0)
FROM (/* states/unpublished.sql */) AS o
GROUP BY o.aggregatetype
ORDER BY o.aggregatetype
