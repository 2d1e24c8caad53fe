-- The records that a purge may delete, because they are older than the cutoff. A record stays
-- while its message is stored, has an undecided dead letter, or has a call with an unknown outcome.
-- A record that was manually dated before 2000 stays too: its age is unknown.
-- A copy finds some messages only through an alias or a reused id. Those records stay
-- as long as the message's own.
-- The hashes are spelled out, because the role may lack EXECUTE on the function message_id.
-- Aliases have a scan of their own. Otherwise the planner would count their look-up for
-- every record, and start a JIT compilation for each batch.
-- Locks: nothing. Index: dead_letters_consumer_id_message_id_idx, processed_messages_pkey,
-- dead_letters_consumer_id_message_id_fingerprint_idx, calls_open_idx.
SELECT o.tableoid, o.ctid, o.consumer_id, o.processed_at
FROM (
    SELECT tableoid, ctid, consumer_id, message_id, fingerprint, outcome, processed_at
    FROM semel.processed_messages
    WHERE (outcome = 2 AND starts_with(message_text, 'alias of ')) IS NOT TRUE
    UNION ALL
    SELECT a.tableoid, a.ctid, a.consumer_id, a.message_id, a.fingerprint, a.outcome, a.processed_at
    FROM semel.processed_messages AS a
    LEFT JOIN LATERAL (
        SELECT m.outcome IN (4, 5) OR m.processed_at >= :cutoff AS stays -- stored, dead
        FROM substr(a.message_text, 10) AS id
        CROSS JOIN substring(sha256(int4send(octet_length(convert_to(id, 'UTF8'))) || convert_to(id, 'UTF8')) FOR 16) AS h
        JOIN semel.processed_messages AS m ON m.consumer_id = a.consumer_id
            AND m.message_id = CASE
                WHEN id ~ '^[0-9a-f]{8}-[0-9a-f]{4}-[0-79a-f][0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$' THEN id::uuid
                ELSE encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
            END
        LIMIT 1
    ) AS message ON true
    WHERE a.outcome = 2 -- superseded
      AND starts_with(a.message_text, 'alias of ')
      AND message.stays IS NOT TRUE
) AS o
WHERE o.processed_at >= '2000-01-01'
  AND o.processed_at < :cutoff
  AND o.outcome <> 4 -- stored
  AND NOT EXISTS (
      SELECT
      FROM semel.dead_letters AS d
      WHERE d.consumer_id = o.consumer_id
        AND d.message_id = o.message_id
        AND d.reason <> 'mismatch'
        AND d.state IN ('open', 'replaying')
  )
  AND NOT EXISTS ( -- a mismatch reuses the id; its own record is under a hash of id and fingerprint
      SELECT
      FROM semel.dead_letters AS d
      WHERE d.consumer_id = o.consumer_id
        AND d.message_id = o.message_id
        AND d.reason = 'mismatch'
        AND (d.state IN ('open', 'replaying') OR (
            SELECT m.processed_at >= :cutoff
            FROM substring(sha256(int4send(16) || uuid_send(o.message_id) || int4send(8) || int8send(d.fingerprint)) FOR 16) AS h
            JOIN semel.processed_messages AS m ON m.consumer_id = o.consumer_id
                AND m.message_id = encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
        ))
  )
  AND NOT EXISTS ( -- the failed replay of a mismatch, whose letter has another id but the same fingerprint
      SELECT
      FROM semel.dead_letters AS d
      WHERE o.outcome = 5 -- dead
        AND d.consumer_id = o.consumer_id
        AND d.fingerprint = o.fingerprint
        AND d.reason = 'mismatch'
        AND d.state IN ('open', 'replaying')
  )
  AND NOT EXISTS (
      SELECT
      FROM semel.calls AS k
      WHERE k.consumer_id = o.consumer_id
        AND k.message_id = o.message_id
        AND k.state IN (1, 4) -- started, unknown
  )
