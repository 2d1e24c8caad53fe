-- Is take.sql for the crowded key $11. It leases that key's ready rows in the order stored, after the seq $6.
-- $13 has seqs too.
-- CASE keeps the planner from the index of ready times, in which other keys may have any number of rows.
-- Locks: the rows it takes, and passes over those that others hold.
-- Index: inbox_messages_consumer_id_key_hash_seq_idx.
WITH due AS MATERIALIZED (
    SELECT i.tableoid AS relation, i.ctid AS location, i.seq AS turn, i.seq, i.lease_owner, coalesce(octet_length(i.payload), 0) AS size
    FROM semel.inbox_messages AS i
    WHERE i.consumer_id = $1
        AND i.key_hash = $11::bigint
        AND i.seq > least($6::bigint, (
            SELECT min(w.start)
            FROM unnest($12::bigint[], $13::bigint[]) AS w (id, start)
            WHERE pg_visible_in_snapshot(w.id::text::xid8, pg_current_snapshot())
        ))
        AND CASE
            WHEN i.lease_owner IS NOT NULL AND i.attempts <= 0 THEN i.ready_at <= now() - $10::interval
            ELSE i.ready_at <= now()
        END
        AND (SELECT coalesce(/* states/server.sql */ = timestamptz_send($7::timestamptz) || int8send($8::bigint), true))
    ORDER BY i.seq
    LIMIT $4
    FOR UPDATE SKIP LOCKED
),
/* states/messages_leased.sql */
