-- At most $4 decisions below id $3: on message $1, on event or job $2, or all if both are NULL.
-- Unless $5 is empty, only those of the consumer with that name. No index has the consumer, so the
-- statement passes over the newer decisions of others.
-- Locks nothing. Index: decisions_message_id_id_idx, decisions_event_id_id_idx, decisions_pkey.
WITH matching AS NOT MATERIALIZED (
    SELECT *
    FROM semel.decisions
    WHERE id < $3::bigint
        AND ($5::text = '' OR consumer_id = (SELECT c.id FROM semel.consumers AS c WHERE c.name = $5))
)
SELECT
    d.id, timestamptz_send(d.decided_at), d.db_role, coalesce(c.name, ''), d.action, coalesce(d.decided_by, ''),
    coalesce(d.consumer_id, 0), d.message_id, coalesce(d.dead_letter_id, 0), coalesce(d.event_id::text, ''), coalesce(d.detail, '')
FROM (
    (SELECT * FROM matching WHERE message_id = $1::uuid ORDER BY id DESC LIMIT $4::bigint)
    UNION ALL
    (SELECT * FROM matching WHERE event_id = $2::uuid ORDER BY id DESC LIMIT $4)
    UNION ALL
    (SELECT * FROM matching WHERE $1 IS NULL AND $2 IS NULL ORDER BY id DESC LIMIT $4)
) AS d
LEFT JOIN semel.consumers AS c ON c.id = d.consumer_id
ORDER BY d.id DESC
