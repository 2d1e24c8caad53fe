-- Adds at most $4 of the letters $2 to job $1, except those that failed after $3.
-- A failure in the future comes from a consumer's fast clock, and does not count as later.
-- Locks nothing. Index: dead_letters_pkey.
INSERT INTO semel.dead_letter_job_items (job_id, letter_id)
SELECT $1::bigint, chosen.id
FROM unnest($2::bigint[]) AS chosen (id)
WHERE (
    SELECT d.last_failed_at <= $3::timestamptz OR d.last_failed_at > statement_timestamp()
    FROM semel.dead_letters AS d
    WHERE d.id = chosen.id
)
ORDER BY chosen.id
LIMIT $4::bigint
