-- Returns the record of message $2 as dedup's seen.sql does, followed by durable.Columns.
-- A separate statement for those columns would make every duplicate slower.
-- Locks: nothing. Index: processed_messages_pkey.
SELECT
    outcome,
    fingerprint,
    coalesce(variant, ''),
    CASE WHEN outcome = 2 AND starts_with(message_text, 'alias of ') THEN substr(message_text, 10) ELSE '' END,
    /* states/server.sql */,
    current_setting('synchronous_standby_names') <> ''
FROM semel.processed_messages
WHERE consumer_id = $1
    AND message_id = $2
