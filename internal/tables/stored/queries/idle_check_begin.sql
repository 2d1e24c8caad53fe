-- Reports whether the server takes writes, because a former primary gets no new messages.
-- The settings are those of poll_begin.sql.
-- Locks: nothing.
SELECT
    current_setting('transaction_read_only') = 'off',
    set_config('enable_seqscan', 'off', true),
    set_config('enable_bitmapscan', 'off', true)
