-- The last $3 decisions on each message in $1 and $2.
-- Locks: nothing. Index: decisions_message_id_id_idx.
SELECT
    m.number, row_number() OVER (PARTITION BY m.number ORDER BY d.id DESC),
    timestamptz_send(d.decided_at), d.action, left(coalesce(d.detail, ''), 1024),
    coalesce(nullif(d.decided_by, ''), 'database role ' || d.db_role), coalesce(d.dead_letter_id, 0)
FROM unnest($1::int[], $2::uuid[]) WITH ORDINALITY AS m (consumer_id, message_id, number)
CROSS JOIN LATERAL (
    SELECT id, decided_at, action, detail, decided_by, db_role, dead_letter_id
    FROM semel.decisions
    WHERE message_id = m.message_id AND consumer_id = m.consumer_id
    ORDER BY id DESC
    LIMIT $3::int
) AS d
ORDER BY m.number, d.id
