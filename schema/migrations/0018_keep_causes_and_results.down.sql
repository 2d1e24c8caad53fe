-- Groups panics by their text alone again, and forgets the results that jobs have not counted yet.

CREATE OR REPLACE VIEW semel.dead_letter_job_results AS
SELECT
    w.job_id,
    w.letter_id,
    coalesce((
        SELECT CASE d.state
            WHEN 'open' THEN 'died_again'
            WHEN 'discarded' THEN 'skipped'
            WHEN 'resolved' THEN (
                SELECT CASE p.outcome WHEN 2 THEN 'superseded' WHEN 3 THEN 'skipped' END
                FROM semel.processed_messages AS p
                WHERE p.consumer_id = d.consumer_id AND p.message_id = w.waiting_as
            )
            ELSE coalesce((
                SELECT CASE WHEN i.attempts > 0 THEN 'failing' WHEN i.lease_owner IS NULL AND i.ready_at <= now() THEN 'ready' END
                FROM semel.inbox_messages AS i
                WHERE i.consumer_id = d.consumer_id AND i.message_id = w.waiting_as
            ), 'waiting')
        END
        FROM semel.dead_letters AS d
        WHERE d.id = w.letter_id
    ), 'handled') AS result
FROM semel.dead_letter_job_items AS w
WHERE w.waiting_as IS NOT NULL;

DROP FUNCTION semel.dead_letters_replayed() CASCADE;

ALTER TABLE semel.dead_letter_job_items
    DROP COLUMN result;

CREATE OR REPLACE FUNCTION semel.dead_letter_deltas(ids bigint[])
    RETURNS TABLE (
        id bigint, count int, kind_id bigint, group_id bigint, died_at timestamptz,
        consumer_id int, reason text, message_type text, state text, owner text
    )
    LANGUAGE plpgsql STABLE ROWS 100
    SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off SET plan_cache_mode = force_generic_plan
AS $$
BEGIN
    RETURN QUERY
    SELECT
        d.id, 1,
        ('x' || encode(substring(sha256(convert_to(ARRAY[
            d.consumer_id::text, d.reason, coalesce(d.message_type, ''), d.state, coalesce(d.owner, '')
        ]::text, 'UTF8')) FOR 8), 'hex'))::bit(64)::bigint,
        CASE WHEN d.state = 'open' THEN ('x' || encode(substring(sha256(convert_to(ARRAY[
            d.consumer_id::text, d.reason, coalesce(d.message_type, ''), semel.error_pattern(coalesce(d.errors[1], ''))
        ]::text, 'UTF8')) FOR 6), 'hex'))::bit(48)::bigint END,
        least(greatest(d.last_failed_at, '1000-01-01Z'), '9999-01-01Z'),
        d.consumer_id, d.reason, coalesce(d.message_type, ''), d.state, coalesce(d.owner, '')
    FROM semel.dead_letters AS d
    WHERE d.id = ANY (ids)
    UNION ALL
    SELECT e.id, -1, e.kind_id, e.group_id, e.died_at, k.consumer_id, k.reason, k.message_type, k.state, k.owner
    FROM semel.dead_letter_entries AS e
    CROSS JOIN LATERAL (SELECT * FROM semel.dead_letter_kinds AS n WHERE n.id = e.kind_id LIMIT 1) AS k
    WHERE e.id = ANY (ids);
END
$$;

DROP FUNCTION semel.error_cause(text[]);

-- The letters up to the newest panic are indexed again. One letter stands for its group.
-- The lock is that of index_dead_letters. Writers do not wait for it.
DO $$
DECLARE
    newest bigint;
BEGIN
    PERFORM pg_advisory_xact_lock(pg_typeof(NULL::semel.dead_letter_changes)::oid::int, 0);
    SELECT max(e.id) INTO newest
    FROM semel.dead_letter_groups AS g
    CROSS JOIN LATERAL (
        SELECT id FROM semel.dead_letter_entries
        WHERE group_id = g.group_id AND kind_id BETWEEN g.kind_id AND g.kind_id
        ORDER BY kind_id DESC, id DESC LIMIT 1
    ) AS e
    WHERE (SELECT array_to_string(d.errors, ' ') COLLATE "C" ~ E'\n(panic|runtime.Goexit)[(]' FROM semel.dead_letters AS d WHERE d.id = e.id);
    IF newest IS NOT NULL THEN
        INSERT INTO semel.dead_letter_backlog AS b (below) VALUES (newest + 1)
        ON CONFLICT (id) DO UPDATE SET below = greatest(b.below, excluded.below);
        PERFORM semel.index_dead_letters(0, 2000);
    END IF;
END
$$;
