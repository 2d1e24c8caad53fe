-- The backlog of the stored message i, as a relation with at most one row: its breaker, and since when i waits.
-- A message behind its key waits for the breaker of the first one. An ordered consumer marks only that one.
-- Index: inbox_messages_line_key_idx.
(
    SELECT i.waits_for AS breaker, coalesce(i.waits_since, i.stored_at) AS since
    WHERE i.waits_for IS NOT NULL
        AND i.ready_at IS NOT NULL
    UNION ALL
    (
        SELECT head.waits_for, coalesce(i.waits_since, i.stored_at)
        FROM semel.inbox_messages AS head
        WHERE i.ready_at IS NULL
            AND i.parked_at IS NULL
            AND head.consumer_id = i.consumer_id
            AND head.key_hash = i.key_hash
            AND head.seq <= i.seq
            AND head.waits_for IS NOT NULL
            AND head.parked_at IS NULL
        ORDER BY head.seq
        LIMIT 1
    )
)
