-- Counts a redelivery in an open letter with type $4, received key $5, routing key $6 and correlation id $7.
-- Its id is between $2 and $3: those ids were made from the same body. An edit or a redaction
-- changes the body, so such a letter does not match.
-- Its headers have the names $8 and the values $9, in any order. Those named in $10 do not count, nor do
-- those that an inbox has added. A Kafka record without a position still has its partition $11 and offset $12.
-- A JetStream message has its sequence number in $12. A user's own loop may set none, which matches any.
-- No row: there is no such letter.
-- Locks: the row. Index: dead_letters_consumer_id_message_id_idx, dead_letter_edits_pkey.
UPDATE semel.dead_letters
SET count = count + 1,
    last_failed_at = clock_timestamp()
WHERE (state = 'open') IS TRUE -- IS TRUE keeps the planner from scanning the index of all open letters
    AND id = (
        SELECT d.id
        FROM semel.dead_letters AS d
        WHERE d.consumer_id = $1
            AND d.message_id BETWEEN $2::uuid AND $3::uuid
            AND d.reason <> 'mismatch'
            AND (d.state = 'open') IS TRUE
            AND d.redacted_at IS NULL
            AND coalesce(d.message_type, '') = $4::text
            AND coalesce(CASE -- see msgrow.WithKey
                WHEN d.header_tags LIKE '+%' AND d.header_names[1] = 'semel-received-key' THEN d.header_values[1]
                ELSE d.key
            END, '') = coalesce($5::bytea, '')
            AND coalesce(d.origin_routing_key, '') = $6::text
            AND coalesce(d.correlation_id, '') = $7::text
            AND (
                d.origin_transport IS DISTINCT FROM 'kafka'
                OR (coalesce(d.origin_partition, 0), coalesce(d.origin_offset, 0)) = ($11::int, $12::bigint)
            )
            AND (d.origin_transport IS DISTINCT FROM 'nats' OR $12::bigint IN (0, coalesce(d.origin_offset, $12::bigint)))
            AND coalesce(d.header_values, '{}') @> array_remove(coalesce($9::bytea[], '{}'), NULL) -- spares most letters the sort
            AND ARRAY(
                SELECT (h.name, h.value)
                FROM unnest(d.header_names, d.header_values, string_to_array(d.header_tags, NULL)) AS h (name, value, tag)
                WHERE h.name <> ALL ($10::text[])
                    AND (coalesce(h.tag, '-') NOT IN ('+', '*') OR h.name = 'sqs-message-id') -- see msgrow.IsOfDelivery and Mark
                ORDER BY h.name, h.value
            ) = ARRAY(
                SELECT (h.name, h.value)
                FROM unnest($8::text[], $9::bytea[]) AS h (name, value)
                ORDER BY h.name, h.value
            )
            AND NOT EXISTS (SELECT FROM semel.dead_letter_edits AS e WHERE e.dead_letter_id = d.id)
        LIMIT 1
    )
