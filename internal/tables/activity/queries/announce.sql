-- Records a sign of life of process $1, and its write number $8. Returns the clock in
-- microseconds. No row: this write has committed before. $5 is the age of the process
-- and $10 the retention. The expiry changes hourly, so most updates touch no index.
-- Locks: the process's row. Index: activity_processes_pkey.
INSERT INTO semel.activity_processes AS p (id, consumer_id, name, version, started_at, seen_at, on_demand, stopped_at, writes, in_broker, keep_until)
VALUES (
    $1::uuid, $2::int, $3::text, $4::text, now() - $5::bigint * interval '1 microsecond', now(), $6::boolean,
    CASE WHEN $7::boolean THEN now() END, $8::bigint, $9::jsonb,
    date_trunc('hour', now() + $10::bigint * interval '1 microsecond') + interval '1 hour'
)
ON CONFLICT (id) DO UPDATE
SET seen_at = excluded.seen_at,
    on_demand = excluded.on_demand,
    stopped_at = CASE WHEN $7::boolean THEN coalesce(p.stopped_at, excluded.stopped_at) END,
    writes = excluded.writes,
    in_broker = excluded.in_broker,
    keep_until = excluded.keep_until
WHERE p.writes < excluded.writes
RETURNING (extract(epoch FROM clock_timestamp()) * 1000000)::bigint
