-- Counts the open dead letters of each consumer, from their index. While that is incomplete,
-- it counts among the newest $1 letters instead.
-- Locks: nothing. Reads one row for each kind. Index: dead_letters_id_idx.
WITH backlog AS MATERIALIZED (
    SELECT EXISTS (SELECT FROM semel.dead_letter_backlog WHERE below IS NOT NULL) AS incomplete
), counted AS (
    SELECT l.consumer_id AS id, sum(l.count) AS n
    FROM (
        SELECT consumer_id, count
        FROM semel.dead_letter_kinds
        WHERE state = 'open' AND NOT (SELECT incomplete FROM backlog)
        UNION ALL
        SELECT consumer_id, count
        FROM semel.dead_letter_deltas(ARRAY(SELECT letter_id FROM semel.dead_letter_changes))
        WHERE state = 'open' AND NOT (SELECT incomplete FROM backlog)
        UNION ALL (
            SELECT consumer_id, 1
            FROM semel.dead_letters
            WHERE state = 'open' AND (SELECT incomplete FROM backlog)
            ORDER BY id DESC
            LIMIT $1
        )
    ) AS l
    GROUP BY l.consumer_id
)
SELECT
    'dead_letters', coalesce(c.name, 'consumer ' || id), '', coalesce(counted.n, 0)::float8,
    (SELECT incomplete FROM backlog) AND coalesce(sum(counted.n) OVER (), 0) >= $1
FROM semel.consumers AS c
FULL JOIN counted USING (id)
