-- For the discard of each letter $1 at the time $2, the note of the job that has done it. Package audit
-- records a job's note once, under a UUID that begins with $3 and ends with the job's id.
-- Locks: nothing. Index: dead_letter_job_items_pkey, decisions_event_id_id_idx. The table of jobs is small.
SELECT d.number, left(n.detail, 1024)
FROM unnest($1::bigint[], $2::timestamptz[]) WITH ORDINALITY AS d (letter_id, decided_at, number)
CROSS JOIN LATERAL (
    SELECT j.id
    FROM semel.dead_letter_jobs AS j
    WHERE j.action = 'discard'
        AND d.decided_at BETWEEN j.created_at AND coalesce(j.ended_at, 'infinity')
        AND (SELECT NOT i.refused FROM semel.dead_letter_job_items AS i WHERE i.job_id = j.id AND i.letter_id = d.letter_id AND i.letter_id <= j.last_id)
    ORDER BY j.id DESC
    LIMIT 1
) AS job
CROSS JOIN LATERAL (
    SELECT detail
    FROM semel.decisions
    WHERE event_id = ($3::text || lpad(to_hex(job.id), 12, '0'))::uuid AND action = 'note' AND detail IS NOT NULL
    ORDER BY id
    LIMIT 1
) AS n
