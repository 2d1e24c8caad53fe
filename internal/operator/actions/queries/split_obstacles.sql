-- Returns the consumers' last sign of life. Then it counts the work that a clone would repeat:
-- running consumers, stored messages, open letters, unpublished events and unfinished calls.
-- Locks: nothing. It may read whole tables, because all consumers are stopped.
SELECT
    (SELECT timestamptz_send(max(seen_at)) FROM semel.activity_processes WHERE consumer_id IS NOT NULL),
    (
        SELECT count(DISTINCT consumer_id)
        FROM semel.activity_processes
        WHERE NOT on_demand AND stopped_at IS NULL AND seen_at > now() - interval '35 seconds'
    ),
    (SELECT count(*) FROM semel.inbox_messages),
    (SELECT count(*) FROM semel.dead_letters WHERE state IN ('open', 'replaying')),
    (SELECT count(*) FROM semel.outbox WHERE published_at IS NULL AND discarded_at IS NULL),
    (SELECT count(*) FROM semel.calls WHERE state IN (1, 4)) -- started, unknown
