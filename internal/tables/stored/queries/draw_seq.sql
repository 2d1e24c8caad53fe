-- Draws a seq for a role that may not read the sequence. The caller rolls the row back.
-- Locks: the new row. Index: inbox_messages_pkey.
INSERT INTO semel.inbox_messages (consumer_id, message_id)
VALUES ($1, gen_random_uuid())
RETURNING seq
