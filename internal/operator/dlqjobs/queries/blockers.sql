-- Describes the stored messages $3 of consumer $1, which block the keys of job $2: whether the job covers each,
-- whether it is a dead letter, the retry group that its errors belong to, and whether they are the job's errors.
-- Those are the errors of the retry group $4, or else of the first letter that the job has discarded.
-- Locks nothing. Index: inbox_messages_pkey, dead_letter_job_items_pkey, dead_letter_job_messages_pkey, dead_letters_pkey.
WITH own AS MATERIALIZED (
    SELECT coalesce(nullif($4::text, ''), (
        SELECT c.group_id
        FROM (
            SELECT consumer_id, message_type, id AS dead_letter_id, errors
            FROM semel.dead_letters
            WHERE id = (SELECT min(letter_id) FROM semel.dead_letter_job_items WHERE job_id = $2::bigint AND NOT refused)
        ) AS i
        /* states/retry_cause.sql */
    )) AS group_id
)
SELECT
    (SELECT true FROM semel.dead_letter_job_messages WHERE job_id = $2::bigint AND seq = i.seq) IS TRUE,
    i.parked, c.group_id, (c.group_id = (SELECT group_id FROM own)) IS TRUE
FROM unnest($3::uuid[]) AS chosen (id)
CROSS JOIN LATERAL (
    SELECT
        m.seq, m.consumer_id, m.message_type, m.dead_letter_id, m.parked_at IS NOT NULL AS parked,
        CASE WHEN m.parked_at IS NULL THEN m.errors ELSE (SELECT d.errors FROM semel.dead_letters AS d WHERE d.id = m.dead_letter_id) END AS errors
    FROM semel.inbox_messages AS m
    WHERE m.consumer_id = $1::int AND m.message_id = chosen.id
    LIMIT 1
) AS i
/* states/retry_cause.sql */
