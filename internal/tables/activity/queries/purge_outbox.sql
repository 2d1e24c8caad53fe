-- Deletes at most $1 expired samples of the outbox, from the oldest hour.
-- Locks: the deleted rows; it skips those of another purge. Index: activity_outbox_pkey.
DELETE FROM semel.activity_outbox
WHERE ctid = ANY (ARRAY(
        SELECT ctid
        FROM semel.activity_outbox
        WHERE minute <= (SELECT min(minute) FROM semel.activity_outbox) + interval '1 hour'
            AND keep_until < now()
        ORDER BY minute
        LIMIT $1::int
        FOR UPDATE SKIP LOCKED
    ))
