-- The ids of at most $4 events that have failed and are not published: those of the aggregates with the
-- types $1 and the ids $2, and those with one of the causation ids $3. It reads $5 such events.
-- Locks: nothing. Index: outbox_blocked_idx.
WITH searched AS MATERIALIZED (
    SELECT id, seq, aggregatetype, aggregateid, causation_id
    FROM semel.outbox
    WHERE published_at IS NULL
        AND discarded_at IS NULL
        AND (next_attempt_at IS NOT NULL OR quarantined_at IS NOT NULL)
    ORDER BY shard, seq
    LIMIT $5::int
)
SELECT ARRAY(
    SELECT id::text
    FROM searched
    WHERE (aggregatetype, aggregateid) IN (SELECT * FROM unnest($1::text[], $2::text[]))
        OR causation_id = ANY ($3::text[])
    ORDER BY seq
    LIMIT $4::int
)
