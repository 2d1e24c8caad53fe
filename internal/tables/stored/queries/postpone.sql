-- Postpones a message that failed or has no handler here. No row: the poller has lost
-- its lease.
-- Locks: the row. Index: inbox_messages_pkey.
UPDATE semel.inbox_messages
SET ready_at = clock_timestamp() + $4::interval,
    lease_owner = NULL,
    waits_for = NULL, waits_since = NULL, waits_until = NULL, refused_for = NULL, needs_repeat = NULL, is_suspect = NULL,
    attempts = $5,
    first_failed_at = clock_timestamp() - $6::interval,
    last_failed_at = CASE WHEN $5 > attempts THEN clock_timestamp() ELSE last_failed_at END,
    errors = $7,
    routed = routed OR $8::boolean
WHERE consumer_id = $1
    AND message_id = $2
    AND lease_owner = $3
