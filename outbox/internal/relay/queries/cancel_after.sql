-- Makes the server cancel each later statement of the transaction after $1 milliseconds.
-- Locks: nothing.
SELECT set_config('statement_timeout', $1::bigint::text, true)
