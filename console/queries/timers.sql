-- A page of $6 timers after $5 others, by due time. $1 is a consumer's name, and $2 a name, an id or a key.
-- Either may be empty. $3 and $4 are the stored forms of $2.
-- Timers with one due time are in the order of ctid. The first part relies on its index for that, because a
-- million of them must not be sorted.
-- Locks: nothing. Index: timers_consumer_id_due_at_idx, timers_key_idx, timers_name_idx, timers_pkey.
SELECT page.name, coalesce(t.message_text, t.message_id::text), coalesce(t.message_type, ''), substring(t.key FOR 1024), timestamptz_send(t.due_at)
FROM (
    SELECT c.name, found.due_at, found.place
    FROM semel.consumers AS c
    CROSS JOIN LATERAL (
        (SELECT due_at, ctid FROM semel.timers WHERE $2::text = '' AND consumer_id = c.id AND isfinite(due_at) ORDER BY due_at LIMIT $5::int + $6::int)
        UNION
        (SELECT due_at, ctid FROM semel.timers WHERE $2 <> '' AND consumer_id = c.id AND key_hash = $4::bigint ORDER BY due_at, ctid LIMIT $5 + $6)
        UNION
        SELECT due_at, ctid FROM semel.timers WHERE name = $2 AND (consumer_id = c.id) IS TRUE
        UNION
        SELECT due_at, ctid FROM semel.timers WHERE consumer_id = c.id AND message_id = $3::uuid
    ) AS found (due_at, place)
    WHERE $1::text IN ('', c.name)
    ORDER BY found.due_at, found.place
    OFFSET $5
    LIMIT $6
) AS page
CROSS JOIN LATERAL (SELECT message_id, message_text, message_type, key, due_at FROM semel.timers WHERE ctid = page.place LIMIT 1) AS t
ORDER BY page.due_at, page.place
