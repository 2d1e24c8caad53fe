-- The timers that the function has added stay.

DROP FUNCTION semel.add_timer(int, text, uuid, text, text, timestamptz, bigint, text, text, text, text, bytea, bytea, bigint, bigint, text, text);
