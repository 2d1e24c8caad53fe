-- The last $2 decisions on each event in $1.
-- Locks: nothing. Index: decisions_event_id_id_idx.
SELECT
    e.number, row_number() OVER (PARTITION BY e.number ORDER BY d.id DESC),
    timestamptz_send(d.decided_at), d.action, left(coalesce(d.detail, ''), 1024),
    coalesce(nullif(d.decided_by, ''), 'database role ' || d.db_role), 0
FROM unnest($1::uuid[]) WITH ORDINALITY AS e (id, number)
CROSS JOIN LATERAL (
    SELECT id, decided_at, action, detail, decided_by, db_role
    FROM semel.decisions
    WHERE event_id = e.id
    ORDER BY id DESC
    LIMIT $2::int
) AS d
ORDER BY e.number, d.id
