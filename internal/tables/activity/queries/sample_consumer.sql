-- Records the backlog of consumer $4 for this minute, unless it is recorded and $3 is false.
-- It counts at most $1 stored messages. $2 is the retention in microseconds. Processes
-- that share a queue report the same messages, so each queue or partition counts once.
-- Locks: the row of the minute. Index: inbox_messages_pkey, activity_processes_consumer_id_idx.
INSERT INTO semel.activity_figures (consumer_id, minute, keep_until, waiting, in_broker)
SELECT
    $4::int, date_trunc('minute', now()), now() + $2::bigint * interval '1 microsecond',
    (
        SELECT count(*)
        FROM (
            SELECT
            FROM semel.inbox_messages AS i
            WHERE i.consumer_id = $4::int
            ORDER BY i.message_id
            LIMIT $1::int
        ) AS counted
    ),
    (
        SELECT sum(latest.n)
        FROM (
            SELECT DISTINCT ON (place.key) place.value::bigint AS n
            FROM semel.activity_processes AS p
            CROSS JOIN LATERAL jsonb_each_text(p.in_broker) AS place
            WHERE p.consumer_id = $4::int
                AND p.seen_at > now() - interval '35 seconds'
            ORDER BY place.key, p.seen_at DESC
        ) AS latest
    )
WHERE $3::boolean OR NOT EXISTS (
    SELECT
    FROM semel.activity_figures AS f
    WHERE f.consumer_id = $4::int
        AND f.minute = date_trunc('minute', now())
        AND f.waiting IS NOT NULL
)
ON CONFLICT (consumer_id, minute) DO UPDATE
SET waiting = excluded.waiting,
    in_broker = excluded.in_broker
