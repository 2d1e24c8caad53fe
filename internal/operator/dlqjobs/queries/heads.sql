-- The first stored message of each lane of consumer $1. A lane is the key $3 up to the seq $5, or else the
-- message $4. An empty lane has no row.
--
-- Job $9 may drop a message that it covers, if that has the job's cause: the retry group $6 and the search $2,
-- or else the group $7 of dead letters. A replay is a later decision, and renews stored_at.
-- A message blocks its lane if it is dead, or if its retries or its delay span $8. The time that it has
-- waited behind others does not count. retries.sql says why now() would be wrong.
-- Locks nothing. Index: inbox_messages_consumer_id_key_hash_seq_idx, inbox_messages_pkey,
-- dead_letter_job_messages_pkey, dead_letters_pkey.
SELECT
    lane.number - 1, i.seq, i.message_id,
    (
        CASE
            WHEN $6::text <> '' AND /* states/retries.sql */ THEN (
                SELECT c.group_id = $6 FROM (SELECT) AS one /* states/retry_cause.sql */ WHERE true /* states/retry_search.sql */
            )
            WHEN $6 = '' AND i.parked_at IS NOT NULL THEN (
                SELECT lpad(to_hex(g.group_id), 12, '0') = $7::text FROM semel.dead_letter_deltas(ARRAY[i.dead_letter_id]) AS g WHERE g.count > 0
            )
        END
        AND i.stored_at <= (SELECT created_at FROM semel.dead_letter_jobs WHERE id = $9::bigint)
        AND (SELECT true FROM semel.dead_letter_job_messages WHERE job_id = $9::bigint AND seq = i.seq)
    ) IS TRUE,
    (
        i.parked_at IS NOT NULL
        OR i.lease_owner IS NULL AND i.waits_for IS NULL
            AND i.ready_at > greatest(clock_timestamp(), coalesce(i.first_failed_at, clock_timestamp()) + $8::interval)
    ) IS TRUE
FROM unnest($3::bigint[], $4::uuid[], $5::bigint[]) WITH ORDINALITY AS lane (key_hash, message_id, last, number)
CROSS JOIN LATERAL (
    (
        SELECT *
        FROM semel.inbox_messages
        WHERE consumer_id = $1::int AND key_hash = lane.key_hash AND seq <= lane.last
        ORDER BY seq
        LIMIT 1
    ) UNION ALL (
        SELECT *
        FROM semel.inbox_messages
        WHERE consumer_id = $1 AND message_id = lane.message_id AND seq = lane.last
        LIMIT 1
    )
) AS i
ORDER BY lane.number
