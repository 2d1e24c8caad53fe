-- Up to $1 done calls that lack the provider's own result, of the newest $2 open dead letters.
-- Locks: nothing. Index: an index of the open dead letters, calls_pkey.
SELECT c.consumer_id, c.message_id, c.step
FROM (
    SELECT l.id, l.consumer_id, l.message_id, l.fingerprint, l.reason
    FROM semel.dead_letters AS l
    WHERE l.state = 'open'
    ORDER BY l.id DESC
    LIMIT $2::int
) AS d
CROSS JOIN LATERAL (
    SELECT c.consumer_id, c.message_id, c.step
    FROM semel.calls AS c
    WHERE c.consumer_id = d.consumer_id
      AND c.message_id = CASE WHEN d.reason = 'mismatch' THEN /* states/mismatch_id.sql */ ELSE d.message_id END
      AND c.state = 2 -- done
      AND (c.error IS NOT NULL OR c.entered_epoch = c.epoch OR c.resolved_by IS NOT NULL AND c.result IS NULL)
    OFFSET 0
) AS c
ORDER BY d.id DESC, c.step
LIMIT $1::int
