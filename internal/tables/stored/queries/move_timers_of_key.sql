-- Is move_timers.sql for the crowded key $5. With BETWEEN, only the key's index has the order, so no plan
-- reads the timers of other keys.
-- Locks: the timers and their key, and passes over those that others hold.
-- Index: timers_key_idx, inbox_messages_pkey.
WITH due AS NOT MATERIALIZED (
    SELECT t.tableoid AS relation, t.ctid AS location, t.due_at, t.key_hash, t.key_lock
    FROM semel.timers AS t
    WHERE t.consumer_id = $1
        AND t.key_hash BETWEEN $5::bigint AND $5
        AND t.due_at <= now()
    ORDER BY t.key_hash, t.due_at
    LIMIT $2
),
/* states/timers_moved.sql */
