-- Records $2 as an alias of the message with id $4, and returns whether it was free.
-- It waits at most $5 for another transaction (55P03), then restores lock_timeout.
-- If $5 is NULL, the transaction's own lock_timeout applies.
-- Locks: the key of the new row. Index: processed_messages_pkey.
WITH old AS MATERIALIZED (
    SELECT current_setting('lock_timeout') AS lock_timeout
), claimed AS (
    INSERT INTO semel.processed_messages (consumer_id, message_id, fingerprint, message_text, outcome)
    SELECT $1::integer, $2::uuid, $3::bigint, 'alias of ' || $4::text, 2 -- superseded
    FROM old
    WHERE set_config('lock_timeout', coalesce($5, old.lock_timeout), true) IS NOT NULL
    ON CONFLICT (consumer_id, message_id) DO NOTHING
    RETURNING message_id
)
SELECT count(*) > 0, set_config('lock_timeout', (SELECT lock_timeout FROM old), true)
FROM claimed
