-- Whether each consumer runs, when it last did, and the last sample of its backlog in the day
-- before. A sample that includes the broker wins. The columns of consumers stand in for purged rows.
-- Locks: nothing. Index: activity_processes_consumer_id_idx, activity_figures_pkey.
SELECT
    c.name, p.running, p.on_demand, timestamptz_send(ran.until), timestamptz_send(c.retired_at),
    timestamptz_send(s.minute), coalesce(s.backlog, 0), coalesce(s.in_broker, 0), coalesce(s.has_broker, false)
FROM semel.consumers AS c
CROSS JOIN LATERAL (
    SELECT
        count(*) FILTER (WHERE NOT on_demand AND stopped_at IS NULL AND seen_at > now() - interval '35 seconds') > 0 AS running,
        count(*) FILTER (WHERE on_demand) > 0 AS on_demand,
        max(seen_at) FILTER (WHERE NOT on_demand) AS seen_at
    FROM semel.activity_processes
    WHERE consumer_id = c.id
) AS p
CROSS JOIN LATERAL (SELECT greatest(p.seen_at, c.ran_until) AS until) AS ran
LEFT JOIN LATERAL (
    SELECT samples.*
    FROM (
        (
            SELECT f.minute, coalesce(f.waiting, 0) + coalesce(f.in_broker, 0) AS backlog, f.in_broker, f.in_broker IS NOT NULL AS has_broker
            FROM semel.activity_figures AS f
            WHERE f.consumer_id = c.id
                AND f.minute > ran.until - interval '1 day'
                AND (f.in_broker IS NOT NULL OR f.waiting IS NOT NULL AND f.minute <= ran.until)
            ORDER BY f.in_broker IS NULL, f.minute DESC
            LIMIT 1
        )
        UNION ALL
        SELECT c.counted_at, c.counted_backlog, NULL, true
        WHERE c.counted_at > ran.until - interval '1 day'
    ) AS samples
    ORDER BY samples.has_broker DESC, samples.minute DESC
    LIMIT 1
) AS s ON true
