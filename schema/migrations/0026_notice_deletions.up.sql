-- semel: oldest-binary 1
--
-- Two columns that reveal a recreated Kafka topic, and keep the report of records that Kafka
-- has deleted unread. Both tables are tiny, and are not rewritten.
--
-- The report of deleted records has an empty gap, because nothing can be read again. Older
-- programs therefore take it for a closed loss, and do not pause.
--
-- ALTER TABLE waits for all transactions that use the table. If it gives up, run it again.

ALTER TABLE semel.losses
    ADD COLUMN deleted bigint NOT NULL DEFAULT 0,
    ADD CONSTRAINT losses_deleted_check CHECK (deleted = 0 OR deleted > 0 AND (from_offset = to_offset) IS TRUE),
    DROP CONSTRAINT losses_gap_key,
    ADD CONSTRAINT losses_gap_key UNIQUE (consumer_id, source, topic, topic_id, partition, to_offset, deleted);

COMMENT ON COLUMN semel.losses.deleted IS 'The number of offsets before to_offset that Kafka has deleted unread. Such a loss is open until it is accepted.';

ALTER TABLE semel.partition_offsets
    ADD COLUMN cluster_id text;

COMMENT ON COLUMN semel.partition_offsets.cluster_id IS 'Tells a recreated topic from a mirror in another cluster. NULL: only older programs have written the row.';
