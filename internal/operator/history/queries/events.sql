-- The events with the ids $1, in that order, and then at most $3 with the causation ids $2.
-- The comparisons avoid JIT compilation, as in match_messages.sql.
-- Locks: nothing. Index: outbox_pkey, outbox_causation_id_idx.
WITH wanted AS (
    SELECT id, rank
    FROM unnest($1::uuid[]) WITH ORDINALITY AS given (id, rank)
    UNION ALL
    (
        SELECT caused.id, NULL
        FROM unnest($2::text[]) AS cause (id)
        CROSS JOIN LATERAL (
            SELECT id
            FROM semel.outbox
            WHERE left(causation_id, 255) COLLATE "C" BETWEEN left(cause.id, 255) AND left(cause.id, 255)
                AND CASE WHEN causation_id = cause.id THEN true END
            ORDER BY left(causation_id, 255) COLLATE "C"
            LIMIT $3::int
        ) AS caused
        LIMIT $3::int
    )
)
SELECT
    o.id::text, o.type, o.aggregatetype, o.aggregateid, coalesce(o.correlation_id, ''), coalesce(o.causation_id, ''), coalesce(o.source, ''),
    CASE
        WHEN o.published_at IS NOT NULL THEN 'published'
        WHEN o.discarded_at IS NOT NULL THEN 'discarded'
        WHEN o.quarantined_at IS NOT NULL THEN 'quarantined'
        WHEN o.next_attempt_at IS NOT NULL THEN 'waiting'
        ELSE 'pending'
    END,
    left(coalesce(o.last_error, ''), 2000), o.attempts, timestamptz_send(o.created_at), timestamptz_send(o.published_at),
    timestamptz_send(o.quarantined_at), timestamptz_send(o.discarded_at), timestamptz_send(o.next_attempt_at),
    timestamptz_send(o.first_failed_at)
FROM wanted
CROSS JOIN LATERAL (
    SELECT
        id, seq, type, aggregatetype, aggregateid, correlation_id, causation_id, source, last_error, attempts,
        created_at, published_at, quarantined_at, discarded_at, next_attempt_at, first_failed_at
    FROM semel.outbox
    WHERE id = wanted.id
    LIMIT 1
) AS o
ORDER BY wanted.rank, o.seq DESC
