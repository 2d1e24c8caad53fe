-- Returns at most $3 names of backlogs, from $2 on. The scan skips from backlog to backlog.
-- Locks: nothing. Index: inbox_messages_line_idx.
WITH RECURSIVE backlog AS (
    (
        SELECT i.waits_for AS name
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.waits_for >= $2::text
            AND i.ready_at IS NOT NULL
        ORDER BY i.waits_for
        LIMIT 1
    )
    UNION ALL
    SELECT n.waits_for
    FROM backlog AS l
    CROSS JOIN LATERAL (
        SELECT i.waits_for
        FROM semel.inbox_messages AS i
        WHERE i.consumer_id = $1
            AND i.waits_for > l.name
            AND i.ready_at IS NOT NULL
        ORDER BY i.waits_for
        LIMIT 1
    ) AS n
)
SELECT ARRAY(SELECT l.name FROM backlog AS l LIMIT $3)
