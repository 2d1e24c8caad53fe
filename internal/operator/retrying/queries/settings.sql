-- Pins the plans of this transaction to the indexes: the statistics of a queue are always out of date.
-- $1 is a statement timeout in milliseconds, or 0 to keep the session's. Returns the time.
SELECT
    timestamptz_send(now()),
    set_config('enable_seqscan', 'off', true) || set_config('enable_bitmapscan', 'off', true) || set_config('jit', 'off', true),
    CASE WHEN $1::bigint > 0 THEN set_config('statement_timeout', $1::text, true) END
