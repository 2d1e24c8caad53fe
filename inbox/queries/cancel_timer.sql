-- Deletes a timer that is not due, and returns whether there was one. Its record goes too,
-- which frees the id. No poller has seen the timer, so no handler holds that record.
-- The name $3 takes precedence over the id $2. IS TRUE keeps the search for it off the primary key.
-- Locks: the timer, then its record. Index: timers_name_idx, timers_pkey, processed_messages_pkey.
WITH cancelled AS (
    DELETE FROM semel.timers AS t
    WHERE t.consumer_id = $1::int
        AND t.message_id = coalesce(
            (SELECT n.message_id FROM semel.timers AS n WHERE n.name = $3::text AND (n.consumer_id = $1) IS TRUE),
            $2::uuid
        )
        AND t.due_at > clock_timestamp()
    RETURNING t.message_id
), forgotten AS (
    DELETE FROM semel.processed_messages AS p
    WHERE p.consumer_id = $1
        AND p.message_id = (SELECT c.message_id FROM cancelled AS c)
        AND p.outcome = 4 -- stored
)
SELECT EXISTS (SELECT FROM cancelled)
