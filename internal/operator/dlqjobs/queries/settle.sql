-- Adds the ended replays of a job to its counters, each one once.
-- With millions of results, the limit lets a caller make progress before its deadline. The ctid keeps the
-- update from reading the whole list.
-- The caller holds the job's lock. Index: dead_letter_job_items_job_id_idx, dead_letter_job_items_pkey.
WITH results AS MATERIALIZED (
    SELECT letter_id, result
    FROM (SELECT letter_id, result FROM semel.dead_letter_job_results WHERE job_id = $1::bigint OFFSET 0) AS computed_once
    WHERE result IN ('handled', 'superseded', 'skipped', 'died_again')
    LIMIT 50000
), ended AS (
    UPDATE semel.dead_letter_job_items
    SET waiting_as = NULL
    WHERE ctid = ANY (ARRAY(
        SELECT (SELECT i.ctid FROM semel.dead_letter_job_items AS i WHERE i.job_id = $1 AND i.letter_id = results.letter_id) FROM results
    ))
)
UPDATE semel.dead_letter_jobs
SET handled = handled + (SELECT count(*) FROM results WHERE result = 'handled'),
    superseded = superseded + (SELECT count(*) FROM results WHERE result = 'superseded'),
    skipped = skipped + (SELECT count(*) FROM results WHERE result = 'skipped'),
    died_again = died_again + (SELECT count(*) FROM results WHERE result = 'died_again')
WHERE id = $1
