-- The errors of the last failure of message $2, whose dead letter is $3, if that failure came after $4.
-- Locks nothing. Index: inbox_messages_pkey, dead_letters_pkey.
SELECT f.errors
FROM (
    SELECT i.errors, i.last_failed_at FROM semel.inbox_messages AS i WHERE i.consumer_id = $1 AND i.message_id = $2
    UNION ALL
    SELECT d.errors, d.last_failed_at FROM semel.dead_letters AS d WHERE d.id = $3::bigint AND d.state <> 'resolved'
) AS f
WHERE f.last_failed_at > $4::timestamptz
  AND f.errors[1] IS NOT NULL
ORDER BY f.last_failed_at DESC
LIMIT 1
