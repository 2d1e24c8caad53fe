-- Examines $4 messages of consumer $1 after the id $3, or from the start if that is NULL. It readies the delayed
-- ones of group $5 that have not failed after $6, and records for each that operator $7 decided so.
-- Returns the last examined id, or NULL at the end, the number of chosen and of changed messages,
-- and the ids of the first and the last decision.
-- The walk follows the primary key, because ready times change and repeat.
-- A message behind its key has no ready time, so the order of each key stays.
-- Locks: the changed rows; it passes over those that others hold. Index: inbox_messages_pkey.
WITH step AS MATERIALIZED (
    SELECT consumer_id, message_id, ready_at, lease_owner, parked_at, stored_at, last_failed_at, message_type, dead_letter_id, errors, waits_for
    FROM semel.inbox_messages
    WHERE consumer_id = $1::int
        AND message_id >= coalesce($3::uuid, '00000000-0000-0000-0000-000000000000')
        AND message_id IS DISTINCT FROM $3
    ORDER BY message_id
    LIMIT (SELECT $4::bigint)
), chosen AS MATERIALIZED (
    SELECT i.message_id, i.ready_at
    FROM step AS i
    /* states/retry_cause.sql */
    WHERE i.ready_at > now()
        AND i.lease_owner IS NULL
        AND i.parked_at IS NULL
        AND i.waits_for IS NULL
        AND coalesce(i.last_failed_at, i.stored_at) <= $6::timestamptz
        AND c.group_id = $5::text
        /* states/retry_search.sql */
), locked AS MATERIALIZED (
    SELECT l.relation, l.location
    FROM chosen
    CROSS JOIN LATERAL (
        SELECT tableoid AS relation, ctid AS location
        FROM semel.inbox_messages
        WHERE consumer_id = $1
            AND message_id = chosen.message_id
            AND CASE WHEN ready_at = chosen.ready_at AND lease_owner IS NULL THEN true END -- CASE rules out the index of ready times
        FOR UPDATE SKIP LOCKED
    ) AS l
), changed AS (
    UPDATE semel.inbox_messages
    SET ready_at = clock_timestamp()
    WHERE ctid = ANY (ARRAY(SELECT location FROM locked))
        AND ((tableoid, ctid) IN (SELECT relation, location FROM locked)) IS TRUE -- a ctid repeats in each partition
    RETURNING message_id, dead_letter_id
), recorded AS (
    INSERT INTO semel.decisions (action, decided_by, consumer_id, message_id, dead_letter_id, detail)
    SELECT 'run_now', nullif($7::text, ''), $1::int, message_id, dead_letter_id, 'group ' || $5
    FROM changed
    RETURNING id
)
SELECT
    (SELECT message_id FROM step ORDER BY message_id DESC LIMIT 1), (SELECT count(*) FROM chosen), (SELECT count(*) FROM changed),
    coalesce(min(id), 0), coalesce(max(id), 0)
FROM recorded
