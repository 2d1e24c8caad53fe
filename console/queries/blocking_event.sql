-- The id of the first failed event that event $1 may wait behind, or an empty text.
-- Locks: nothing. Index: outbox_pkey, outbox_blocked_idx.
SELECT coalesce((
    SELECT head.id::text
    FROM semel.outbox AS e
    JOIN semel.outbox AS head
        ON head.shard = e.shard
        AND head.seq < e.seq
        AND head.aggregatetype = e.aggregatetype
        AND head.aggregateid = e.aggregateid
    WHERE e.id = $1::text::uuid
        AND head.published_at IS NULL
        AND head.discarded_at IS NULL
        AND (head.next_attempt_at IS NOT NULL OR head.quarantined_at IS NOT NULL)
    ORDER BY head.seq
    LIMIT 1
), '')
