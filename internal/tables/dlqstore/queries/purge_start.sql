-- Returns the cutoffs for deletion ($1 ago) and redaction ($2 ago), NULL for
-- never. It also returns the id of consumer $3 and the block count of the table
-- in schema $4. The count is 0 for an unregistered consumer. It is also 0 if no
-- closed letter is old enough and open letters ($5) are excluded.
-- Locks: nothing. Index: dead_letters_resolved_at_idx; consumers_name_key.
WITH start AS MATERIALIZED (
    SELECT
        clock_timestamp() - $1::interval AS delete_before,
        clock_timestamp() - $2::interval AS redact_before,
        (SELECT c.id FROM semel.consumers AS c WHERE c.name = $3::text) AS consumer_id
)
SELECT
    timestamptz_send(s.delete_before),
    timestamptz_send(s.redact_before),
    s.consumer_id,
    CASE
        WHEN $3::text <> '' AND s.consumer_id IS NULL THEN 0
        WHEN $5::bool OR (SELECT min(d.resolved_at) FROM semel.dead_letters AS d) < greatest(s.delete_before, s.redact_before)
            THEN pg_relation_size(format('%I.dead_letters', $4::text)::regclass) / current_setting('block_size')::bigint
        ELSE 0
    END
FROM start AS s;
