-- Calls lose their keys, and partitions their landmarks. The gap of a topic with a new id stays, as one of lost commits.

ALTER TABLE semel.calls
    DROP COLUMN key_hash;

ALTER TABLE semel.losses
    DROP COLUMN new_topic_id;

ALTER TABLE semel.partition_offsets
    DROP COLUMN landmark_offset,
    DROP COLUMN landmark_hash;
