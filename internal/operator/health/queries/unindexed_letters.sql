-- Counts the newest $1 open dead letters by consumer and reason. No row: their index is
-- complete, or none is open.
-- Locks: nothing. Index: dead_letters_id_idx.
SELECT coalesce((SELECT c.name FROM semel.consumers AS c WHERE c.id = newest.consumer_id), ''), newest.consumer_id, newest.reason, count(*)
FROM (
    SELECT d.consumer_id, d.reason
    FROM semel.dead_letters AS d
    WHERE d.state = 'open'
        AND EXISTS (SELECT FROM semel.dead_letter_backlog WHERE below IS NOT NULL)
    ORDER BY d.id DESC
    LIMIT $1::bigint
) AS newest
GROUP BY newest.consumer_id, newest.reason
