-- Moves job $1 past the letters $2. It has started the letters $3, which are claimed as $4, and refused the others.
-- The next step may catch up a delay of a tenth of a second, but no more.
-- $2 is a range of the list. With ANY, a plan that does not know the job reads its whole list.
-- The caller holds the job's lock. Index: dead_letter_jobs_pkey, dead_letter_job_items_pkey.
WITH step AS MATERIALIZED (
    SELECT $2::bigint[] AS reached, $3::bigint[] AS begun, $4::uuid[] AS claims
), job AS (
    UPDATE semel.dead_letter_jobs
    SET started = started + cardinality(begun),
        refused = refused + cardinality(reached) - cardinality(begun),
        last_id = reached[cardinality(reached)],
        next_at = CASE
            WHEN rate > 0 THEN greatest(next_at, clock_timestamp() - interval '0.1 s') + make_interval(secs => cardinality(begun) / rate)
            ELSE clock_timestamp()
        END
    FROM step
    WHERE id = $1::bigint
    RETURNING action
)
UPDATE semel.dead_letter_job_items
SET refused = letter_id <> ALL (begun),
    waiting_as = CASE WHEN (SELECT action FROM job) = 'replay' THEN claims[array_position(begun, letter_id)] END
FROM step
WHERE job_id = $1
    AND letter_id BETWEEN ($2::bigint[])[1] AND ($2::bigint[])[cardinality($2::bigint[])]
