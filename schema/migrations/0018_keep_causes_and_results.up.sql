-- semel: oldest-binary 1
--
-- Panics in different functions become different groups, and a job keeps the result
-- of each replay. No table is rewritten, and older programs get both changes too.
--
-- Only the groups of panics get new ids. This migration regroups 2,000 letters.
-- "semel dlq groups" regroups the older ones, without blocking a writer.
-- Writers of dead letters wait for the last part, which reads at most 10,000 results.

-- A stack lists the latest panic first, so the original one is the last.
-- The standard library is skipped, because it panics for a mistake of its caller.
-- It is listed by name, because a user's module need not have a dot in its path.
-- Group ids are hashes of the result: a change of this function changes them.
CREATE FUNCTION semel.error_cause(errors text[]) RETURNS text
    LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
    SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on
AS $$
DECLARE
    standard CONSTANT text := '^(?:archive/(?:tar|zip)|bufio|bytes|compress|container/(?:heap|list|ring)|context|crypto|database/sql'
        '|encoding|errors|expvar|flag|fmt|hash|html|image|internal|io|iter|log|maps|math|mime|net|os|path|reflect|regexp|runtime'
        '|slices|sort|strconv|strings|sync|syscall|testing|text|time|unicode|unique|vendor|weak)(?:/|\.[^/]*$)';
    error    text COLLATE "C";
    frames   text COLLATE "C";
    frame    text COLLATE "C";
BEGIN
    FOREACH error IN ARRAY coalesce(errors, '{}') LOOP
        frames := replace(error, E'\nruntime.Goexit(', E'\npanic(');
        CONTINUE WHEN frames IS NULL OR strpos(frames, E'\npanic(') = 0;
        FOREACH frame IN ARRAY (string_to_array(split_part(frames, E'\npanic(', -1), E'\n'))[2:] LOOP
            CONTINUE WHEN starts_with(frame, E'\t') OR right(frame, 1) <> ')' OR frame ~ standard;
            RETURN 'panic in ' || left(regexp_replace(frame, '\([^()]*\)$', ''), 300) || ': '
                || semel.error_pattern(split_part(coalesce(errors[1], '') COLLATE "C", E'\ngoroutine ', 1));
        END LOOP;
    END LOOP;
    RETURN semel.error_pattern(coalesce(errors[1], ''));
END
$$;

COMMENT ON FUNCTION semel.error_cause(text[]) IS 'The pattern of the outermost error of a chain. If the chain has the stack of a panic, its function comes first.';

-- The settings pin the plan: it is cached while the tables may still be empty.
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
            d.consumer_id::text, d.reason, coalesce(d.message_type, ''), semel.error_cause(d.errors)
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

-- Each role that may read errors may group them.
DO $$
DECLARE
    g record;
BEGIN
    FOR g IN
        SELECT DISTINCT c.relnamespace::regnamespace AS ns, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END AS grantee
        FROM pg_catalog.pg_class AS c, aclexplode(coalesce(c.relacl, acldefault('r', c.relowner))) AS a
        WHERE c.reltype = pg_typeof(NULL::semel.dead_letters) AND a.privilege_type = 'SELECT'
    LOOP
        EXECUTE format('GRANT EXECUTE ON FUNCTION %s.error_cause TO %s', g.ns, g.grantee);
    END LOOP;
END
$$;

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

-- It runs as its owner, so that workers need no privilege on jobs.
-- num_nonnulls keeps the planner from reading all waiting replays of a job through the partial index.
CREATE FUNCTION semel.dead_letters_replayed() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off
AS $$
BEGIN
    UPDATE semel.dead_letter_job_items AS w
    SET result = CASE NEW.state
        WHEN 'open' THEN 'died_again'
        WHEN 'discarded' THEN 'skipped'
        ELSE coalesce((
            SELECT CASE p.outcome WHEN 2 THEN 'superseded' WHEN 3 THEN 'skipped' END
            FROM semel.processed_messages AS p
            WHERE p.consumer_id = NEW.consumer_id AND p.message_id = w.waiting_as
        ), 'handled')
    END
    WHERE w.job_id = ANY (ARRAY(
            SELECT j.id
            FROM semel.dead_letter_jobs AS j
            WHERE j.action = 'replay' AND j.last_id >= NEW.id AND j.started > j.handled + j.superseded + j.skipped + j.died_again
        ))
        AND w.letter_id = NEW.id
        AND num_nonnulls(w.waiting_as) = 1
        AND w.result IS NULL;
    RETURN NULL;
END
$$;

REVOKE EXECUTE ON FUNCTION semel.dead_letters_replayed() FROM PUBLIC;

-- It is deferred, because the transaction may write the outcome of the message after the letter.
CREATE CONSTRAINT TRIGGER dead_letters_replayed AFTER UPDATE OF state ON semel.dead_letters
    DEFERRABLE INITIALLY DEFERRED
    FOR EACH ROW WHEN (OLD.state = 'replaying' AND NEW.state <> 'replaying')
    EXECUTE FUNCTION semel.dead_letters_replayed();

-- This only locks the view. Its readers lock it before its table, so the opposite order could deadlock.
ALTER VIEW semel.dead_letter_job_results RESET (security_barrier);

ALTER TABLE semel.dead_letter_job_items
    ADD COLUMN result text;

COMMENT ON COLUMN semel.dead_letter_job_items.result IS 'How the replay ended: handled, superseded, skipped or died_again. Later changes of the letter do not change it.';

-- Subqueries instead of joins: each one is an index lookup, whatever the statistics say.
CREATE OR REPLACE VIEW semel.dead_letter_job_results AS
SELECT
    w.job_id,
    w.letter_id,
    coalesce(w.result, (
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

-- Replays that have already ended get their results, those of small jobs first. Programs count larger jobs when they read them.
-- A job starts only open letters. So if a later job has started a letter, the earlier replay had failed.
UPDATE semel.dead_letter_job_items AS w
SET result = ended.result
FROM (
    SELECT r.job_id, r.letter_id, CASE
        WHEN EXISTS (
            SELECT
            FROM semel.dead_letter_job_items AS later
            WHERE later.job_id = ANY (ARRAY(SELECT n.id FROM semel.dead_letter_jobs AS n WHERE n.id > r.job_id AND n.last_id >= r.letter_id))
                AND later.letter_id = r.letter_id
                AND NOT later.refused
                AND r.ended_at < (SELECT n.created_at FROM semel.dead_letter_jobs AS n WHERE n.id = later.job_id)
        ) THEN 'died_again'
        ELSE r.result
    END AS result
    FROM (
        SELECT v.job_id, v.letter_id, v.result, j.ended_at
        FROM (SELECT id, ended_at FROM semel.dead_letter_jobs ORDER BY started - handled - superseded - skipped - died_again) AS j
        CROSS JOIN LATERAL (SELECT * FROM semel.dead_letter_job_results WHERE job_id = j.id OFFSET 0) AS v
        LIMIT 10000
    ) AS r
    OFFSET 0
) AS ended
WHERE ended.result IN ('handled', 'superseded', 'skipped', 'died_again')
    AND w.ctid = (SELECT i.ctid FROM semel.dead_letter_job_items AS i WHERE i.job_id = ended.job_id AND i.letter_id = ended.letter_id);
