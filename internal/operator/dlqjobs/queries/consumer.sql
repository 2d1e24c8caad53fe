-- The state of consumer $2, or else that of job $1's next letter: its name, whether an operator has paused
-- it or has just resumed it, and whether a process of it is running.
-- No row: no letter is left, or the consumer is not registered.
-- Locks nothing. Index: dead_letter_job_items_pkey, dead_letters_pkey, activity_processes_consumer_id_idx.
SELECT
    c.name,
    c.paused_at IS NOT NULL,
    (c.resumed_at > now() - interval '10 seconds') IS TRUE,
    EXISTS (
        SELECT
        FROM semel.activity_processes AS p
        WHERE p.consumer_id = c.id
            AND NOT p.on_demand
            AND p.stopped_at IS NULL
            AND p.seen_at > now() - interval '35 seconds'
            AND NOT EXISTS (SELECT FROM semel.activity_pauses AS w WHERE w.process_id = p.id AND w.ended_at IS NULL)
    )
FROM semel.consumers AS c
WHERE c.id = coalesce($2::int, (
    SELECT (SELECT d.consumer_id FROM semel.dead_letters AS d WHERE d.id = i.letter_id)
    FROM semel.dead_letter_job_items AS i
    WHERE (job_id, letter_id) > ($1::bigint, (SELECT last_id FROM semel.dead_letter_jobs WHERE id = $1)) AND job_id <= $1
    ORDER BY job_id, letter_id
    LIMIT 1
))
