-- Counts the letters that internal/tables/dlqstore/queries/purge.sql would delete, closed more than
-- $1 ago, and those that it would redact, closed more than $2 ago (0: none).
-- With $3, an open letter counts as closed at its last failure. $4 is the name
-- of a consumer (empty: all).
-- Locks: nothing. Index: none, it reads the table as the purge does.
WITH candidates AS (
    SELECT
        coalesce(c.closed_at < now() - nullif($1::interval, '0'), false) AS is_over,
        c.closed_at < now() - nullif($2::interval, '0') AND d.redacted_at IS NULL AS is_stale
    FROM semel.dead_letters AS d
    CROSS JOIN LATERAL (
        SELECT CASE d.state WHEN 'open' THEN d.last_failed_at ELSE d.resolved_at END AS closed_at
    ) AS c
    WHERE (d.state IN ('resolved', 'discarded') OR ($3::bool AND d.state = 'open'))
        AND ($4::text = '' OR d.consumer_id = (SELECT n.id FROM semel.consumers AS n WHERE n.name = $4::text))
        AND NOT EXISTS (
            SELECT
            FROM semel.inbox_messages AS i
            WHERE i.dead_letter_id = d.id
        )
)
SELECT
    count(*) FILTER (WHERE is_over),
    count(*) FILTER (WHERE is_stale AND NOT is_over)
FROM candidates;
