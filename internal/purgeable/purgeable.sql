-- The records that a purge may delete once they are old. A record stays while its
-- message is stored, has an undecided dead letter, or has a call with an unknown outcome.
-- A record that was manually dated before 2000 stays too: its age is unknown.
-- Locks: nothing. Index: dead_letters_consumer_id_message_id_idx,
-- dead_letters_consumer_id_message_id_fingerprint_idx, calls_open_idx.
SELECT o.ctid, o.consumer_id, o.processed_at
FROM semel.processed_messages AS o
WHERE o.processed_at >= '2000-01-01'
  AND o.outcome <> 4 -- stored
  AND NOT EXISTS (
      SELECT
      FROM semel.dead_letters AS d
      WHERE d.consumer_id = o.consumer_id
        AND d.message_id = o.message_id
        AND d.reason <> 'mismatch'
        AND d.state IN ('open', 'replaying')
  )
  AND NOT EXISTS (
      SELECT
      FROM semel.dead_letters AS d
      WHERE d.consumer_id = o.consumer_id
        AND d.message_id = o.message_id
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
