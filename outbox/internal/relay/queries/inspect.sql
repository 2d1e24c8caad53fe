-- Returns the sequence of the outbox in schema $1, if horizon.sql reads a
-- different one. It also reports whether a ready event is beyond the horizon, and whether
-- sessions cache the sequence.
-- Locks: nothing. Index: outbox_ready_idx.
SELECT
    coalesce(nullif(pg_get_serial_sequence(t.name, 'seq'), format('%I.outbox_seq_seq', $1::text)), ''),
    (
        SELECT min(o.seq)
        FROM semel.outbox AS o
        WHERE o.seq > (SELECT s.last_value FROM semel.outbox_seq_seq AS s)
          AND o.published_at IS NULL
          AND o.next_attempt_at IS NULL
          AND o.quarantined_at IS NULL
          AND o.discarded_at IS NULL
    ) IS NOT NULL,
    EXISTS (SELECT FROM pg_catalog.pg_sequence WHERE seqrelid = to_regclass(format('%I.outbox_seq_seq', $1::text)) AND seqcache > 1)
FROM format('%I.outbox', $1::text) AS t (name)
