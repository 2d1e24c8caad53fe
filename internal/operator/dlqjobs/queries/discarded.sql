-- The newest $3 letters below the id $2 that job $1 has discarded, and that were not reopened.
-- Locks nothing. Index: dead_letter_job_items_pkey, dead_letters_pkey.
SELECT i.letter_id
FROM semel.dead_letter_job_items AS i
WHERE i.job_id = $1::bigint
    AND i.letter_id < $2::bigint
    AND i.letter_id <= (SELECT last_id FROM semel.dead_letter_jobs WHERE id = $1 AND action = 'discard')
    AND NOT i.refused
    AND (SELECT d.state = 'discarded' FROM semel.dead_letters AS d WHERE d.id = i.letter_id)
ORDER BY i.letter_id DESC
LIMIT $3::bigint
