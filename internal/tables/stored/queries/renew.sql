-- Extends leases, and shortens none. It skips locked rows, which no other poller can take.
-- The commit does not wait for the disk or a standby, because that can take longer than a lease.
-- LIMIT forces one index lookup for each message, also while the statistics are stale.
-- The update finds its rows by ctid, for the reason given in take.sql.
-- Locks: the rows. Index: inbox_messages_pkey.
WITH held AS MATERIALIZED (
    SELECT h.relation, h.location
    FROM unnest($2::uuid[]) AS m (id)
    CROSS JOIN LATERAL (
        SELECT tableoid AS relation, ctid AS location
        FROM semel.inbox_messages
        WHERE consumer_id = $1
            AND message_id = m.id
            AND lease_owner = $3
        LIMIT 1
        FOR UPDATE SKIP LOCKED
    ) AS h
)
UPDATE semel.inbox_messages AS i
SET ready_at = greatest(i.ready_at, clock_timestamp() + $4::interval)
FROM held AS h
WHERE i.ctid = h.location
    AND i.tableoid = h.relation
    AND (SELECT set_config('synchronous_commit', 'off', true)) IS NOT NULL
