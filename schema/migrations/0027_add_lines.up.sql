-- semel: oldest-binary 1
--
-- A line is the stored messages that wait for one breaker. Older programs see them as delayed
-- by an hour, or as behind their key.
--
-- The table is not rewritten, but it is locked while two index builds read it. For a large inbox,
-- first run ALTER TABLE yourself, and then each CREATE INDEX with CONCURRENTLY.
-- If such a build fails, drop its index and build it again.

ALTER TABLE semel.inbox_messages
    ADD COLUMN IF NOT EXISTS waits_for    text,
    ADD COLUMN IF NOT EXISTS waits_since  timestamptz,
    ADD COLUMN IF NOT EXISTS waits_until  timestamptz,
    ADD COLUMN IF NOT EXISTS refused_for  interval,
    ADD COLUMN IF NOT EXISTS needs_repeat boolean,
    ADD COLUMN IF NOT EXISTS is_suspect   boolean;

COMMENT ON COLUMN semel.inbox_messages.waits_for IS 'The breaker in whose line the message is, unless it is parked. It then runs in its turn, and at ready_at at the latest.';
COMMENT ON COLUMN semel.inbox_messages.waits_since IS 'When the message began to wait in a line.';
COMMENT ON COLUMN semel.inbox_messages.waits_until IS 'Set if the message has been tried. From this time on, it goes before the untried messages of its line.';
COMMENT ON COLUMN semel.inbox_messages.refused_for IS 'The sum of the waits that a rate limit has asked of the message.';
COMMENT ON COLUMN semel.inbox_messages.needs_repeat IS 'The provider has seen its call, and the time for a repeat is limited. A line keeps such messages few.';
COMMENT ON COLUMN semel.inbox_messages.is_suspect IS 'The message may have crashed a process before it joined its line.';

CREATE INDEX IF NOT EXISTS inbox_messages_line_idx
    ON semel.inbox_messages (consumer_id, waits_for, waits_until, seq)
    WHERE waits_for IS NOT NULL AND ready_at IS NOT NULL;

CREATE INDEX IF NOT EXISTS inbox_messages_line_key_idx
    ON semel.inbox_messages (consumer_id, key_hash, seq)
    WHERE waits_for IS NOT NULL AND key_hash IS NOT NULL AND parked_at IS NULL;
