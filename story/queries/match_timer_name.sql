-- The id of the latest timer of a name, at each of the consumers $2. $1 is the id of the name's alias.
-- The subquery hides the number of consumers, as in messages.sql.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT substr(p.message_text, length('alias of ') + 1)
FROM unnest((SELECT $2::int[])) AS c (id)
CROSS JOIN LATERAL (
    SELECT message_text
    FROM semel.processed_messages
    WHERE consumer_id = c.id AND message_id = $1::uuid
    LIMIT 1
) AS p
WHERE starts_with(p.message_text, 'alias of ')
