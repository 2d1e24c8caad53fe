-- Records a decision. Locks nothing that another transaction waits for.
INSERT INTO semel.decisions (decided_by, consumer_id, message_id, dead_letter_id, event_id, detail, action)
VALUES (nullif($1::text, ''), $2::int, $3::uuid, nullif($4::bigint, 0), $5::uuid, nullif(left($6::text, 1000), ''), $7::text)
