-- The figures of each consumer from the step that contains $1, in steps of $2 minutes.
-- Locks: nothing. Index: activity_figures_pkey.
SELECT c.name, timestamptz_send(f.at), f.handled, f.duplicates, f.dead, f.failed, f.unrecorded, f.waiting, f.in_broker
FROM semel.consumers AS c
CROSS JOIN LATERAL (
    SELECT
        date_bin($2::bigint * interval '1 minute', minute, 'epoch') AS at,
        sum(handled)::bigint AS handled, sum(duplicates)::bigint AS duplicates, sum(dead)::bigint AS dead,
        sum(failed)::bigint AS failed, sum(unrecorded)::bigint AS unrecorded,
        coalesce((array_agg(waiting ORDER BY minute DESC) FILTER (WHERE waiting IS NOT NULL))[1], -1) AS waiting,
        coalesce((array_agg(in_broker ORDER BY minute DESC) FILTER (WHERE in_broker IS NOT NULL))[1], -1) AS in_broker
    FROM semel.activity_figures
    WHERE consumer_id = c.id
        AND minute >= date_bin($2::bigint * interval '1 minute', greatest($1::timestamptz, 'epoch'), 'epoch')
        AND isfinite(minute)
    GROUP BY 1
) AS f
ORDER BY c.name, f.at
