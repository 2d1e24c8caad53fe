-- At most $3 dead letters of each message in $1 and $2.
-- Locks: nothing. Index: the two unique indexes of dead_letters.
SELECT
    m.number, row_number() OVER (PARTITION BY m.number ORDER BY d.reason = 'mismatch', d.id DESC),
    d.id, d.reason, d.state, coalesce(d.owner, ''), left(coalesce(d.errors[1], ''), 2000), d.attempts, d.count,
    left(concat_ws(' ', d.origin_transport, d.origin_topic, d.origin_position), 1024), coalesce(d.decided_by, ''),
    timestamptz_send(d.created_at), timestamptz_send(d.last_failed_at), timestamptz_send(d.resolved_at), coalesce(d.fingerprint, 0),
    left(coalesce(CASE WHEN d.origin_transport = 'timer' THEN d.causation_id END, ''), 1024),
    left(coalesce(d.message_text, ''), 1024), left(coalesce(d.message_type, ''), 1024),
    substring(d.key FOR 1024), left(coalesce(d.correlation_id, ''), 1024)
FROM unnest($1::int[], $2::uuid[]) WITH ORDINALITY AS m (consumer_id, message_id, number)
CROSS JOIN LATERAL (
    (
        SELECT id
        FROM semel.dead_letters
        WHERE consumer_id = m.consumer_id AND message_id = m.message_id AND reason <> 'mismatch'
        LIMIT 1
    )
    UNION ALL
    (
        SELECT id
        FROM semel.dead_letters
        WHERE consumer_id = m.consumer_id AND message_id = m.message_id AND reason = 'mismatch'
        ORDER BY fingerprint
        LIMIT $3::int
    )
) AS found
JOIN semel.dead_letters AS d ON d.id = found.id
ORDER BY 1, 2
