-- Records a loss, unless its id or its gap is recorded already.
-- Locks: the new row. Index: losses_pkey, losses_gap_key.
INSERT INTO semel.losses (id, consumer_id, source, lost_since, lost_until, topic, topic_id, partition, from_offset, to_offset, deleted, new_topic_id)
VALUES (coalesce($1::uuid, gen_random_uuid()), $2::int, $3::text, $4::timestamptz, $5::timestamptz, $6::text, $7::text, $8::int, $9::bigint, $10::bigint, $11::bigint, $12::boolean)
ON CONFLICT DO NOTHING
