-- Replaces the result that an operator has entered, if the message's dead letter $7 is open.
-- The lock on that letter keeps a replay from starting with the old result meanwhile. A discard
-- locks the letter before the call, so waiting for a locked letter could deadlock.
-- Locks: the call and the letter. Index: calls_pkey, dead_letters_pkey.
UPDATE semel.calls AS c
SET result = $4::bytea,
    result_codec = $5::text,
    resolved_by = $6::text,
    epoch = c.epoch + 1,
    entered_epoch = c.epoch + 1,
    updated_at = clock_timestamp()
WHERE c.consumer_id = $1
  AND c.message_id = $2
  AND c.step = $3
  AND c.state = 2 -- done
  AND c.entered_epoch = c.epoch
  AND EXISTS (SELECT FROM semel.dead_letters AS d WHERE d.id = $7::bigint AND d.state = 'open' FOR SHARE SKIP LOCKED)
