-- Clears the crash marks of messages, so that a replay has new attempts.
-- Locks: the rows. Index: attempt_journal_pkey.
DELETE FROM semel.attempt_journal AS j
USING unnest($1::int[], $2::uuid[]) AS m (consumer_id, message_id)
WHERE j.consumer_id = m.consumer_id
    AND j.message_id = m.message_id
