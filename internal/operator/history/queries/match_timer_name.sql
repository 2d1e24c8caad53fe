-- The id of the latest timer of each name, at each of the consumers $2. $1 has the ids of the names' aliases.
-- The subquery hides the number of consumers, as in messages.sql.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT substr(p.message_text, length('alias of ') + 1)
FROM unnest($1::uuid[]) AS a (id)
CROSS JOIN unnest((SELECT $2::int[])) AS c (id)
CROSS JOIN LATERAL (
    SELECT message_text
    FROM semel.processed_messages
    WHERE consumer_id = c.id AND message_id = a.id
    LIMIT 1
) AS p
WHERE starts_with(p.message_text, 'alias of ')
