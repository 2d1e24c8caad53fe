-- Makes the next statements of the transaction use the index on id, even if
-- planned on an empty outbox. It also limits their wait for a locked row.
-- Locks: nothing.
SELECT set_config('enable_seqscan', 'off', true), set_config('lock_timeout', '1s', true)
