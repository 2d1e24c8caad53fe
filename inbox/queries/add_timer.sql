-- Sets a timer as set_timer.sql does, but only if its id has no record. False: nothing was changed.
-- Locks: the new record, then the new timer.
-- Index: processed_messages_pkey, timers_pkey, consumers_pkey.
SELECT semel.add_timer(
    $1::int, $2::text, $3::uuid, $4::text, $5::text,
    greatest($6::timestamptz, clock_timestamp() + $7::bigint * interval '1 microsecond'),
    $8::bigint, nullif($9::text, ''), nullif($10::text, ''), nullif($11::text, ''), $12::text, $13::bytea,
    $14::bytea, $15::bigint, $16::bigint, nullif($17::text, ''), nullif($18::text, '')
)
