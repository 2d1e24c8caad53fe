-- Leases at most $4 of the messages that have been ready longest. messages_leased.sql explains $2, $3, $5
-- and $9. A row whose lease has expired, and that has never failed, is left to its owner for a further $10.
--
-- The scan begins at the floor $6: see cursor.go. A floor is valid on one server only. So if $7 is set, the
-- server's start time and table identity must be $7 and $8. If one of the long writers $12 has ended, the scan
-- begins at its time in $13: see longwriter.go.
--
-- It passes over the rows of the crowded keys $11: see crowded.go. CASE hides those keys from the planner,
-- which might otherwise leave the index.
--
-- The update finds its rows by ctid: with the primary key, a plan with old statistics reads the whole backlog.
-- A row that changed after the statement began is left for the next one.
-- Locks: the rows it takes, and passes over those that others hold.
-- Index: inbox_messages_consumer_id_ready_at_idx.
WITH due AS MATERIALIZED (
    SELECT i.tableoid AS relation, i.ctid AS location, i.ready_at AS turn, i.seq, i.lease_owner, coalesce(octet_length(i.payload), 0) AS size
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.ready_at <= now()
        AND i.ready_at >= least($6::timestamptz, (
            SELECT min(w.start)
            FROM unnest($12::bigint[], $13::timestamptz[]) AS w (id, start)
            WHERE pg_visible_in_snapshot(w.id::text::xid8, pg_current_snapshot())
        ))
        AND CASE
            WHEN i.key_hash = ANY ($11::bigint[]) THEN false
            WHEN i.lease_owner IS NOT NULL AND i.attempts <= 0 THEN i.ready_at <= now() - $10::interval
            ELSE true
        END
        AND (SELECT coalesce(/* states/server.sql */ = timestamptz_send($7::timestamptz) || int8send($8::bigint), true))
    ORDER BY i.ready_at
    LIMIT $4
    FOR UPDATE SKIP LOCKED
),
/* states/messages_leased.sql */
