-- Sets or moves a timer, due at $6 or in $7 microseconds. False: it is due, or its id has a record.
-- A past time becomes the present, so that the timer does not look like an old backlog.
-- Locks: the timer or its name's alias, then its record.
-- Index: timers_pkey, timers_name_idx, processed_messages_pkey, consumers_pkey.
SELECT semel.schedule_timer(
    $1::int, $2::text, $3::uuid, $4::text, $5::text,
    greatest($6::timestamptz, clock_timestamp() + $7::bigint * interval '1 microsecond'),
    $8::bigint, nullif($9::text, ''), nullif($10::text, ''), nullif($11::text, ''), $12::text, $13::bytea,
    $14::bytea, $15::bigint, $16::bigint, nullif($17::text, ''), nullif($18::text, ''), nullif($19::text, ''), $20::uuid
)
