-- Adds a mark before user code runs, in a transaction of its own. A mark that remains
-- means a crash.
-- Locks: the row. Index: attempt_journal_pkey.
INSERT INTO semel.attempt_journal AS j (consumer_id, message_id)
VALUES ($1, $2)
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET attempts = j.attempts + 1,
    started_at = clock_timestamp()
RETURNING attempts
