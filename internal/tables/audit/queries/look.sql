-- Records a look at a payload. The function needs no privilege on the table.
SELECT semel.record_look(nullif($1::text, ''), $2::int, $3::uuid, nullif($4::bigint, 0), $5::uuid, nullif($6::text, ''))
