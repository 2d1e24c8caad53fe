-- Forgets the reports of deleted Kafka records, and the clusters of the topics.

DELETE FROM semel.losses WHERE deleted > 0;

ALTER TABLE semel.losses
    DROP CONSTRAINT losses_gap_key,
    DROP COLUMN deleted,
    ADD CONSTRAINT losses_gap_key UNIQUE (consumer_id, source, topic, topic_id, partition, to_offset);

ALTER TABLE semel.partition_offsets
    DROP COLUMN cluster_id;
