-- Returns the oldest holder of a snapshot if it is at least $1 minutes old, else ''. Then come the
-- database with the oldest unfrozen transaction id, and the age of that id.
-- The owner of a transaction id comes before the sessions whose snapshots only wait for it.
-- The start of another role's transaction is hidden. So the holder is also old if the counts of a
-- consumer's last $1 minutes were written after it. Rows of few transactions, as from a restore, prove nothing.
-- Locks: nothing. Index: activity_figures_pkey.
WITH holders (name, age, is_owner, since) AS (
    SELECT 'session ' || a.pid, age(a.backend_xid), true, a.xact_start
    FROM pg_catalog.pg_stat_activity AS a
    UNION ALL
    SELECT 'session ' || a.pid, age(a.backend_xmin), false, a.xact_start
    FROM pg_catalog.pg_stat_activity AS a
    WHERE coalesce(a.datname = current_database(), true) -- a standby's session has no database
        AND a.pid NOT IN (SELECT v.pid FROM pg_catalog.pg_stat_progress_vacuum AS v)
    UNION ALL
    SELECT 'prepared transaction ' || quote_literal(p.gid), age(p.transaction), true, p.prepared
    FROM pg_catalog.pg_prepared_xacts AS p
    UNION ALL
    SELECT 'replication slot ' || s.slot_name, age(s.xmin), false, NULL
    FROM pg_catalog.pg_replication_slots AS s
), oldest AS MATERIALIZED (
    SELECT h.name, h.age, h.since
    FROM holders AS h
    WHERE h.age IS NOT NULL
    ORDER BY h.age DESC, h.is_owner DESC, h.since
    LIMIT 1
)
SELECT
    coalesce((
        SELECT o.name
        FROM oldest AS o
        WHERE o.since <= now() - $1::int * interval '1 minute'
            OR EXISTS (
                SELECT
                FROM semel.consumers AS c
                CROSS JOIN LATERAL (
                    SELECT age(f.xmin) AS age
                    FROM semel.activity_figures AS f
                    WHERE f.consumer_id = c.id
                    ORDER BY f.minute DESC
                    LIMIT $1::int + 1
                ) AS f
                WHERE f.age BETWEEN 0 AND o.age
                GROUP BY c.id
                HAVING count(*) > $1::int AND count(DISTINCT f.age) > $1::int / 2
            )
    ), ''),
    d.datname::text,
    age(d.datfrozenxid)
FROM pg_catalog.pg_database AS d
ORDER BY age(d.datfrozenxid) DESC
LIMIT 1
