-- The last $3 recorded attempts and outcomes of each message in $1 and $2.
-- Locks: nothing. Index: activity_messages_pkey, activity_processes_pkey.
SELECT
    m.number, row_number() OVER (PARTITION BY m.number ORDER BY a.id DESC),
    timestamptz_send(a.at), a.outcome, a.attempt, coalesce(a.error, ''),
    coalesce((SELECT p.name FROM semel.activity_processes AS p WHERE p.id = a.process_id), ''),
    coalesce(a.message_text, ''), coalesce(a.message_type, ''), substring(a.key FOR 1024), coalesce(a.correlation_id, '')
FROM unnest($1::int[], $2::uuid[]) WITH ORDINALITY AS m (consumer_id, message_id, number)
CROSS JOIN LATERAL (
    SELECT id, at, outcome, attempt, error, process_id, message_text, message_type, key, correlation_id
    FROM semel.activity_messages
    WHERE consumer_id = m.consumer_id AND message_id = m.message_id
    ORDER BY id DESC
    LIMIT $3::int
) AS a
ORDER BY m.number, a.id
