-- The outbox's backlog from the step that contains $3, in steps of $2 minutes. An event
-- that is unpublished has waited since its creation, so these events give a lower bound
-- for the steps without a sample. It reads at most $1 ready and $1 blocking events.
-- Locks: nothing. Index: activity_outbox_pkey, outbox_ready_idx, outbox_blocked_idx.
WITH span AS (
    SELECT step, date_bin(step, greatest($3::timestamptz, now() - interval '744 hours'), 'epoch') AS since
    FROM (SELECT $2::bigint * interval '1 minute' AS step) AS given
), unpublished AS (
    /* states/unpublished.sql */
), created AS (
    SELECT aggregatetype, date_bin(step, greatest(least(created_at, now()), since), 'epoch') AS at, count(*) AS n
    FROM unpublished, span
    GROUP BY 1, 2
), totals AS (
    SELECT aggregatetype, at, sum(n) OVER by_time AS n, lead(at) OVER by_time AS until
    FROM created
    WINDOW by_time AS (PARTITION BY aggregatetype ORDER BY at)
), known AS (
    SELECT aggregatetype, generate_series(at, coalesce(until - step, now()), step) AS at, n
    FROM totals, span
    UNION ALL
    SELECT aggregatetype, date_bin(step, minute, 'epoch'), waiting
    FROM semel.activity_outbox, span
    WHERE minute >= since
        AND minute <= now()
)
SELECT aggregatetype, timestamptz_send(at), max(n)::bigint
FROM known
GROUP BY aggregatetype, at
ORDER BY aggregatetype, at
