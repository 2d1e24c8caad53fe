-- semel: oldest-binary 1
--
-- An index of the stored messages that wait behind their key. With it, a worker that searches
-- for stuck keys reads no other message.
--
-- While it is built, inbox_messages takes no writes; the build reads the whole table. For a large
-- inbox, first run the statement yourself with CREATE INDEX CONCURRENTLY.
-- If such a build fails, drop its index and build it again.

-- The condition on key_hash keeps statements that look for an id from using this index.
CREATE INDEX IF NOT EXISTS inbox_messages_behind_idx
    ON semel.inbox_messages (consumer_id, key_hash, seq)
    WHERE ready_at IS NULL AND parked_at IS NULL AND key_hash IS NOT NULL;
