-- The messages of all lines become ready, in the order stored.

LOCK TABLE semel.inbox_messages;

UPDATE semel.inbox_messages
SET ready_at = least(stored_at, clock_timestamp())
WHERE waits_for IS NOT NULL
    AND lease_owner IS NULL
    AND parked_at IS NULL;

ALTER TABLE semel.inbox_messages
    DROP COLUMN waits_for,
    DROP COLUMN waits_since,
    DROP COLUMN waits_until,
    DROP COLUMN refused_for,
    DROP COLUMN needs_repeat,
    DROP COLUMN is_suspect;
