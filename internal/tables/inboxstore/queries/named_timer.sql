-- Returns the id of the latest timer of the name whose alias is $2. No row: there is none.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT substr(p.message_text, length('alias of ') + 1)
FROM semel.processed_messages AS p
WHERE p.consumer_id = $1
    AND p.message_id = $2
    AND starts_with(p.message_text, 'alias of ')
