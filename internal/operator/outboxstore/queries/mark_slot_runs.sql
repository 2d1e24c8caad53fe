-- Lists the committed pending events that were written in ($1, $2], as runs of
-- consecutive seqs. An open transaction leaves a gap, so no run includes its events.
-- The last column reports an event that is not newer than all transactions in $3.
-- An event with a newer id may still precede their commits, which only
-- track_commit_timestamp reveals.
-- A negative age belongs to a transaction so old that its id has wrapped.
-- Locks: nothing. Index: outbox_ready_idx.
WITH change AS (
    SELECT
        min(age(x::xid)) AS age,
        max(CASE WHEN current_setting('track_commit_timestamp')::bool THEN pg_xact_commit_timestamp(x::xid) END) AS committed_at
    FROM string_to_table($3::text, ',') AS x
    WHERE age(x::xid) >= 0
)
SELECT
    min(o.seq),
    max(o.seq),
    (max(o.age) >= (SELECT age FROM change) OR min(o.created_at) <= (SELECT committed_at FROM change)) IS TRUE
FROM (
    SELECT p.seq, p.created_at, age(p.xmin) AS age, p.seq - dense_rank() OVER (ORDER BY p.seq) AS run
    FROM semel.outbox AS p
    WHERE p.published_at IS NULL
      AND p.next_attempt_at IS NULL
      AND p.quarantined_at IS NULL
      AND p.discarded_at IS NULL
      AND p.created_at > $1
      AND p.created_at <= $2
) AS o
GROUP BY o.run
ORDER BY o.run
