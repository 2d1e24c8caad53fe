-- At most $2 timers with an open dead letter, among the $2 latest letters of each correlation id in $1.
-- The comparisons are those of match_messages.sql.
-- Locks: nothing. Index: dead_letters_correlation_id_id_idx.
SELECT DISTINCT d.message_id::text
FROM unnest((SELECT $1::text[])) AS known (id)
CROSS JOIN LATERAL (
    SELECT m.message_id, m.origin_transport, m.state
    FROM semel.dead_letters AS m
    WHERE left(m.correlation_id, 255) COLLATE "C" BETWEEN left(known.id, 255) AND left(known.id, 255)
        AND CASE WHEN m.correlation_id = known.id THEN true END
    ORDER BY left(m.correlation_id, 255) COLLATE "C" DESC, m.id DESC
    LIMIT $2::int
) AS d
WHERE d.origin_transport = 'timer'
    AND d.state = 'open'
LIMIT $2::int
