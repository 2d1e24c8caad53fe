-- The ended jobs with more than $1 replays whose results they have not counted.
-- No row for a session that may not write. Locks nothing. Index: none, the table is small.
SELECT id
FROM semel.dead_letter_jobs
WHERE state <> 'running'
    AND action = 'replay'
    AND started - handled - superseded - skipped - died_again > $1::bigint
    AND has_table_privilege(tableoid, 'UPDATE')
    AND current_setting('transaction_read_only') = 'off'
