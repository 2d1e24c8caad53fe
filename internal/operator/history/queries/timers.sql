-- At most $2 timers that the messages $1 have set. Open dead letters come first, and closed ones
-- last. Within each kind the messages take turns, so that one of them hides no other's timers.
-- The comparisons and the subquery avoid JIT compilation, as in match_messages.sql and messages.sql.
-- Locks: nothing. Index: those on the causation id of the three tables.
SELECT t.message_id::text, coalesce(min(t.message_text), '')
FROM unnest((SELECT $1::text[])) AS cause (id)
CROSS JOIN LATERAL (
    (
        SELECT CASE WHEN m.state = 'open' THEN 1 ELSE 4 END AS kind, m.message_id, m.message_text
        FROM semel.dead_letters AS m
        WHERE m.origin_transport = 'timer'
            AND left(m.causation_id, 255) COLLATE "C" BETWEEN left(cause.id, 255) AND left(cause.id, 255)
            AND CASE WHEN m.causation_id = cause.id THEN true END
        ORDER BY left(m.causation_id, 255) COLLATE "C" DESC, m.state = 'open' DESC
        LIMIT $2::int
    )
    UNION ALL
    (
        SELECT 2, m.message_id, m.message_text
        FROM semel.inbox_messages AS m
        WHERE m.origin_transport = 'timer'
            AND left(m.causation_id, 255) COLLATE "C" BETWEEN left(cause.id, 255) AND left(cause.id, 255)
            AND CASE WHEN m.causation_id = cause.id THEN true END
        ORDER BY left(m.causation_id, 255) COLLATE "C"
        LIMIT $2::int
    )
    UNION ALL
    (
        SELECT 3, m.message_id, m.message_text
        FROM semel.timers AS m
        WHERE left(m.causation_id, 255) COLLATE "C" BETWEEN left(cause.id, 255) AND left(cause.id, 255)
            AND CASE WHEN m.causation_id = cause.id THEN true END
        ORDER BY left(m.causation_id, 255) COLLATE "C"
        LIMIT $2::int
    )
) AS t
GROUP BY t.message_id
ORDER BY min(t.kind), row_number() OVER (PARTITION BY min(cause.id), min(t.kind) ORDER BY t.message_id), t.message_id
LIMIT $2::int
