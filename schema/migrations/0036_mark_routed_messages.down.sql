-- The messages stay, but the fallback Skip may skip them again.

ALTER TABLE semel.inbox_messages
    DROP COLUMN routed;

ALTER TABLE semel.dead_letters
    DROP COLUMN routed;
