-- The id of each message $2 of consumer $1, as its producer sent it. It is empty if no table has that text.
-- Locks nothing. Index: inbox_messages_pkey, processed_messages_pkey, timers_pkey.
SELECT left(coalesce(
    (SELECT i.message_text FROM semel.inbox_messages AS i WHERE i.consumer_id = m.consumer_id AND i.message_id = m.id),
    (SELECT p.message_text FROM semel.processed_messages AS p WHERE p.consumer_id = m.consumer_id AND p.message_id = m.id),
    (SELECT t.message_text FROM semel.timers AS t WHERE t.consumer_id = m.consumer_id AND t.message_id = m.id),
    ''
), 1024)
FROM unnest($1::int[], $2::uuid[]) WITH ORDINALITY AS m (consumer_id, id, number)
ORDER BY m.number
