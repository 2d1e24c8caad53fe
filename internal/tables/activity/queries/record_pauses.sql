-- Inserts or updates the pauses of batch $1, from process $2. $3 corrects the process's
-- clock and $4 is the retention, both in microseconds.
-- A row gets the latest error, unless an erasure has blanked its error: the process may still hold that text.
-- Locks: the process's own rows. Index: activity_pauses_pkey.
INSERT INTO semel.activity_pauses AS known (process_id, number, cause, dependency, error, began_at, ended_at, keep_until)
SELECT
    $2::uuid, p.number, p.cause, p.dependency, p.error,
    p.began_at + $3::bigint * interval '1 microsecond', p.ended_at + $3::bigint * interval '1 microsecond',
    now() + $4::bigint * interval '1 microsecond'
FROM jsonb_to_recordset($1::jsonb -> 'pauses') AS p (
    number bigint, cause text, dependency text, error text, began_at timestamptz, ended_at timestamptz
)
ON CONFLICT (process_id, number) DO UPDATE
SET ended_at = CASE WHEN excluded.ended_at IS NOT NULL THEN greatest(excluded.ended_at, known.began_at) END,
    error = CASE WHEN known.error = '' THEN '' ELSE excluded.error END,
    keep_until = excluded.keep_until
