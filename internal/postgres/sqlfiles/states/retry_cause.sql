-- The type, the cause and the group of the stored message i. The dead letter of a replay holds its type.
-- OFFSET keeps the planner from computing the cause twice.
CROSS JOIN LATERAL (
    SELECT
        message_type, pattern,
        encode(substring(sha256(convert_to(ARRAY[i.consumer_id::text, message_type, pattern]::text, 'UTF8')) FOR 6), 'hex') AS group_id
    FROM (
        SELECT
            coalesce(i.message_type, (SELECT d.message_type FROM semel.dead_letters AS d WHERE d.id = i.dead_letter_id), '') AS message_type,
            semel.error_cause(i.errors) AS pattern
        OFFSET 0
    ) AS once
    OFFSET 0
) AS c
