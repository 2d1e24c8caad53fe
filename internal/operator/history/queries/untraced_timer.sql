-- One of the 1,000 latest open dead letters that is a timer with an inherited correlation id, and has died after $1.
-- Locks: nothing. Index: dead_letters_id_idx.
SELECT left(coalesce(d.message_text, ''), 255), left(d.correlation_id, 255)
FROM (
    SELECT message_text, origin_transport, correlation_id, causation_id, created_at
    FROM semel.dead_letters
    WHERE state = 'open'
    ORDER BY id DESC
    LIMIT 1000
) AS d
WHERE d.origin_transport = 'timer'
    AND d.correlation_id <> d.causation_id
    AND d.created_at > $1::timestamptz
LIMIT 1
