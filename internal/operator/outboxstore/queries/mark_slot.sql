-- Marks the pending events with the seqs $1 as published. The times ($2, $3]
-- exclude other events that have the same seq after a reset of the sequence.
-- Locks: the rows of the events. Index: outbox_ready_idx.
WITH marked AS (
    UPDATE semel.outbox AS o
    SET published_at = clock_timestamp()
    WHERE o.seq = ANY ($1::bigint[])
      AND o.published_at IS NULL
      AND o.next_attempt_at IS NULL
      AND o.quarantined_at IS NULL
      AND o.discarded_at IS NULL
      AND o.created_at > $2
      AND o.created_at <= $3
    RETURNING 1
)
SELECT count(*) FROM marked
