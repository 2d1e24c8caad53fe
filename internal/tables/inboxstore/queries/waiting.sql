-- Lists the consumers with stored messages or timers. The scan skips from consumer to consumer.
-- Locks: nothing. Index: inbox_messages_pkey, timers_pkey.
WITH RECURSIVE present (consumer_id) AS (
    SELECT least(
        (SELECT i.consumer_id FROM semel.inbox_messages AS i ORDER BY i.consumer_id LIMIT 1),
        (SELECT t.consumer_id FROM semel.timers AS t ORDER BY t.consumer_id LIMIT 1)
    )
    UNION ALL
    SELECT least(
        (SELECT i.consumer_id FROM semel.inbox_messages AS i WHERE i.consumer_id > p.consumer_id ORDER BY i.consumer_id LIMIT 1),
        (SELECT t.consumer_id FROM semel.timers AS t WHERE t.consumer_id > p.consumer_id ORDER BY t.consumer_id LIMIT 1)
    )
    FROM present AS p
    WHERE p.consumer_id IS NOT NULL
)
SELECT p.consumer_id, coalesce(c.name, '')
FROM present AS p
LEFT JOIN semel.consumers AS c ON c.id = p.consumer_id
WHERE p.consumer_id IS NOT NULL
ORDER BY c.name NULLS LAST, p.consumer_id
