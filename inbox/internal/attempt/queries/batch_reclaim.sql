-- Claims the stored messages of a batch in the given order, as dedup's claim_timed.sql does for one.
-- Shorter arrays are filled with NULL. The subqueries hide their lengths, so that the plan is kept.
-- Locks: the rows, until the transaction ends. Index: processed_messages_pkey.
INSERT INTO semel.processed_messages AS p (consumer_id, message_id, fingerprint, message_text, variant, outcome, processed_at)
SELECT $1, unnest((SELECT $2::uuid[])), unnest((SELECT $3::bigint[])), unnest((SELECT $4::text[])), unnest((SELECT $5::text[])), 1, now() -- processed
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = excluded.processed_at
WHERE p.outcome IN (4, 5) -- stored, dead
