-- Counts the transactions that committed the effects of several messages. It scans the table.
SELECT count(*)
FROM (
    SELECT
    FROM semel.effects
    GROUP BY xmin::text
    HAVING count(DISTINCT message) > 1
) AS batches
