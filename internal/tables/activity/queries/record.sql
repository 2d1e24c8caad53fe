-- Adds the counts and inserts the steps of batch $1, from process $2 of consumer $5.
-- $3 corrects the process's clock and $4 is the retention, both in microseconds.
-- Locks: the rows of the minutes, in order. Index: activity_figures_pkey.
WITH steps AS (
    INSERT INTO semel.activity_messages (
        at, keep_until, message_id, process_id, consumer_id, attempt, outcome, message_text, message_type, key, correlation_id, error
    )
    SELECT
        s.at + $3::bigint * interval '1 microsecond', now() + $4::bigint * interval '1 microsecond', s.message_id, $2::uuid, $5::int,
        s.attempt, s.outcome, s.message_text, s.message_type, decode(s.key, 'hex'), s.correlation_id, s.error
    FROM jsonb_to_recordset($1::jsonb -> 'steps') AS s (
        at timestamptz, message_id uuid, attempt int, outcome text, message_text text, message_type text, key text, correlation_id text, error text
    )
    RETURNING 1
)
INSERT INTO semel.activity_figures AS f (consumer_id, minute, keep_until, handled, duplicates, dead, failed, unrecorded)
SELECT
    $5::int, date_trunc('minute', m.minute + $3::bigint * interval '1 microsecond' + interval '30 seconds'),
    now() + $4::bigint * interval '1 microsecond', m.handled, m.duplicates, m.dead, m.failed, m.unrecorded
FROM jsonb_to_recordset($1::jsonb -> 'counts') AS m (
    minute timestamptz, handled bigint, duplicates bigint, dead bigint, failed bigint, unrecorded bigint
)
WHERE (SELECT count(*) FROM steps) >= 0 -- inserts the steps first, so that the shared rows are locked briefly
ORDER BY m.minute
ON CONFLICT (consumer_id, minute) DO UPDATE
SET handled = f.handled + excluded.handled,
    duplicates = f.duplicates + excluded.duplicates,
    dead = f.dead + excluded.dead,
    failed = f.failed + excluded.failed,
    unrecorded = f.unrecorded + excluded.unrecorded
