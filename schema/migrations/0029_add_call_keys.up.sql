-- semel: oldest-binary 1
--
-- A call gets the hash of its message's key, so that stories and erasures find it by that key.
-- A partition's row remembers one record, which tells a recreated topic from one with only a new id.
--
-- No table is rewritten, but calls is locked while an index build reads it. For a large table, first
-- run its ALTER TABLE yourself, and then CREATE INDEX with CONCURRENTLY.
-- If that build fails, drop its index and build it again.

ALTER TABLE semel.calls
    ADD COLUMN IF NOT EXISTS key_hash bigint;

COMMENT ON COLUMN semel.calls.key_hash IS 'As in inbox_messages. 0: the message has no key, or is erased. NULL: an older program has written the row.';

CREATE INDEX IF NOT EXISTS calls_key_hash_created_at_idx
    ON semel.calls (key_hash, created_at)
    WHERE key_hash <> 0;

ALTER TABLE semel.losses
    ADD COLUMN new_topic_id boolean NOT NULL DEFAULT false;

COMMENT ON COLUMN semel.losses.new_topic_id IS 'No commit is lost, but the topic has a new id, and the gap may be unread. Older programs pause as for any gap.';

ALTER TABLE semel.partition_offsets
    ADD COLUMN landmark_offset bigint,
    ADD COLUMN landmark_hash   bigint;

COMMENT ON COLUMN semel.partition_offsets.landmark_hash IS 'The hash of the record at landmark_offset. NULL: no record is known.';
