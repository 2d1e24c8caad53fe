-- Bounds the transaction's waits and pauses, because workers may wait for the rows that it holds.
SELECT
    set_config('lock_timeout', '5s', true),
    set_config('idle_in_transaction_session_timeout', '30s', true),
    set_config('jit', 'off', true)
