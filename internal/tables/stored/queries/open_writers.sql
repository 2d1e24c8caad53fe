-- Returns a transaction id, and the open transactions with a lower one: see longwriter.go.
-- Locks: nothing.
SELECT
    pg_snapshot_xmax(snapshot)::text::bigint,
    ARRAY(SELECT id::text::bigint FROM pg_snapshot_xip(snapshot) AS id)
FROM pg_current_snapshot() AS snapshot
