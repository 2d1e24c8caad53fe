-- Job $1 or, if it is NULL, the newest $4 jobs in state $2 on group $3. An empty filter matches all.
-- Results that the job has not counted yet are added. A try is not overdue while it waits for
-- a paused consumer, and its time begins again at the resume. The last column says whether a running job
-- has had no driver for $5. Locks nothing.
-- Index: dead_letter_jobs_pkey, dead_letter_job_items_job_id_idx.
SELECT
    j.id, j.action, j.decided_by, j.owner, j.rate::text, j.max_failures, j.try, (extract(epoch FROM j.try_wait) * 1e6)::bigint, j.filter::text,
    j.state, j.cause, j.stopped_by, j.trying, j.total, j.started, j.refused,
    j.handled + r.handled, j.superseded + r.superseded, j.skipped + r.skipped, j.died_again + r.died_again,
    r.waiting, r.failing, r.ready, j.accepted_failures,
    j.trying AND j.next_at + j.try_wait < now() AND NOT EXISTS (
        SELECT
        FROM semel.dead_letter_job_items AS w
        JOIN semel.consumers AS c ON c.id = (SELECT d.consumer_id FROM semel.dead_letters AS d WHERE d.id = w.letter_id)
        WHERE w.job_id = j.id
            AND w.waiting_as IS NOT NULL
            AND (c.paused_at IS NOT NULL OR c.resumed_at + j.try_wait >= now())
    ),
    timestamptz_send(j.created_at), timestamptz_send(j.driven_at), timestamptz_send(j.ended_at),
    j.state = 'running' AND greatest(j.created_at, j.driven_at) + $5::interval < clock_timestamp()
FROM (
    SELECT *
    FROM semel.dead_letter_jobs
    WHERE id BETWEEN coalesce($1::bigint, 0) AND coalesce($1, 9223372036854775807)
        AND ($2::text = '' OR state = $2)
        AND ($3::text = '' OR filter ->> 'Group' = $3)
    ORDER BY id DESC
    LIMIT $4::bigint
) AS j
CROSS JOIN LATERAL (
    SELECT
        count(*) FILTER (WHERE result = 'handled') AS handled,
        count(*) FILTER (WHERE result = 'superseded') AS superseded,
        count(*) FILTER (WHERE result = 'skipped') AS skipped,
        count(*) FILTER (WHERE result = 'died_again') AS died_again,
        count(*) FILTER (WHERE result IN ('waiting', 'failing', 'ready')) AS waiting,
        count(*) FILTER (WHERE result = 'failing') AS failing,
        count(*) FILTER (WHERE result = 'ready') AS ready
    FROM (SELECT result FROM semel.dead_letter_job_results WHERE job_id = j.id OFFSET 0) AS computed_once
) AS r
ORDER BY j.id DESC
