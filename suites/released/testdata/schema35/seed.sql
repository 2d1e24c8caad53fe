-- made by 'released seed' at schema35
--
-- PostgreSQL database dump
--


-- Dumped from database version 15.18 (Debian 15.18-0+deb12u1)
-- Dumped by pg_dump version 15.18 (Debian 15.18-0+deb12u1)

SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;

--
-- Name: semel; Type: SCHEMA; Schema: -; Owner: -
--

CREATE SCHEMA semel;


--
-- Name: activity_figures_purged(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.activity_figures_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
BEGIN
    UPDATE "semel".consumers AS c
    SET counted_at = d.minute, counted_backlog = d.backlog
    FROM (
        SELECT DISTINCT ON (consumer_id) consumer_id, minute, coalesce(waiting, 0) + in_broker AS backlog
        FROM deleted
        WHERE in_broker IS NOT NULL
        ORDER BY consumer_id, minute DESC
    ) AS d
    WHERE c.id = d.consumer_id
        AND (c.counted_at IS NULL OR c.counted_at < d.minute)
        AND NOT EXISTS (
            SELECT
            FROM "semel".activity_figures AS f
            WHERE f.consumer_id = d.consumer_id AND f.minute > d.minute AND f.in_broker IS NOT NULL
        );
    RETURN NULL;
END
$$;


--
-- Name: activity_processes_purged(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.activity_processes_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET jit TO 'off'
    AS $$
BEGIN
    UPDATE "semel".consumers AS c
    SET ran_until = greatest(c.ran_until, d.seen_at)
    FROM (SELECT consumer_id, max(seen_at) AS seen_at FROM deleted WHERE NOT on_demand GROUP BY consumer_id) AS d
    WHERE c.id = d.consumer_id
        AND NOT EXISTS (
            SELECT
            FROM "semel".activity_processes AS p
            WHERE p.consumer_id = d.consumer_id AND p.seen_at > d.seen_at AND NOT p.on_demand
        );
    RETURN NULL;
END
$$;


--
-- Name: as_text(bytea); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.as_text(bytes bytea) RETURNS text
    LANGUAGE plpgsql IMMUTABLE STRICT
    SET search_path TO 'pg_catalog'
    AS $$
BEGIN
    RETURN convert_from(bytes, 'UTF8');
EXCEPTION
    WHEN character_not_in_repertoire OR untranslatable_character THEN
        RETURN NULL;
END
$$;


--
-- Name: FUNCTION as_text(bytes bytea); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.as_text(bytes bytea) IS 'The bytes as text, NULL where they are none.';


--
-- Name: call_state_name(smallint); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.call_state_name(state smallint) RETURNS text
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    SET search_path TO 'pg_catalog'
    RETURN CASE state WHEN 1 THEN 'started'::text WHEN 2 THEN 'done'::text WHEN 3 THEN 'failed'::text WHEN 4 THEN 'unknown'::text WHEN 5 THEN 'ready'::text ELSE ('state '::text || state) END;


--
-- Name: FUNCTION call_state_name(state smallint); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.call_state_name(state smallint) IS 'What has become of a call: started (nobody has told its end yet), done, failed (the provider or a person said so), unknown (a person has to look), ready (it may be made under its key: nothing was sent, or a person wants it again).';


--
-- Name: consumer_id(text); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.consumer_id(name text) RETURNS integer
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    RETURN ((('x'::text || encode(SUBSTRING(sha256((int4send(octet_length(convert_to(name, 'UTF8'::name))) || convert_to(name, 'UTF8'::name))) FROM 1 FOR 4), 'hex'::text)))::bit(32))::integer;


--
-- Name: FUNCTION consumer_id(name text); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.consumer_id(name text) IS 'The id of the consumer of this name.';


--
-- Name: dead_letter_deltas(bigint[]); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.dead_letter_deltas(ids bigint[]) RETURNS TABLE(id bigint, count integer, kind_id bigint, group_id bigint, died_at timestamp with time zone, consumer_id integer, reason text, message_type text, state text, owner text)
    LANGUAGE plpgsql STABLE ROWS 100
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
BEGIN
    RETURN QUERY
    SELECT
        d.id, 1,
        ('x' || encode(substring(sha256(convert_to(ARRAY[
            d.consumer_id::text, d.reason, coalesce(d.message_type, ''), d.state, coalesce(d.owner, '')
        ]::text, 'UTF8')) FOR 8), 'hex'))::bit(64)::bigint,
        CASE WHEN d.state = 'open' THEN ('x' || encode(substring(sha256(convert_to(ARRAY[
            d.consumer_id::text, d.reason, coalesce(d.message_type, ''), "semel".error_cause(d.errors)
        ]::text, 'UTF8')) FOR 6), 'hex'))::bit(48)::bigint END,
        least(greatest(d.last_failed_at, '1000-01-01Z'), '9999-01-01Z'),
        d.consumer_id, d.reason, coalesce(d.message_type, ''), d.state, coalesce(d.owner, '')
    FROM "semel".dead_letters AS d
    WHERE d.id = ANY (ids)
    UNION ALL
    SELECT e.id, -1, e.kind_id, e.group_id, e.died_at, k.consumer_id, k.reason, k.message_type, k.state, k.owner
    FROM "semel".dead_letter_entries AS e
    CROSS JOIN LATERAL (SELECT * FROM "semel".dead_letter_kinds AS n WHERE n.id = e.kind_id LIMIT 1) AS k
    WHERE e.id = ANY (ids);
END
$$;


--
-- Name: FUNCTION dead_letter_deltas(ids bigint[]); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.dead_letter_deltas(ids bigint[]) IS 'The corrections of the index for some dead letters: each current letter counts 1, and each stored entry -1.';


--
-- Name: dead_letters_changed(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.dead_letters_changed() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
DECLARE
    lowest  bigint;
    highest bigint;
BEGIN
    IF TG_OP = 'TRUNCATE' THEN -- an inner TRUNCATE would fail if the outer one names these tables too
        DELETE FROM "semel".dead_letter_changes;
        DELETE FROM "semel".dead_letter_backlog;
        DELETE FROM "semel".dead_letter_entries;
        DELETE FROM "semel".dead_letter_kinds;
        DELETE FROM "semel".dead_letter_groups;
        DELETE FROM "semel".dead_letter_minutes;
        RETURN NULL;
    END IF;
    WITH added AS (
        INSERT INTO "semel".dead_letter_changes (letter_id) SELECT id FROM changed RETURNING seq
    )
    SELECT min(seq), max(seq) INTO lowest, highest FROM added;
    IF highest / 128 > (lowest - 1) / 128 THEN
        BEGIN
            PERFORM "semel".index_dead_letters(highest - lowest + 2000, 0);
        EXCEPTION
            WHEN serialization_failure THEN
                NULL; -- a later writer has a newer snapshot
            WHEN OTHERS THEN -- the letter must be written; readers stay exact, but get slower
                RAISE WARNING 'dead letters not indexed: % (SQLSTATE %)', SQLERRM, SQLSTATE;
        END;
    END IF;
    RETURN NULL;
END
$$;


--
-- Name: dead_letters_decided(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.dead_letters_decided() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
BEGIN
    INSERT INTO "semel".decisions (action, decided_by, consumer_id, message_id, dead_letter_id)
    VALUES (
        CASE WHEN NEW.state = 'discarded' THEN 'discard' WHEN OLD.state = 'discarded' THEN 'reopen' ELSE 'replay' END,
        NEW.decided_by, NEW.consumer_id, NEW.message_id, NEW.id
    );
    RETURN NULL;
END
$$;


--
-- Name: dead_letters_purged(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.dead_letters_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        UPDATE "semel".dead_letter_edits SET payload = NULL, key_id = NULL, redacted = true WHERE dead_letter_id = NEW.id;
    ELSIF TG_OP = 'DELETE' THEN
        DELETE FROM "semel".dead_letter_edits WHERE dead_letter_id = ANY (ARRAY(SELECT id FROM deleted));
    ELSE
        DELETE FROM "semel".dead_letter_edits;
        DELETE FROM "semel".dead_letter_jobs;
        DELETE FROM "semel".dead_letter_job_items;
    END IF;
    RETURN NULL;
END
$$;


--
-- Name: dead_letters_replayed(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.dead_letters_replayed() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    UPDATE "semel".dead_letter_job_items AS w
    SET result = CASE NEW.state
        WHEN 'open' THEN 'died_again'
        WHEN 'discarded' THEN 'skipped'
        ELSE coalesce((
            SELECT CASE p.outcome WHEN 2 THEN 'superseded' WHEN 3 THEN 'skipped' END
            FROM "semel".processed_messages AS p
            WHERE p.consumer_id = NEW.consumer_id AND p.message_id = w.waiting_as
        ), 'handled')
    END
    WHERE w.job_id = ANY (ARRAY(
            SELECT j.id
            FROM "semel".dead_letter_jobs AS j
            WHERE j.action = 'replay' AND j.last_id >= NEW.id AND j.started > j.handled + j.superseded + j.skipped + j.died_again
        ))
        AND w.letter_id = NEW.id
        AND num_nonnulls(w.waiting_as) = 1
        AND w.result IS NULL;
    RETURN NULL;
END
$$;


--
-- Name: error_bodies_purged(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.error_bodies_purged() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        UPDATE "semel".calls AS c
        SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL
        WHERE c.consumer_id = NEW.consumer_id AND c.error_body IS NOT NULL
          AND c.message_id = CASE WHEN NEW.reason <> 'mismatch' THEN NEW.message_id ELSE (
              SELECT encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
              FROM substring(sha256(int4send(16) || uuid_send(NEW.message_id) || int4send(8) || int8send(NEW.fingerprint)) FOR 16) AS h
          ) END;
    ELSE
        UPDATE "semel".calls AS c
        SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL
        WHERE c.ctid = ANY (ARRAY(
            SELECT k.ctid
            FROM deleted AS d
            CROSS JOIN LATERAL ( -- one index lookup per letter: OFFSET prevents a scan of all calls
                SELECT ctid FROM "semel".calls
                WHERE consumer_id = d.consumer_id AND error_body IS NOT NULL
                  AND message_id = CASE WHEN d.reason <> 'mismatch' THEN d.message_id ELSE (
                      SELECT encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
                      FROM substring(sha256(int4send(16) || uuid_send(d.message_id) || int4send(8) || int8send(d.fingerprint)) FOR 16) AS h
                  ) END
                OFFSET 0
            ) AS k
        ));
    END IF;
    RETURN NULL;
END
$$;


--
-- Name: error_cause(text[]); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.error_cause(errors text[]) RETURNS text
    LANGUAGE plpgsql IMMUTABLE PARALLEL SAFE
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET standard_conforming_strings TO 'on'
    AS $_$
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
                || "semel".error_pattern(split_part(coalesce(errors[1], '') COLLATE "C", E'\ngoroutine ', 1));
        END LOOP;
    END LOOP;
    RETURN "semel".error_pattern(coalesce(errors[1], ''));
END
$_$;


--
-- Name: FUNCTION error_cause(errors text[]); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.error_cause(errors text[]) IS 'The pattern of the outermost error of a chain. If the chain has the stack of a panic, its function comes first.';


--
-- Name: error_pattern(text); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.error_pattern(error text) RETURNS text
    LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET standard_conforming_strings TO 'on'
    AS $$
DECLARE
    keep  CONSTANT text := E'\001\\&\001';
    rest  text COLLATE "C" := replace(left(error, 1000), chr(1), ' ');
    parts text[] COLLATE "C";
    rule  text[];
BEGIN
    FOREACH rule SLICE 1 IN ARRAY ARRAY[
        -- hint, expression, replacement
        ['@', '[\w.+-]+@[\w.-]+', '*'],
        ['[', '\[[\da-f]*:[\da-f:.]+\]', '*'],
        ['?', '\?\w+=[^\s"]*', '*'],
        ['_', '[a-z]+_[a-z]*[A-Z][A-Za-z]{8}\w*', '*'], -- an id without a digit
        ['', '\m[A-Z][a-z][a-z],? (?:[A-Z][a-z][a-z] +\d|\d\d [A-Z][a-z][a-z] \d)', '0'], -- a date with names
        ['SQLSTATE', 'SQLSTATE \w{5}', keep],
        ['Error ', 'Error \d{4} \(\w{5}\)', keep],
        ['exit status', 'exit status \d+', keep],
        ['HTTP', 'HTTP(?:/[\d.]+)?[ :]+[1-5]\d\d\M', keep],
        ['tatus', '[Ss]tatus[ :="]+[1-5]\d\d\M', keep],
        ['ode', '[Cc]ode[ :="]+[1-5]\d\d\M', keep],
        ['ed ', '(?:return|answer|respond)ed (?:with )?[1-5]\d\d\M', keep],
        ['', '\m[45]\d\d [A-Z][a-z]', keep],
        ['column "', 'column "\w+"', keep],
        ['constraint "', 'constraint "\w+"', keep],
        ['relation "', 'relation "\w+"', keep],
        ['int', '\mu?int\d\d?\M', keep],
        ['float', '\mfloat\d\d\M', keep],
        ['x509', 'x509', keep],
        ['UTF', 'UTF-?8', keep]
    ] LOOP
        IF strpos(rest, rule[1]) > 0 THEN
            rest := regexp_replace(rest, rule[2], rule[3], 'g');
        END IF;
    END LOOP;
    parts := string_to_array(rest, chr(1));
    FOR i IN 1 .. cardinality(parts) BY 2 LOOP
        parts[i] := regexp_replace(parts[i], '[\w-]*\d[\w\u00b5-]*', '*', 'g');
    END LOOP;
    RETURN left(regexp_replace(array_to_string(parts, ''), '\*(?:[ .,:/+]*\*)+', '*', 'g'), 500);
END
$$;


--
-- Name: FUNCTION error_pattern(error text); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.error_pattern(error text) IS 'The start of an error text, with * for its ids, numbers, times and addresses.';


--
-- Name: fingerprint(text, bytea); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.fingerprint(type text, payload bytea) RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN ((('x'::text || encode(SUBSTRING(sha256((((int4send(octet_length(convert_to(COALESCE(type, ''::text), 'UTF8'::name))) || convert_to(COALESCE(type, ''::text), 'UTF8'::name)) || int4send(octet_length(COALESCE(payload, '\x'::bytea)))) || COALESCE(payload, '\x'::bytea))) FROM 1 FOR 8), 'hex'::text)))::bit(64))::bigint;


--
-- Name: FUNCTION fingerprint(type text, payload bytea); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.fingerprint(type text, payload bytea) IS 'The hash that tells two payloads of one id apart. NULL counts as empty.';


--
-- Name: index_dead_letters(bigint, integer); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.index_dead_letters(max_changes bigint, max_backlog integer) RETURNS boolean
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$
DECLARE
    bound         bigint;
    ids           bigint[] := '{}';
    empty_kinds   tid[];
    empty_groups  tid[];
    empty_minutes tid[];
BEGIN
    IF NOT pg_try_advisory_xact_lock(pg_typeof(NULL::"semel".dead_letter_changes)::oid::int, 0) THEN
        RETURN false;
    END IF;
    -- This write fails if the snapshot is older than the commit of the previous holder.
    INSERT INTO "semel".dead_letter_backlog AS b DEFAULT VALUES
    ON CONFLICT (id) DO UPDATE SET below = b.below
    RETURNING b.below INTO bound;

    IF bound IS NOT NULL AND max_backlog > 0 THEN
        ids := ARRAY(SELECT d.id FROM "semel".dead_letters AS d WHERE d.id < bound ORDER BY d.id DESC LIMIT max_backlog);
        UPDATE "semel".dead_letter_backlog SET below = ids[max_backlog];
    END IF;
    WITH taken AS (
        DELETE FROM "semel".dead_letter_changes
        WHERE seq = ANY (ARRAY(SELECT c.seq FROM "semel".dead_letter_changes AS c ORDER BY c.seq LIMIT max_changes))
        RETURNING letter_id
    )
    SELECT ids || array_agg(letter_id) INTO ids FROM taken;

    WITH deltas AS MATERIALIZED (
        SELECT * FROM "semel".dead_letter_deltas(ids)
    ), written AS (
        INSERT INTO "semel".dead_letter_entries (id, kind_id, died_at, group_id)
        SELECT id, kind_id, died_at, group_id FROM deltas WHERE count > 0
        ON CONFLICT (id) DO UPDATE SET kind_id = excluded.kind_id, died_at = excluded.died_at, group_id = excluded.group_id
    ), removed AS (
        DELETE FROM "semel".dead_letter_entries
        WHERE id = ANY (ARRAY(SELECT id FROM deltas GROUP BY id HAVING sum(count) < 0))
    ), kinds AS (
        INSERT INTO "semel".dead_letter_kinds AS t (id, consumer_id, reason, message_type, state, owner, count)
        SELECT kind_id, consumer_id, reason, message_type, state, owner, sum(count) FROM deltas GROUP BY 1, 2, 3, 4, 5, 6
        ON CONFLICT (id) DO UPDATE SET count = t.count + excluded.count
        RETURNING t.ctid AS place, t.count
    ), groups AS (
        INSERT INTO "semel".dead_letter_groups AS t (group_id, kind_id, count)
        SELECT group_id, kind_id, sum(count) FROM deltas WHERE group_id IS NOT NULL GROUP BY 1, 2
        ON CONFLICT (group_id, kind_id) DO UPDATE SET count = t.count + excluded.count
        RETURNING t.ctid AS place, t.count
    ), minutes AS (
        INSERT INTO "semel".dead_letter_minutes AS t (group_id, minute, count)
        SELECT group_id, date_trunc('minute', died_at, 'UTC'), sum(count) FROM deltas WHERE group_id IS NOT NULL GROUP BY 1, 2
        ON CONFLICT (group_id, minute) DO UPDATE SET count = t.count + excluded.count
        RETURNING t.ctid AS place, t.count
    )
    SELECT
        ARRAY(SELECT place FROM kinds WHERE count = 0),
        ARRAY(SELECT place FROM groups WHERE count = 0),
        ARRAY(SELECT place FROM minutes WHERE count = 0)
    INTO empty_kinds, empty_groups, empty_minutes;

    DELETE FROM "semel".dead_letter_kinds WHERE ctid = ANY (empty_kinds);
    DELETE FROM "semel".dead_letter_groups WHERE ctid = ANY (empty_groups);
    DELETE FROM "semel".dead_letter_minutes WHERE ctid = ANY (empty_minutes);
    RETURN true;
END
$$;


--
-- Name: FUNCTION index_dead_letters(max_changes bigint, max_backlog integer); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.index_dead_letters(max_changes bigint, max_backlog integer) IS 'Moves changes, and letters that are older than the index, into the index. False: another transaction is doing so. It changes no dead letter.';


--
-- Name: message_id(text); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.message_id(id text) RETURNS uuid
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    RETURN CASE WHEN (id ~ '^[0-9a-f]{8}-[0-9a-f]{4}-[0-79a-f][0-9a-f]{3}-[0-9a-f]{4}-[0-9a-f]{12}$'::text) THEN (id)::uuid ELSE (SELECT (encode(set_byte(set_byte(h.h, 6, ((get_byte(h.h, 6) & 15) | 128)), 8, ((get_byte(h.h, 8) & 63) | 128)), 'hex'::text))::uuid AS encode FROM SUBSTRING(sha256((int4send(octet_length(convert_to(message_id.id, 'UTF8'::name))) || convert_to(message_id.id, 'UTF8'::name))) FROM 1 FOR 16) h(h)) END;


--
-- Name: FUNCTION message_id(id text); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.message_id(id text) IS 'The uuid under which a message of this id is claimed.';


--
-- Name: outbox_lock(text, text); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.outbox_lock(aggregate_type text, aggregate_id text) RETURNS void
    LANGUAGE sql
    RETURN pg_advisory_xact_lock(((('x'::text || encode(SUBSTRING(sha256((((((int4send(12) || convert_to('semel.outbox'::text, 'UTF8'::name)) || int4send(octet_length(convert_to(COALESCE(aggregate_type, ''::text), 'UTF8'::name)))) || convert_to(COALESCE(aggregate_type, ''::text), 'UTF8'::name)) || int4send(octet_length(convert_to(COALESCE(aggregate_id, ''::text), 'UTF8'::name)))) || convert_to(COALESCE(aggregate_id, ''::text), 'UTF8'::name))) FROM 1 FOR 8), 'hex'::text)))::bit(64))::bigint);


--
-- Name: FUNCTION outbox_lock(aggregate_type text, aggregate_id text); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.outbox_lock(aggregate_type text, aggregate_id text) IS 'Makes other writers of this aggregate wait until the transaction ends. Take it before what the event tells of is read.';


--
-- Name: outbox_new_id(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.outbox_new_id() RETURNS uuid
    LANGUAGE sql PARALLEL SAFE
    RETURN (SELECT (encode(OVERLAY(uuid_send(gen_random_uuid()) PLACING int8send(((((now.us / 1000) << 16) | (28672)::bigint) | (((now.us % (1000)::bigint) * 4096) / 1000))) FROM 1 FOR 8), 'hex'::text))::uuid AS encode FROM (SELECT ((EXTRACT(epoch FROM clock_timestamp()) * (1000000)::numeric))::bigint AS us) now);


--
-- Name: FUNCTION outbox_new_id(); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.outbox_new_id() IS 'An id for an event: a UUID of version 7, so that ids of later events are higher.';


--
-- Name: outbox_write_bytes(text, text, text, bytea, jsonb, uuid, bigint); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.outbox_write_bytes(aggregate_type text, aggregate_id text, event_type text, payload bytea, headers jsonb DEFAULT '{}'::jsonb, id uuid DEFAULT NULL::uuid, version bigint DEFAULT NULL::bigint) RETURNS uuid
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog'
    SET standard_conforming_strings TO 'on'
    AS $_$
DECLARE
    event   uuid := coalesce(id, "semel".outbox_new_id());
    names   text[];
    bytes   bytea[];
    problem text;
    remedy  text;
BEGIN
    headers := coalesce(headers, '{}');
    IF jsonb_typeof(headers) <> 'object' THEN
        RAISE EXCEPTION 'unusable event: headers is no JSON object'
            USING ERRCODE = 'invalid_parameter_value', HINT = 'Give each header as a member of one object: {"tenant": "7"}.';
    END IF;

    -- Sizes and blanks are those of the bytes, whatever the encoding and the
    -- collation of the database: the hex digits are those of all white space in UTF-8.
    SELECT
        f.field || CASE WHEN f.size > 255 THEN format(' has %s bytes, at most 255 are allowed', f.size) ELSE ' is empty' END,
        CASE WHEN f.size > 255 THEN 'Shorten it, or put it into the payload.' ELSE 'Say it: consumers need it.' END
    INTO problem, remedy
    FROM (
        SELECT t.field, t.required, octet_length(convert_to(t.value, 'UTF8')) AS size, encode(convert_to(t.value, 'UTF8'), 'hex') AS hex
        FROM (
            VALUES
                ('aggregate_type', aggregate_type, true),
                ('aggregate_id', aggregate_id, true),
                ('event_type', event_type, true),
                ('header content-type', headers ->> 'content-type', false),
                ('header correlation-id', headers ->> 'correlation-id', false),
                ('header causation-id', headers ->> 'causation-id', false),
                ('header source', headers ->> 'source', false)
            UNION ALL
            SELECT 'the name of a header', n.name, true
            FROM jsonb_object_keys(headers) AS n (name)
        ) AS t (field, value, required)
    ) AS f
    WHERE f.size > 255
       OR f.required AND (f.hex IS NULL OR f.hex ~ '^(09|0a|0b|0c|0d|20|c285|c2a0|e19a80|e2808[0-9a]|e280a[89f]|e2819f|e38080)*$')
    LIMIT 1;

    IF problem IS NULL THEN
        SELECT
            format('header %s ', quote_ident(left(h.name, 64))) || CASE
                WHEN jsonb_typeof(h.value) IN ('array', 'object') THEN 'is a JSON ' || jsonb_typeof(h.value)
                WHEN h.name = 'occurred-at' THEN 'is no time'
                WHEN h.name = o.name THEN 'is not for the writer to set'
                ELSE 'is one of ours in other letters'
            END,
            CASE
                WHEN jsonb_typeof(h.value) IN ('array', 'object') THEN 'A header is text: put this into the payload, or give its text as a string.'
                WHEN h.name = 'occurred-at' THEN 'Write it as RFC 3339 does: 2026-03-01T12:00:00Z.'
                WHEN h.name = o.name THEN o.remedy
                ELSE format('Write %s.', o.name)
            END
        INTO problem, remedy
        FROM jsonb_each(headers) AS h (name, value)
        LEFT JOIN (
            VALUES
                ('message-id', 'It is the parameter id.'),
                ('message-type', 'It is the parameter event_type.'),
                ('message-key', 'It is the parameter aggregate_id.'),
                ('message-version', 'It is the parameter version.'),
                ('publish-attempt', 'The relay counts.'),
                ('content-type', NULL),
                ('correlation-id', NULL),
                ('causation-id', NULL),
                ('source', NULL),
                ('occurred-at', NULL)
        ) AS o (name, remedy) ON o.name = lower(h.name COLLATE "C")
        WHERE jsonb_typeof(h.value) IN ('array', 'object')
           OR o.remedy IS NOT NULL
           OR o.name <> h.name
           OR h.name = 'occurred-at' AND (headers ->> 'occurred-at')
                !~ '^(?!0000)\d{4}-(0[1-9]|1[0-2])-(0[1-9]|[12]\d|3[01])T([01]\d|2[0-3]):[0-5]\d:[0-5]\d(\.\d{1,9})?(Z|[+-]\d\d:\d\d)$'
        LIMIT 1;
    END IF;

    IF problem IS NULL AND octet_length(payload) > 16777216 THEN
        problem := format('the payload has %s bytes, at most 16777216 are allowed', octet_length(payload));
        remedy := 'Put it elsewhere and send where it is.';
    END IF;
    IF problem IS NOT NULL THEN
        RAISE EXCEPTION 'unusable event: %', problem USING ERRCODE = 'invalid_parameter_value', HINT = remedy;
    END IF;

    SELECT array_agg(h.name), array_agg(convert_to(h.value, 'UTF8'))
    INTO names, bytes
    FROM jsonb_each_text(headers) AS h (name, value)
    WHERE h.name NOT IN ('content-type', 'correlation-id', 'causation-id', 'source', 'occurred-at');

    -- First the aggregate, then its number: seq is drawn by the next statement.
    PERFORM "semel".outbox_lock(aggregate_type, aggregate_id);
    INSERT INTO "semel".outbox (
        id, aggregatetype, aggregateid, type, version, payload, content_type, occurred_at,
        correlation_id, causation_id, source, header_names, header_values
    )
    VALUES (
        event, aggregate_type, aggregate_id, event_type, nullif(version, 0), payload,
        nullif(headers ->> 'content-type', ''), (headers ->> 'occurred-at')::timestamptz,
        nullif(headers ->> 'correlation-id', ''), nullif(headers ->> 'causation-id', ''), nullif(headers ->> 'source', ''),
        names, bytes
    );
    RETURN event;
END
$_$;


--
-- Name: FUNCTION outbox_write_bytes(aggregate_type text, aggregate_id text, event_type text, payload bytea, headers jsonb, id uuid, version bigint); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.outbox_write_bytes(aggregate_type text, aggregate_id text, event_type text, payload bytea, headers jsonb, id uuid, version bigint) IS 'Writes an event in the transaction of its caller, with any bytes as its payload. NULL is a tombstone. Returns its id.';


--
-- Name: outbox_write(text, text, text, jsonb, jsonb, uuid, bigint); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.outbox_write(aggregate_type text, aggregate_id text, event_type text, payload jsonb, headers jsonb DEFAULT '{}'::jsonb, id uuid DEFAULT NULL::uuid, version bigint DEFAULT NULL::bigint) RETURNS uuid
    LANGUAGE sql
    RETURN semel.outbox_write_bytes(aggregate_type, aggregate_id, event_type, convert_to((payload)::text, 'UTF8'::name), ((CASE WHEN (payload IS NULL) THEN '{}'::text ELSE '{"content-type": "application/json"}'::text END)::jsonb || COALESCE(headers, '{}'::jsonb)), id, version);


--
-- Name: FUNCTION outbox_write(aggregate_type text, aggregate_id text, event_type text, payload jsonb, headers jsonb, id uuid, version bigint); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.outbox_write(aggregate_type text, aggregate_id text, event_type text, payload jsonb, headers jsonb, id uuid, version bigint) IS 'Writes an event in the transaction of its caller. Headers: {"tenant": "7"}; content-type, correlation-id, causation-id, source and occurred-at are what they are on the wire. Returns its id.';


--
-- Name: outcome_name(smallint); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.outcome_name(outcome smallint) RETURNS text
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    RETURN CASE outcome WHEN 1 THEN 'processed'::text WHEN 2 THEN 'superseded'::text WHEN 3 THEN 'skipped'::text WHEN 4 THEN 'stored'::text WHEN 5 THEN 'dead'::text ELSE ('outcome '::text || outcome) END;


--
-- Name: FUNCTION outcome_name(outcome smallint); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.outcome_name(outcome smallint) IS 'What the number of an outcome means.';


--
-- Name: record_look(text, integer, uuid, bigint, uuid, text); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.record_look(decided_by text, consumer_id integer, message_id uuid, dead_letter_id bigint, event_id uuid, detail text) RETURNS void
    LANGUAGE sql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
    INSERT INTO "semel".decisions (action, decided_by, consumer_id, message_id, dead_letter_id, event_id, detail)
    VALUES ('look', left($1, 255), $2, $3, $4, $5, left($6, 1000))
$_$;


--
-- Name: FUNCTION record_look(decided_by text, consumer_id integer, message_id uuid, dead_letter_id bigint, event_id uuid, detail text); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.record_look(decided_by text, consumer_id integer, message_id uuid, dead_letter_id bigint, event_id uuid, detail text) IS 'Records a look at a payload, also for a role that may only read.';


--
-- Name: schedule_timer(integer, text, uuid, text, text, timestamp with time zone, bigint, text, text, text, text, bytea, bytea, bigint, bigint, text, text, text, uuid); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.schedule_timer(consumer integer, consumer_name text, timer uuid, timer_text text, record_text text, new_due_at timestamp with time zone, new_fingerprint bigint, new_type text, new_correlation text, new_causation text, new_key_id text, new_payload bytea, new_key bytea, new_key_hash bigint, new_key_lock bigint, new_traceparent text, new_tracestate text, timer_name text, name_alias uuid) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog'
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    latest     uuid := timer;
    alias_text text;
    alias_time timestamptz;
    too_late   boolean;
BEGIN
    IF NOT EXISTS (SELECT FROM "semel".consumers AS c WHERE c.id = consumer AND c.name = consumer_name) THEN
        INSERT INTO "semel".consumers (id, name) VALUES (consumer, consumer_name) ON CONFLICT DO NOTHING;
        IF NOT EXISTS (SELECT FROM "semel".consumers AS c WHERE c.id = consumer AND c.name = consumer_name) THEN
            RAISE unique_violation USING MESSAGE = 'another consumer has the number of this name: choose another name';
        END IF;
    END IF;

    FOR round IN 1..100 LOOP
        IF timer_name IS NOT NULL THEN
            SELECT p.message_text, p.processed_at
            INTO alias_text, alias_time
            FROM "semel".processed_messages AS p
            WHERE p.consumer_id = consumer
                AND p.message_id = name_alias;

            -- A new name continues a timer that has it as its id. IS TRUE keeps the planner off the primary key.
            latest := coalesce(
                (SELECT t.message_id FROM "semel".timers AS t WHERE t.name = timer_name AND (t.consumer_id = consumer) IS TRUE),
                "semel".message_id(coalesce(substr(alias_text, length('alias of ') + 1), timer_name))
            );
        END IF;

        UPDATE "semel".timers AS t
        SET due_at = new_due_at, set_at = clock_timestamp(), fingerprint = new_fingerprint,
            message_type = new_type, correlation_id = new_correlation, causation_id = new_causation,
            key_id = new_key_id, payload = new_payload, key = new_key, key_hash = new_key_hash, key_lock = new_key_lock,
            traceparent = new_traceparent, tracestate = new_tracestate, name = coalesce(t.name, timer_name)
        WHERE t.consumer_id = consumer
            AND t.message_id = latest
            AND t.due_at > clock_timestamp();
        IF FOUND THEN
            UPDATE "semel".processed_messages AS p
            SET fingerprint = new_fingerprint
            WHERE p.consumer_id = consumer
                AND p.message_id = latest
                AND p.fingerprint IS DISTINCT FROM new_fingerprint;
            RETURN true;
        END IF;

        -- A used id is refused, and so is a name whose timer is stored (4) or dead (5).
        -- In the timer's own handler, the claim has already given its record a final outcome.
        too_late := coalesce(
            (SELECT t.due_at <= clock_timestamp() FROM "semel".timers AS t WHERE t.consumer_id = consumer AND t.message_id = latest),
            (
                SELECT true
                FROM "semel".processed_messages AS p
                WHERE p.consumer_id = consumer
                    AND p.message_id = latest
                    AND (latest = timer OR p.outcome IN (4, 5))
            )
        );
        IF too_late THEN
            -- The caller relies on the handler to set the name again. If that has finished since
            -- the transaction's snapshot, this lock raises a serialization failure.
            IF timer_name IS NOT NULL AND current_setting('transaction_isolation') <> 'read committed' THEN
                BEGIN
                    PERFORM FROM "semel".processed_messages AS p
                    WHERE p.consumer_id = consumer
                        AND p.message_id = latest
                    FOR SHARE SKIP LOCKED;
                    RAISE no_data_found;
                EXCEPTION WHEN no_data_found THEN
                    NULL; -- the rollback of this block releases the lock
                END;
            END IF;
            RETURN false;
        END IF;
        CONTINUE WHEN NOT too_late; -- another transaction has just scheduled it

        IF timer_name IS NOT NULL THEN
            IF EXISTS (SELECT FROM "semel".processed_messages AS p WHERE p.consumer_id = consumer AND p.message_id = timer) THEN
                RETURN false; -- the same message has set this name before
            ELSIF alias_time IS NULL THEN
                INSERT INTO "semel".processed_messages (consumer_id, message_id, message_text, outcome)
                VALUES (consumer, name_alias, 'alias of ' || timer_text, 2) -- superseded
                ON CONFLICT (consumer_id, message_id) DO NOTHING;
            ELSE
                UPDATE "semel".processed_messages AS p
                SET message_text = 'alias of ' || timer_text, processed_at = clock_timestamp()
                WHERE p.consumer_id = consumer
                    AND p.message_id = name_alias
                    AND p.processed_at = alias_time;
            END IF;
            CONTINUE WHEN NOT FOUND;
        END IF;

        INSERT INTO "semel".processed_messages (consumer_id, message_id, message_text, fingerprint, outcome)
        VALUES (consumer, timer, record_text, new_fingerprint, 4) -- stored
        ON CONFLICT (consumer_id, message_id) DO NOTHING;
        IF FOUND THEN
            INSERT INTO "semel".timers (
                consumer_id, message_id, message_text, due_at, fingerprint, message_type, correlation_id, causation_id,
                key_id, payload, key, key_hash, key_lock, traceparent, tracestate, name
            )
            VALUES (
                consumer, timer, timer_text, new_due_at, new_fingerprint, new_type, new_correlation, new_causation,
                new_key_id, new_payload, new_key, new_key_hash, new_key_lock, new_traceparent, new_tracestate, timer_name
            );
            EXIT WHEN NOT FOUND;
            RETURN true;
        END IF;
    END LOOP;
    RAISE EXCEPTION 'a trigger, rule or policy dropped the timer or its record';
END
$$;


--
-- Name: FUNCTION schedule_timer(consumer integer, consumer_name text, timer uuid, timer_text text, record_text text, new_due_at timestamp with time zone, new_fingerprint bigint, new_type text, new_correlation text, new_causation text, new_key_id text, new_payload bytea, new_key bytea, new_key_hash bigint, new_key_lock bigint, new_traceparent text, new_tracestate text, timer_name text, name_alias uuid); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.schedule_timer(consumer integer, consumer_name text, timer uuid, timer_text text, record_text text, new_due_at timestamp with time zone, new_fingerprint bigint, new_type text, new_correlation text, new_causation text, new_key_id text, new_payload bytea, new_key bytea, new_key_hash bigint, new_key_lock bigint, new_traceparent text, new_tracestate text, timer_name text, name_alias uuid) IS 'Sets or moves a timer, for inbox.Timers. False: the timer is due and unfinished, or its id has a record.';


--
-- Name: shard(text, text); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.shard(aggregatetype text, aggregateid text) RETURNS smallint
    LANGUAGE sql IMMUTABLE STRICT PARALLEL SAFE
    RETURN (get_byte(sha256((((int4send(octet_length(convert_to(aggregatetype, 'UTF8'::name))) || convert_to(aggregatetype, 'UTF8'::name)) || int4send(octet_length(convert_to(aggregateid, 'UTF8'::name)))) || convert_to(aggregateid, 'UTF8'::name))), 0))::smallint;


--
-- Name: FUNCTION shard(aggregatetype text, aggregateid text); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.shard(aggregatetype text, aggregateid text) IS 'The shard of an aggregate, 0 to 255.';


--
-- Name: timer_moved(); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.timer_moved() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET enable_seqscan TO 'off'
    SET jit TO 'off'
    AS $$
BEGIN
    IF OLD.key_hash IS NOT NULL THEN
        UPDATE "semel".inbox_messages AS i
        SET key = OLD.key,
            key_hash = OLD.key_hash,
            occurred_at = NULL, -- a version guard by time would drop the timer as an old state of its key
            (place, ready_at) = (
                SELECT coalesce(max(previous.place), 0) + 1, CASE WHEN count(*) = 0 THEN OLD.due_at ELSE i.ready_at END
                FROM (
                    SELECT CASE WHEN b.place BETWEEN 1 AND 4611686018427387903 THEN b.place END AS place
                    FROM "semel".inbox_messages AS b
                    WHERE b.consumer_id = OLD.consumer_id
                        AND b.key_hash = OLD.key_hash
                        AND b.seq < i.seq
                    ORDER BY b.seq DESC
                    LIMIT 1
                ) AS previous
            )
        WHERE i.consumer_id = OLD.consumer_id
            AND i.message_id = OLD.message_id
            AND i.place IS NULL;
    END IF;

    IF OLD.traceparent IS NOT NULL THEN -- the header of a codec must remain the last
        UPDATE "semel".inbox_messages AS i
        SET header_names = (ARRAY['traceparent', 'tracestate'])[:n] || i.header_names,
            header_values = (ARRAY[convert_to(OLD.traceparent, 'UTF8'), convert_to(OLD.tracestate, 'UTF8')])[:n] || i.header_values,
            header_tags = concat(repeat('+', n), i.header_tags)
        FROM num_nonnulls(OLD.traceparent, OLD.tracestate) AS n
        WHERE i.consumer_id = OLD.consumer_id
            AND i.message_id = OLD.message_id
            AND i.header_names[1] IS DISTINCT FROM 'traceparent';
    END IF;
    RETURN NULL;
END
$$;


--
-- Name: FUNCTION timer_moved(); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.timer_moved() IS 'Gives a timer that has entered the inbox its key, its place in that key, and its trace context.';


SET default_tablespace = '';

SET default_table_access_method = heap;

--
-- Name: activity_alarms; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.activity_alarms (
    first_at timestamp with time zone NOT NULL,
    began_at timestamp with time zone NOT NULL,
    seen_at timestamp with time zone NOT NULL,
    keep_until timestamp with time zone DEFAULT (now() + '7 days'::interval) NOT NULL,
    count bigint NOT NULL,
    routine boolean DEFAULT false NOT NULL,
    consumer text NOT NULL,
    kind text NOT NULL,
    subject text NOT NULL,
    reason text NOT NULL,
    detail text DEFAULT ''::text NOT NULL
)
WITH (fillfactor='50');


--
-- Name: TABLE activity_alarms; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.activity_alarms IS 'The latest streak of each condition, such as refused webhooks, over all processes of a consumer.';


--
-- Name: COLUMN activity_alarms.first_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_alarms.first_at IS 'The start of the first streak. The latest one lasted from began_at to seen_at.';


--
-- Name: COLUMN activity_alarms.routine; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_alarms.routine IS 'A healthy consumer may meet this reason all day, such as a type without a route.';


--
-- Name: COLUMN activity_alarms.consumer; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_alarms.consumer IS 'A name, because a consumer that has refused every webhook is not registered yet.';


--
-- Name: COLUMN activity_alarms.reason; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_alarms.reason IS 'Empty in the row of the successes, which end the other streaks of their kind and subject.';


--
-- Name: activity_figures; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.activity_figures (
    minute timestamp with time zone NOT NULL,
    keep_until timestamp with time zone DEFAULT (now() + '7 days'::interval) NOT NULL,
    handled bigint DEFAULT 0 NOT NULL,
    duplicates bigint DEFAULT 0 NOT NULL,
    dead bigint DEFAULT 0 NOT NULL,
    failed bigint DEFAULT 0 NOT NULL,
    unrecorded bigint DEFAULT 0 NOT NULL,
    waiting bigint,
    in_broker bigint,
    consumer_id integer NOT NULL
)
WITH (fillfactor='90');


--
-- Name: TABLE activity_figures; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.activity_figures IS 'The counts of each consumer and minute, summed over its processes.';


--
-- Name: COLUMN activity_figures.failed; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_figures.failed IS 'Failed attempts.';


--
-- Name: COLUMN activity_figures.unrecorded; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_figures.unrecorded IS 'Rows that are missing in activity_messages, because a buffer was full.';


--
-- Name: COLUMN activity_figures.waiting; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_figures.waiting IS 'A sample of the stored messages, at most 100,000. NULL is unknown.';


--
-- Name: activity_messages; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.activity_messages (
    at timestamp with time zone NOT NULL,
    keep_until timestamp with time zone DEFAULT (now() + '7 days'::interval) NOT NULL,
    message_id uuid NOT NULL,
    process_id uuid,
    consumer_id integer NOT NULL,
    attempt integer DEFAULT 0 NOT NULL,
    outcome text NOT NULL,
    message_text text,
    message_type text,
    key bytea,
    correlation_id text,
    error text,
    id bigint NOT NULL
);


--
-- Name: TABLE activity_messages; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.activity_messages IS 'Failed attempts, and with ActivityAll every outcome. It holds no payloads.';


--
-- Name: COLUMN activity_messages.outcome; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_messages.outcome IS 'The name of an outcome, or failed for an attempt.';


--
-- Name: activity_messages_id_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.activity_messages ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.activity_messages_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: activity_outbox; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.activity_outbox (
    minute timestamp with time zone NOT NULL,
    keep_until timestamp with time zone DEFAULT (now() + '7 days'::interval) NOT NULL,
    waiting bigint NOT NULL,
    aggregatetype text NOT NULL
);


--
-- Name: TABLE activity_outbox; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.activity_outbox IS 'A sample of the unpublished events of each minute in which a relay ran.';


--
-- Name: activity_pauses; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.activity_pauses (
    began_at timestamp with time zone NOT NULL,
    ended_at timestamp with time zone,
    keep_until timestamp with time zone DEFAULT (now() + '7 days'::interval) NOT NULL,
    number bigint NOT NULL,
    process_id uuid NOT NULL,
    cause text NOT NULL,
    dependency text DEFAULT ''::text NOT NULL,
    error text DEFAULT ''::text NOT NULL
);


--
-- Name: TABLE activity_pauses; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.activity_pauses IS 'The times in which a process waited for the database, a dependency or a broker.';


--
-- Name: COLUMN activity_pauses.ended_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_pauses.ended_at IS 'NULL if the pause continues, or if its process crashed.';


--
-- Name: activity_processes; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.activity_processes (
    started_at timestamp with time zone NOT NULL,
    seen_at timestamp with time zone NOT NULL,
    stopped_at timestamp with time zone,
    keep_until timestamp with time zone DEFAULT (now() + '7 days'::interval) NOT NULL,
    writes bigint DEFAULT 0 NOT NULL,
    id uuid NOT NULL,
    consumer_id integer,
    on_demand boolean DEFAULT false NOT NULL,
    name text NOT NULL,
    version text DEFAULT ''::text NOT NULL,
    in_broker jsonb
)
WITH (fillfactor='50');


--
-- Name: TABLE activity_processes; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.activity_processes IS 'One row for each start of a consumer or a relay.';


--
-- Name: COLUMN activity_processes.writes; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_processes.writes IS 'The number of the last write. A repeated write is recognized by it, and counts once.';


--
-- Name: COLUMN activity_processes.consumer_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_processes.consumer_id IS 'NULL for a relay.';


--
-- Name: COLUMN activity_processes.on_demand; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_processes.on_demand IS 'The program calls only Process or Store, so it writes nothing while it is idle.';


--
-- Name: COLUMN activity_processes.in_broker; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.activity_processes.in_broker IS 'The backlog of each queue or partition that the process reads.';


--
-- Name: archive_batches; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.archive_batches (
    begun_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    archived_at timestamp with time zone,
    retain_until timestamp with time zone,
    verified_at timestamp with time zone,
    done_at timestamp with time zone,
    first_seq bigint,
    last_seq bigint,
    id uuid NOT NULL,
    events integer,
    object text,
    sha256 bytea,
    event_ids uuid[],
    CONSTRAINT archive_batches_named CHECK ((num_nulls(archived_at, retain_until, first_seq, last_seq, events, object, sha256) = ANY (ARRAY[0, 7])))
);


--
-- Name: TABLE archive_batches; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.archive_batches IS 'What goes to the archive before it is purged, one row an object. Rows that are done stay: they say what is in the archive.';


--
-- Name: COLUMN archive_batches.archived_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.archive_batches.archived_at IS 'When it was committed which events go into the object, before anything was written there. NULL: not yet.';


--
-- Name: COLUMN archive_batches.retain_until; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.archive_batches.retain_until IS 'Until when the object must stay in the archive. Nothing here deletes it afterwards.';


--
-- Name: COLUMN archive_batches.verified_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.archive_batches.verified_at IS 'When the object was read back and found to be right. No event is deleted before.';


--
-- Name: COLUMN archive_batches.done_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.archive_batches.done_at IS 'When its events were deleted.';


--
-- Name: COLUMN archive_batches.sha256; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.archive_batches.sha256 IS 'Of the uncompressed lines of the object.';


--
-- Name: COLUMN archive_batches.event_ids; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.archive_batches.event_ids IS 'The events that are in the object, until they are deleted.';


--
-- Name: attempt_journal; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.attempt_journal (
    started_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    message_id uuid NOT NULL,
    consumer_id integer NOT NULL,
    attempts integer DEFAULT 1 NOT NULL
);


--
-- Name: TABLE attempt_journal; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.attempt_journal IS 'Attempts that began and have not ended, of messages that may have been under way when a process died. Others leave no row here.';


--
-- Name: COLUMN attempt_journal.attempts; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.attempt_journal.attempts IS 'How many began. Whoever finds a row here sees that so many of them killed their process.';


--
-- Name: calls; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.calls (
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    updated_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    lease_until timestamp with time zone,
    deadline timestamp with time zone,
    sent_first_at timestamp with time zone,
    epoch bigint DEFAULT 1 NOT NULL,
    message_id uuid NOT NULL,
    lease_owner uuid,
    consumer_id integer NOT NULL,
    generation integer DEFAULT 1 NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    state smallint DEFAULT 1 NOT NULL,
    step text NOT NULL,
    message_text text,
    idempotency_key text NOT NULL,
    result bytea,
    result_codec text,
    error text,
    resolved_by text,
    error_body_at timestamp with time zone,
    error_body bytea,
    error_body_codec text,
    key_hash bigint,
    entered_epoch bigint,
    done_by_operator boolean,
    CONSTRAINT calls_epoch_check CHECK (((epoch >= 1) AND (epoch <= '4611686018427387904'::bigint))),
    CONSTRAINT calls_times_check CHECK (((LEAST(created_at, lease_until, deadline, sent_first_at) >= '1000-01-01 00:00:00+00'::timestamp with time zone) AND (updated_at >= '2000-01-01 00:00:00+00'::timestamp with time zone) AND (GREATEST(created_at, updated_at, lease_until, deadline, sent_first_at) <= '9999-01-01 00:00:00+00'::timestamp with time zone)))
)
WITH (autovacuum_vacuum_scale_factor='0.05', autovacuum_analyze_scale_factor='0.05');


--
-- Name: TABLE calls; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.calls IS 'Calls to the outside that messages made, one row a step: the intent before, the result after.';


--
-- Name: COLUMN calls.lease_until; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.lease_until IS 'Until when lease_owner has the call in hand. NULL: nobody has.';


--
-- Name: COLUMN calls.deadline; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.deadline IS 'When the last attempt has ended for certain, also one of a process that died.';


--
-- Name: COLUMN calls.sent_first_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.sent_first_at IS 'When the provider first saw this idempotency key, at the earliest: it forgets it some time after.';


--
-- Name: COLUMN calls.epoch; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.epoch IS 'Rises with each owner: what an earlier one writes is refused.';


--
-- Name: COLUMN calls.generation; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.generation IS 'Part of the idempotency key. It rises only after a failure that the provider has told, and by a person''s decision.';


--
-- Name: COLUMN calls.state; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.state IS 'A number, see call_state_name(smallint).';


--
-- Name: COLUMN calls.message_text; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.message_text IS 'The message''s id as the producer wrote it, where it is no UUID.';


--
-- Name: COLUMN calls.result_codec; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.result_codec IS 'The key under which the result was encoded. NULL: it stands as it came.';


--
-- Name: COLUMN calls.error; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.error IS 'What the last attempt said. Of a call that is done: why its result was not kept.';


--
-- Name: COLUMN calls.resolved_by; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.resolved_by IS 'Who decided on it last, empty if nobody knows who. NULL: no person has.';


--
-- Name: COLUMN calls.error_body_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.error_body_at IS 'When the provider sent error_body.';


--
-- Name: COLUMN calls.error_body; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.error_body IS 'The beginning of the body of the provider''s last error. It may hold personal data.';


--
-- Name: COLUMN calls.error_body_codec; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.error_body_codec IS 'The key under which error_body was encoded. NULL: it is not encoded.';


--
-- Name: COLUMN calls.key_hash; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.key_hash IS 'As in inbox_messages. 0: the message has no key, or is erased. NULL: an older program has written the row.';


--
-- Name: COLUMN calls.entered_epoch; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.entered_epoch IS 'If it equals epoch, the result is from the operator in resolved_by, and not from the provider. Each new owner raises epoch, also in an older program.';


--
-- Name: COLUMN calls.done_by_operator; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.calls.done_by_operator IS 'True if an operator has resolved the call as done, and the provider has not confirmed it. It counts only while entered_epoch equals epoch.';


--
-- Name: consumers; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.consumers (
    id integer NOT NULL,
    name text NOT NULL,
    created_at timestamp with time zone DEFAULT now() NOT NULL,
    purged_before timestamp with time zone,
    purging_at timestamp with time zone,
    settings jsonb,
    settings_at timestamp with time zone,
    provider_retention interval,
    paused_at timestamp with time zone,
    resumed_at timestamp with time zone,
    paused_by text,
    pause_reason text,
    ran_until timestamp with time zone,
    counted_at timestamp with time zone,
    counted_backlog bigint,
    retired_at timestamp with time zone,
    bucket_first integer DEFAULT 0 NOT NULL,
    bucket_last integer DEFAULT 0 NOT NULL,
    bucket_count integer DEFAULT 0 NOT NULL,
    purge_cutoff timestamp with time zone,
    CONSTRAINT consumers_buckets_check CHECK ((((bucket_first >= 0) AND (bucket_first <= bucket_last)) AND (bucket_last < GREATEST(bucket_count, 1)))),
    CONSTRAINT consumers_paused_at_check CHECK (isfinite(paused_at)),
    CONSTRAINT consumers_provider_retention_check CHECK (((provider_retention >= '00:00:00'::interval) AND (provider_retention <= '100 years'::interval))),
    CONSTRAINT consumers_purge_cutoff_check CHECK (isfinite(purge_cutoff)),
    CONSTRAINT consumers_purged_before_check CHECK (isfinite(purged_before)),
    CONSTRAINT consumers_resumed_at_check CHECK (isfinite(resumed_at)),
    CONSTRAINT consumers_retired_at_check CHECK (isfinite(retired_at))
);


--
-- Name: TABLE consumers; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.consumers IS 'Names of the logical subscribers, for people and for the collision check.';


--
-- Name: COLUMN consumers.id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.id IS 'Hash of the name, see consumer_id(text); the same in every process.';


--
-- Name: COLUMN consumers.purged_before; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.purged_before IS 'The latest processed_at that a purge has deleted. An older message may have been handled: nobody knows any more.';


--
-- Name: COLUMN consumers.purging_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.purging_at IS 'When a consumer last began to purge, or was still at it: the next one of them begins only hours later.';


--
-- Name: COLUMN consumers.settings; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.settings IS 'How the consumer was configured when it last started: what semel doctor compares. Durations are seconds.';


--
-- Name: COLUMN consumers.provider_retention; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.provider_retention IS 'The longest retention that a webhook preset has asked for. It extends the default retention, and no program lowers it.';


--
-- Name: COLUMN consumers.paused_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.paused_at IS 'When an operator paused the consumer. NULL: it is not paused.';


--
-- Name: COLUMN consumers.resumed_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.resumed_at IS 'When its last pause ended. Messages that waited until then are not late.';


--
-- Name: COLUMN consumers.ran_until; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.ran_until IS 'The last sign of life of Run or Work, once a purge has deleted it from activity_processes.';


--
-- Name: COLUMN consumers.counted_backlog; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.counted_backlog IS 'The last sample that included the broker, once a purge has deleted it from activity_figures.';


--
-- Name: COLUMN consumers.retired_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.retired_at IS 'When an operator said that the consumer need not run. A later sign of life overrules it.';


--
-- Name: COLUMN consumers.bucket_first; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.bucket_first IS 'The first bucket that this database owns. Change the range only with semel consumer split.';


--
-- Name: COLUMN consumers.bucket_last; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.bucket_last IS 'The last bucket that this database owns.';


--
-- Name: COLUMN consumers.bucket_count; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.bucket_count IS 'The number of buckets of all databases together. 0: this database takes every message.';


--
-- Name: COLUMN consumers.purge_cutoff; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.consumers.purge_cutoff IS 'The consumer asks the next purge of any consumer to delete its records before this time.';


--
-- Name: dead_letters; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letters (
    id bigint NOT NULL,
    consumer_id integer NOT NULL,
    message_id uuid NOT NULL,
    fingerprint bigint,
    reason text NOT NULL,
    state text DEFAULT 'open'::text NOT NULL,
    owner text,
    count bigint DEFAULT 1 NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    first_failed_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    last_failed_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    errors text[] DEFAULT '{}'::text[] NOT NULL,
    message_text text,
    raw_id bytea,
    message_type text,
    key bytea,
    message_version bigint,
    correlation_id text,
    causation_id text,
    source text,
    content_type text,
    occurred_at timestamp with time zone,
    payload bytea,
    header_names text[],
    header_values bytea[],
    header_tags text,
    origin_transport text,
    origin_topic text,
    origin_partition integer,
    origin_offset bigint,
    origin_position text,
    origin_exchange text,
    origin_routing_key text,
    origin_time timestamp with time zone,
    origin_redelivered boolean DEFAULT false NOT NULL,
    altered text,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    resolved_at timestamp with time zone,
    redacted_at timestamp with time zone,
    decided_by text,
    CONSTRAINT dead_letters_count_check CHECK (((count >= 1) AND (count <= '4611686018427387904'::bigint))),
    CONSTRAINT dead_letters_errors_check CHECK (
CASE
    WHEN (array_ndims(errors) > 1) THEN false
    ELSE (array_position(errors, NULL::text) IS NULL)
END),
    CONSTRAINT dead_letters_mismatch_check CHECK (((reason <> 'mismatch'::text) OR (fingerprint IS NOT NULL))),
    CONSTRAINT dead_letters_redacted_at_check CHECK (((redacted_at >= '1000-01-01 00:00:00+00'::timestamp with time zone) AND (redacted_at <= '9999-01-01 00:00:00+00'::timestamp with time zone))),
    CONSTRAINT dead_letters_resolved_at_check CHECK (((resolved_at IS NOT NULL) OR (state <> ALL (ARRAY['resolved'::text, 'discarded'::text])))),
    CONSTRAINT dead_letters_state_check CHECK ((state = ANY (ARRAY['open'::text, 'replaying'::text, 'resolved'::text, 'discarded'::text])))
);


--
-- Name: TABLE dead_letters; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letters IS 'Messages that wait for a person, as they came. The view dead shows them readably.';


--
-- Name: COLUMN dead_letters.message_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.message_id IS 'The id its claim was made under: a surrogate where the message has no usable id.';


--
-- Name: COLUMN dead_letters.reason; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.reason IS 'bad_id, undecodable, unknown_type, too_large, permanent, exhausted, mismatch, too_old or crashed.';


--
-- Name: COLUMN dead_letters.state; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.state IS 'open: waits for a person. replaying: being handled again. resolved: handled after all. discarded: a person decided against it.';


--
-- Name: COLUMN dead_letters.owner; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.owner IS 'Who looks after it.';


--
-- Name: COLUMN dead_letters.count; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.count IS 'How many copies came.';


--
-- Name: COLUMN dead_letters.errors; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.errors IS 'The chain of errors of the last attempt, outermost first.';


--
-- Name: COLUMN dead_letters.message_text; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.message_text IS 'The id as the producer wrote it, where it is text.';


--
-- Name: COLUMN dead_letters.raw_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.raw_id IS 'The id as it came, where it is no text (NUL, not UTF-8).';


--
-- Name: COLUMN dead_letters.payload; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.payload IS 'The body as it came. NULL is a tombstone, which differs from an empty body.';


--
-- Name: COLUMN dead_letters.header_values; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.header_values IS 'Beside header_names. NULL is a header without a value.';


--
-- Name: COLUMN dead_letters.header_tags; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.header_tags IS 'The AMQP type of each header, one character each, - where it has none. NULL: no header has one.';


--
-- Name: COLUMN dead_letters.origin_position; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.origin_position IS 'The one place of the message in its source; partition and offset mean nothing without it.';


--
-- Name: COLUMN dead_letters.altered; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.altered IS 'What had to be changed so that it could be stored. NULL: all is as it came.';


--
-- Name: COLUMN dead_letters.resolved_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.resolved_at IS 'When it was resolved or discarded.';


--
-- Name: COLUMN dead_letters.redacted_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.redacted_at IS 'When payload and header values were deleted. The rest stays.';


--
-- Name: COLUMN dead_letters.decided_by; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letters.decided_by IS 'Who replayed or discarded it last.';


--
-- Name: dead; Type: VIEW; Schema: semel; Owner: -
--

CREATE VIEW semel.dead AS
 SELECT d.id,
    COALESCE(c.name, ('consumer '::text || d.consumer_id)) AS consumer,
    COALESCE(d.message_text, (d.raw_id)::text) AS message,
    d.message_type,
    d.reason,
    d.state,
    d.owner,
    d.count,
    d.attempts,
    d.first_failed_at,
    d.last_failed_at,
    d.errors,
    semel.as_text(d.key) AS key,
    d.correlation_id,
    d.origin_transport,
    d.origin_topic,
    d.origin_position,
    d.altered,
    octet_length(d.payload) AS payload_bytes,
    semel.as_text(d.payload) AS payload
   FROM (semel.dead_letters d
     LEFT JOIN semel.consumers c ON ((c.id = d.consumer_id)));


--
-- Name: VIEW dead; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON VIEW semel.dead IS 'The dead letters for people: names, and the payload where it is text.';


--
-- Name: dead_letter_backlog; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_backlog (
    id boolean DEFAULT true NOT NULL,
    below bigint,
    CONSTRAINT dead_letter_backlog_id_check CHECK (id)
);


--
-- Name: TABLE dead_letter_backlog; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_backlog IS 'At most one row: dead letters with a smaller id may be missing from the index. NULL: the index is complete.';


--
-- Name: dead_letter_changes; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_changes (
    seq bigint NOT NULL,
    letter_id bigint NOT NULL
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='5000', autovacuum_vacuum_cost_delay='0', vacuum_truncate='false');


--
-- Name: TABLE dead_letter_changes; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_changes IS 'Dead letters that were written or deleted after they were last indexed.';


--
-- Name: dead_letter_changes_seq_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.dead_letter_changes ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.dead_letter_changes_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: dead_letter_edits; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_edits (
    dead_letter_id bigint NOT NULL,
    id bigint NOT NULL,
    edited_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    redacted boolean DEFAULT false NOT NULL,
    edited_by text,
    key_id text,
    payload bytea
);


--
-- Name: TABLE dead_letter_edits; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_edits IS 'The payload of a dead letter before each edit. It is redacted and deleted with its letter.';


--
-- Name: COLUMN dead_letter_edits.key_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letter_edits.key_id IS 'The key of the codec. NULL: the payload is not encoded.';


--
-- Name: dead_letter_edits_id_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.dead_letter_edits ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.dead_letter_edits_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: dead_letter_entries; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_entries (
    id bigint NOT NULL,
    kind_id bigint NOT NULL,
    died_at timestamp with time zone NOT NULL,
    group_id bigint
)
WITH (autovacuum_vacuum_scale_factor='0.02');


--
-- Name: TABLE dead_letter_entries; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_entries IS 'The kind of each dead letter, and the group of each open one.';


--
-- Name: dead_letter_groups; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_groups (
    group_id bigint NOT NULL,
    kind_id bigint NOT NULL,
    count bigint NOT NULL
);


--
-- Name: TABLE dead_letter_groups; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_groups IS 'The number of entries of each group and kind. A group is a combination of consumer, reason, type and error pattern.';


--
-- Name: dead_letter_job_items; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_job_items (
    job_id bigint NOT NULL,
    letter_id bigint NOT NULL,
    waiting_as uuid,
    refused boolean DEFAULT false NOT NULL,
    result text
);


--
-- Name: TABLE dead_letter_job_items; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_job_items IS 'The dead letters of each job.';


--
-- Name: COLUMN dead_letter_job_items.waiting_as; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letter_job_items.waiting_as IS 'The id under which the replay is claimed, until the job has counted its result.';


--
-- Name: COLUMN dead_letter_job_items.result; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letter_job_items.result IS 'How the replay ended: handled, superseded, skipped or died_again. Later changes of the letter do not change it.';


--
-- Name: inbox_messages; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.inbox_messages (
    seq bigint NOT NULL,
    stored_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    ready_at timestamp with time zone,
    parked_at timestamp with time zone,
    first_failed_at timestamp with time zone,
    last_failed_at timestamp with time zone,
    occurred_at timestamp with time zone,
    origin_time timestamp with time zone,
    key_hash bigint,
    fingerprint bigint,
    dead_letter_id bigint,
    message_version bigint,
    origin_offset bigint,
    message_id uuid NOT NULL,
    lease_owner uuid,
    consumer_id integer NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    place bigint,
    origin_partition integer,
    origin_redelivered boolean DEFAULT false NOT NULL,
    message_text text,
    raw_id bytea,
    message_type text,
    key bytea,
    correlation_id text,
    causation_id text,
    source text,
    content_type text,
    payload bytea,
    header_names text[],
    header_values bytea[],
    header_tags text,
    origin_transport text,
    origin_topic text,
    origin_position text,
    origin_exchange text,
    origin_routing_key text,
    altered text,
    errors text[],
    waits_for text,
    waits_since timestamp with time zone,
    waits_until timestamp with time zone,
    refused_for interval,
    needs_repeat boolean,
    is_suspect boolean,
    CONSTRAINT inbox_messages_finite_times_check CHECK ((isfinite(ready_at) AND isfinite(stored_at) AND isfinite(first_failed_at)))
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='5000', autovacuum_vacuum_insert_scale_factor='0', autovacuum_vacuum_insert_threshold='100000', autovacuum_analyze_scale_factor='0.05', autovacuum_vacuum_cost_delay='0', toast_tuple_target='3072');
ALTER TABLE ONLY semel.inbox_messages ALTER COLUMN payload SET COMPRESSION lz4;


--
-- Name: TABLE inbox_messages; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.inbox_messages IS 'Messages that are handled later: stored, waiting for their next attempt, waiting behind one of their key, parked. The view stored shows their state.';


--
-- Name: COLUMN inbox_messages.seq; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.seq IS 'Drawn while the writer holds the key''s lock: for each key the order of commits.';


--
-- Name: COLUMN inbox_messages.ready_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.ready_at IS 'From when on a worker may take it; while one has it, until when. NULL: parked, or behind one of its key.';


--
-- Name: COLUMN inbox_messages.parked_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.parked_at IS 'It is dead, and holds its key until a person has replayed or discarded it.';


--
-- Name: COLUMN inbox_messages.first_failed_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.first_failed_at IS 'The maximum age counts from here.';


--
-- Name: COLUMN inbox_messages.key_hash; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.key_hash IS 'Hash of the key: an index entry must not be as long as a key may be. Two keys that share one wait for each other, no more.';


--
-- Name: COLUMN inbox_messages.fingerprint; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.fingerprint IS 'As in processed_messages.';


--
-- Name: COLUMN inbox_messages.dead_letter_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.dead_letter_id IS 'The dead letter that holds the message. Then its columns here are empty, so that there is one copy of it.';


--
-- Name: COLUMN inbox_messages.lease_owner; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.lease_owner IS 'The worker that took it. Where ready_at is over, that one died or froze.';


--
-- Name: COLUMN inbox_messages.place; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.place IS 'Its number in its key, from the one that the key began with.';


--
-- Name: COLUMN inbox_messages.raw_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.raw_id IS 'The id as it came, where it is no text (NUL, not UTF-8).';


--
-- Name: COLUMN inbox_messages.header_values; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.header_values IS 'Beside header_names. NULL is a header without a value.';


--
-- Name: COLUMN inbox_messages.header_tags; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.header_tags IS 'The AMQP type of each header, one character each, - where it has none. NULL: no header has one.';


--
-- Name: COLUMN inbox_messages.altered; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.altered IS 'What had to be changed so that it could be stored. NULL: all is as it came.';


--
-- Name: COLUMN inbox_messages.errors; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.errors IS 'The chain of errors of the last attempt, outermost first.';


--
-- Name: COLUMN inbox_messages.waits_for; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.waits_for IS 'The breaker in whose line the message is, unless it is parked. It then runs in its turn, and at ready_at at the latest.';


--
-- Name: COLUMN inbox_messages.waits_since; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.waits_since IS 'When the message began to wait in a line.';


--
-- Name: COLUMN inbox_messages.waits_until; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.waits_until IS 'Set if the message has been tried. From this time on, it goes before the untried messages of its line.';


--
-- Name: COLUMN inbox_messages.refused_for; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.refused_for IS 'The sum of the waits that a rate limit has asked of the message.';


--
-- Name: COLUMN inbox_messages.needs_repeat; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.needs_repeat IS 'The provider has seen its call, and the time for a repeat is limited. A line keeps such messages few.';


--
-- Name: COLUMN inbox_messages.is_suspect; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.inbox_messages.is_suspect IS 'The message may have crashed a process before it joined its line.';


--
-- Name: processed_messages; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.processed_messages (
    processed_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    fingerprint bigint,
    message_id uuid NOT NULL,
    consumer_id integer NOT NULL,
    outcome smallint NOT NULL,
    message_text text,
    variant text
);


--
-- Name: TABLE processed_messages; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.processed_messages IS 'One row per consumer and message with an outcome. Its primary key is what makes effects happen once. The view processed shows it with names.';


--
-- Name: COLUMN processed_messages.processed_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.processed_messages.processed_at IS 'The clock at the claim; retention counts from here.';


--
-- Name: COLUMN processed_messages.fingerprint; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.processed_messages.fingerprint IS 'Hash of type and payload, see fingerprint(text, bytea). NULL is unknown and matches everything.';


--
-- Name: COLUMN processed_messages.message_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.processed_messages.message_id IS 'The message''s id, or the hash of an id that is no UUID, see message_id(text).';


--
-- Name: COLUMN processed_messages.outcome; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.processed_messages.outcome IS 'A number, see outcome_name(smallint).';


--
-- Name: COLUMN processed_messages.message_text; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.processed_messages.message_text IS 'The id as the producer wrote it, where it is no UUID.';


--
-- Name: COLUMN processed_messages.variant; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.processed_messages.variant IS 'The shape of the payload, such as a Stripe API version. Fingerprints of two different variants are not compared. NULL is unknown.';


--
-- Name: dead_letter_job_results; Type: VIEW; Schema: semel; Owner: -
--

CREATE VIEW semel.dead_letter_job_results AS
 SELECT w.job_id,
    w.letter_id,
    COALESCE(w.result, ( SELECT
                CASE d.state
                    WHEN 'open'::text THEN 'died_again'::text
                    WHEN 'discarded'::text THEN 'skipped'::text
                    WHEN 'resolved'::text THEN ( SELECT
                            CASE p.outcome
                                WHEN 2 THEN 'superseded'::text
                                WHEN 3 THEN 'skipped'::text
                                ELSE NULL::text
                            END AS "case"
                       FROM semel.processed_messages p
                      WHERE ((p.consumer_id = d.consumer_id) AND (p.message_id = w.waiting_as)))
                    ELSE COALESCE(( SELECT
                            CASE
                                WHEN (i.attempts > 0) THEN 'failing'::text
                                WHEN ((i.lease_owner IS NULL) AND (i.ready_at <= now())) THEN 'ready'::text
                                ELSE NULL::text
                            END AS "case"
                       FROM semel.inbox_messages i
                      WHERE ((i.consumer_id = d.consumer_id) AND (i.message_id = w.waiting_as))), 'waiting'::text)
                END AS "coalesce"
           FROM semel.dead_letters d
          WHERE (d.id = w.letter_id)), 'handled'::text) AS result
   FROM semel.dead_letter_job_items w
  WHERE (w.waiting_as IS NOT NULL);


--
-- Name: VIEW dead_letter_job_results; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON VIEW semel.dead_letter_job_results IS 'The state of each replay whose result its job has not counted yet. A purged letter counts as handled.';


--
-- Name: dead_letter_jobs; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_jobs (
    id bigint NOT NULL,
    action text NOT NULL,
    state text DEFAULT 'running'::text NOT NULL,
    cause text DEFAULT ''::text NOT NULL,
    filter jsonb NOT NULL,
    filter_hash bytea NOT NULL,
    selection_hash bytea NOT NULL,
    decided_by text NOT NULL,
    stopped_by text DEFAULT ''::text NOT NULL,
    owner text NOT NULL,
    rate numeric NOT NULL,
    max_failures bigint NOT NULL,
    accepted_failures bigint DEFAULT 0 NOT NULL,
    try bigint NOT NULL,
    try_wait interval NOT NULL,
    trying boolean NOT NULL,
    total bigint DEFAULT 0 NOT NULL,
    started bigint DEFAULT 0 NOT NULL,
    refused bigint DEFAULT 0 NOT NULL,
    handled bigint DEFAULT 0 NOT NULL,
    superseded bigint DEFAULT 0 NOT NULL,
    skipped bigint DEFAULT 0 NOT NULL,
    died_again bigint DEFAULT 0 NOT NULL,
    last_id bigint DEFAULT 0 NOT NULL,
    next_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    driven_at timestamp with time zone,
    ended_at timestamp with time zone,
    CONSTRAINT dead_letter_jobs_action_check CHECK ((action = ANY (ARRAY['replay'::text, 'discard'::text, 'assign'::text]))),
    CONSTRAINT dead_letter_jobs_state_check CHECK ((state = ANY (ARRAY['running'::text, 'stopped'::text, 'done'::text])))
);


--
-- Name: TABLE dead_letter_jobs; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_jobs IS 'One decision on a fixed list of dead letters, with its progress.';


--
-- Name: COLUMN dead_letter_jobs.accepted_failures; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letter_jobs.accepted_failures IS 'The failures before an operator resumed the job. They do not stop it again.';


--
-- Name: COLUMN dead_letter_jobs.last_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letter_jobs.last_id IS 'The letters up to this id are started or refused.';


--
-- Name: COLUMN dead_letter_jobs.next_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.dead_letter_jobs.next_at IS 'When the rate allows the next letters. The wait of a try counts from here.';


--
-- Name: dead_letter_jobs_id_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.dead_letter_jobs ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.dead_letter_jobs_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: dead_letter_kinds; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_kinds (
    id bigint NOT NULL,
    count bigint NOT NULL,
    consumer_id integer NOT NULL,
    reason text NOT NULL,
    message_type text NOT NULL,
    state text NOT NULL,
    owner text NOT NULL
);


--
-- Name: TABLE dead_letter_kinds; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_kinds IS 'The number of entries of each kind: a combination of consumer, reason, type, state and owner.';


--
-- Name: dead_letter_minutes; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.dead_letter_minutes (
    group_id bigint NOT NULL,
    minute timestamp with time zone NOT NULL,
    count bigint NOT NULL
);


--
-- Name: TABLE dead_letter_minutes; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.dead_letter_minutes IS 'The number of entries of each group, by the minute of their last failure.';


--
-- Name: dead_letters_id_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.dead_letters ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.dead_letters_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: decisions; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.decisions (
    id bigint NOT NULL,
    decided_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    dead_letter_id bigint,
    message_id uuid,
    event_id uuid,
    consumer_id integer,
    action text NOT NULL,
    decided_by text,
    db_role text DEFAULT SESSION_USER NOT NULL,
    detail text
);


--
-- Name: TABLE decisions; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.decisions IS 'Each decision of an operator, and each look at a payload. A row outlives its message.';


--
-- Name: COLUMN decisions.action; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.decisions.action IS 'replay, discard, reopen, assign, edit, retry_event, discard_event, resolve_call or look.';


--
-- Name: decisions_id_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.decisions ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.decisions_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: outbox; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.outbox (
    seq bigint NOT NULL,
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    published_at timestamp with time zone,
    next_attempt_at timestamp with time zone,
    quarantined_at timestamp with time zone,
    discarded_at timestamp with time zone,
    first_failed_at timestamp with time zone,
    occurred_at timestamp with time zone,
    version bigint,
    lease_epoch bigint,
    id uuid NOT NULL,
    attempts integer DEFAULT 0 NOT NULL,
    lease_attempts integer DEFAULT 0 NOT NULL,
    shard smallint GENERATED ALWAYS AS (semel.shard(aggregatetype, aggregateid)) STORED NOT NULL,
    aggregatetype text NOT NULL,
    aggregateid text NOT NULL,
    type text NOT NULL,
    payload bytea,
    content_type text,
    correlation_id text,
    causation_id text,
    source text,
    header_names text[],
    header_values bytea[],
    header_tags text,
    last_error text
)
WITH (autovacuum_vacuum_scale_factor='0', autovacuum_vacuum_threshold='10000', autovacuum_vacuum_insert_scale_factor='0', autovacuum_vacuum_insert_threshold='100000', autovacuum_analyze_scale_factor='0.05', autovacuum_vacuum_cost_delay='0');


--
-- Name: TABLE outbox; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.outbox IS 'Events that are written with the change they tell of, and published by a relay. The view events shows their state.';


--
-- Name: COLUMN outbox.seq; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.seq IS 'Drawn while the writer holds the aggregate: the order of its events. It is no order of commits.';


--
-- Name: COLUMN outbox.published_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.published_at IS 'When a relay noted that the broker had confirmed it.';


--
-- Name: COLUMN outbox.next_attempt_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.next_attempt_at IS 'Set after a failed attempt: it, and what follows of its aggregate, waits until then.';


--
-- Name: COLUMN outbox.quarantined_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.quarantined_at IS 'The relay gave up on it. It holds its aggregate until a person retries or discards it.';


--
-- Name: COLUMN outbox.discarded_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.discarded_at IS 'A person decided that it is never published.';


--
-- Name: COLUMN outbox.first_failed_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.first_failed_at IS 'The maximum age counts from here.';


--
-- Name: COLUMN outbox.version; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.version IS 'The sequence number of the aggregate, as its writer gave it.';


--
-- Name: COLUMN outbox.attempts; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.attempts IS 'Failed attempts in the whole life of the event.';


--
-- Name: COLUMN outbox.lease_attempts; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.lease_attempts IS 'Failed attempts under the lease of lease_epoch. The pause before the next one grows with them.';


--
-- Name: COLUMN outbox.header_values; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.header_values IS 'Beside header_names. NULL is a header without a value.';


--
-- Name: COLUMN outbox.header_tags; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox.header_tags IS 'The AMQP type of each header, one character each, - where it has none. NULL: no header has one.';


--
-- Name: events; Type: VIEW; Schema: semel; Owner: -
--

CREATE VIEW semel.events AS
 SELECT o.seq,
    o.id,
        CASE
            WHEN (o.published_at IS NOT NULL) THEN 'published'::text
            WHEN (o.discarded_at IS NOT NULL) THEN 'discarded'::text
            WHEN (o.quarantined_at IS NOT NULL) THEN 'quarantined'::text
            WHEN (o.next_attempt_at IS NOT NULL) THEN 'waiting'::text
            ELSE 'pending'::text
        END AS state,
    o.aggregatetype,
    o.aggregateid,
    o.type,
    o.version,
    o.created_at,
    o.published_at,
    o.next_attempt_at,
    o.quarantined_at,
    o.attempts,
    o.last_error,
    o.correlation_id,
    o.causation_id,
    o.shard,
    octet_length(o.payload) AS payload_bytes,
    semel.as_text(o.payload) AS payload
   FROM semel.outbox o;


--
-- Name: VIEW events; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON VIEW semel.events IS 'The events for people: their state by name, and the payload where it is text.';


--
-- Name: inbox_messages_seq_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.inbox_messages ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.inbox_messages_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: key_versions; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.key_versions (
    version bigint NOT NULL,
    previous bigint,
    known_from bigint NOT NULL,
    gaps bigint DEFAULT 0 NOT NULL,
    updated_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    message_id uuid NOT NULL,
    key_id uuid NOT NULL,
    consumer_id integer NOT NULL,
    kind text DEFAULT ''::text NOT NULL,
    key bytea NOT NULL
)
WITH (fillfactor='80', autovacuum_vacuum_scale_factor='0.05');


--
-- Name: TABLE key_versions; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.key_versions IS 'The highest version that each consumer handled of each entity: what is older is superseded.';


--
-- Name: COLUMN key_versions.version; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.key_versions.version IS 'A sequence number, or microseconds since 1970 where versions are times.';


--
-- Name: COLUMN key_versions.previous; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.key_versions.previous IS 'The version before it.';


--
-- Name: COLUMN key_versions.known_from; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.key_versions.known_from IS 'Versions up to this one were never waited for.';


--
-- Name: COLUMN key_versions.gaps; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.key_versions.gaps IS 'Versions that were passed over and have not come since, where they are counted.';


--
-- Name: COLUMN key_versions.message_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.key_versions.message_id IS 'The message that brought the version.';


--
-- Name: COLUMN key_versions.key_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.key_versions.key_id IS 'Hash of kind and key: an index entry must not be as long as a key may be.';


--
-- Name: COLUMN key_versions.kind; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.key_versions.kind IS 'What the entity is, where a consumer hears of several kinds.';


--
-- Name: losses; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.losses (
    id uuid DEFAULT gen_random_uuid() NOT NULL,
    lost_since timestamp with time zone NOT NULL,
    lost_until timestamp with time zone NOT NULL,
    noticed_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    decided_at timestamp with time zone,
    from_offset bigint,
    to_offset bigint,
    consumer_id integer NOT NULL,
    partition integer,
    source text NOT NULL,
    topic text,
    topic_id text,
    decision text,
    decided_by text,
    deleted bigint DEFAULT 0 NOT NULL,
    new_topic_id boolean DEFAULT false NOT NULL,
    CONSTRAINT losses_decision_check CHECK (((decision = 'accept'::text) OR ((decision = 'go_back'::text) AND (to_offset IS NOT NULL)))),
    CONSTRAINT losses_deleted_check CHECK (((deleted = 0) OR ((deleted > 0) AND ((from_offset = to_offset) IS TRUE)))),
    CONSTRAINT losses_gap_check CHECK ((num_nulls(topic, topic_id, partition, from_offset, to_offset) = ANY (ARRAY[0, 5]))),
    CONSTRAINT losses_times_check CHECK ((isfinite(lost_since) AND isfinite(lost_until) AND isfinite(noticed_at) AND isfinite(decided_at)))
);


--
-- Name: TABLE losses; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.losses IS 'Each loss of commits that a consumer has noticed, and the decision on it.';


--
-- Name: COLUMN losses.from_offset; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.losses.from_offset IS 'The first offset to read again. NULL: the source cannot go back.';


--
-- Name: COLUMN losses.to_offset; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.losses.to_offset IS 'The offset after the gap. The loss is open until partition_offsets reaches it.';


--
-- Name: COLUMN losses.source; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.losses.source IS 'The Kafka group. It is empty for the sources that cannot go back.';


--
-- Name: COLUMN losses.decision; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.losses.decision IS 'go_back or accept. NULL: an operator must decide.';


--
-- Name: COLUMN losses.deleted; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.losses.deleted IS 'The number of offsets before to_offset that Kafka has deleted unread. Such a loss is open until it is accepted.';


--
-- Name: COLUMN losses.new_topic_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.losses.new_topic_id IS 'No commit is lost, but the topic has a new id, and the gap may be unread. Older programs pause as for any gap.';


--
-- Name: objects; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.objects (
    name text NOT NULL,
    data bytea NOT NULL
);


--
-- Name: outbox_destination; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.outbox_destination (
    only_row boolean DEFAULT true NOT NULL,
    destination text,
    moving_to text,
    CONSTRAINT outbox_destination_only_row_check CHECK (only_row)
);


--
-- Name: TABLE outbox_destination; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.outbox_destination IS 'Where the events go. A relay to another destination does not start. "semel outbox move" changes the row.';


--
-- Name: COLUMN outbox_destination.destination; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox_destination.destination IS 'A system and its target, such as "kafka orders". NULL: no relay has recorded one.';


--
-- Name: COLUMN outbox_destination.moving_to; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.outbox_destination.moving_to IS 'A second destination that relays may have, until an operator finishes the move.';


--
-- Name: outbox_seq_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.outbox ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.outbox_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: partition_offsets; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.partition_offsets (
    written_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    first_offset bigint NOT NULL,
    next_offset bigint NOT NULL,
    consumer_id integer NOT NULL,
    partition integer NOT NULL,
    source text NOT NULL,
    topic text NOT NULL,
    topic_id text NOT NULL,
    cluster_id text,
    landmark_offset bigint,
    landmark_hash bigint
)
WITH (fillfactor='50');


--
-- Name: TABLE partition_offsets; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.partition_offsets IS 'How far each Kafka partition is settled. It is never purged: a missing or lower row means lost commits.';


--
-- Name: COLUMN partition_offsets.first_offset; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.partition_offsets.first_offset IS 'The offset at which the row began.';


--
-- Name: COLUMN partition_offsets.next_offset; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.partition_offsets.next_offset IS 'The records before this offset are settled, or an operator has skipped them. It never decreases.';


--
-- Name: COLUMN partition_offsets.source; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.partition_offsets.source IS 'The consumer group.';


--
-- Name: COLUMN partition_offsets.topic_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.partition_offsets.topic_id IS 'Tells topics of one name apart. It is the id of the cluster if the brokers have no topic ids.';


--
-- Name: COLUMN partition_offsets.cluster_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.partition_offsets.cluster_id IS 'Tells a recreated topic from a mirror in another cluster. NULL: only older programs have written the row.';


--
-- Name: COLUMN partition_offsets.landmark_hash; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.partition_offsets.landmark_hash IS 'The hash of the record at landmark_offset. NULL: no record is known.';


--
-- Name: periods; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.periods (
    since bigint NOT NULL,
    until bigint NOT NULL
);


--
-- Name: postings; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.postings (
    seq bigint NOT NULL,
    id text NOT NULL,
    key text NOT NULL,
    payload text NOT NULL
);


--
-- Name: postings_seq_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

CREATE SEQUENCE semel.postings_seq_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;


--
-- Name: postings_seq_seq; Type: SEQUENCE OWNED BY; Schema: semel; Owner: -
--

ALTER SEQUENCE semel.postings_seq_seq OWNED BY semel.postings.seq;


--
-- Name: processed; Type: VIEW; Schema: semel; Owner: -
--

CREATE VIEW semel.processed AS
 SELECT COALESCE(c.name, ('consumer '::text || p.consumer_id)) AS consumer,
    COALESCE(p.message_text, (p.message_id)::text) AS message,
    semel.outcome_name(p.outcome) AS outcome,
    p.processed_at,
    p.consumer_id,
    p.message_id,
    p.fingerprint
   FROM (semel.processed_messages p
     LEFT JOIN semel.consumers c ON ((c.id = p.consumer_id)));


--
-- Name: VIEW processed; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON VIEW semel.processed IS 'What was handled, with the names of consumers, ids and outcomes.';


--
-- Name: rates; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.rates (
    name_id uuid NOT NULL,
    next_at timestamp with time zone NOT NULL,
    free_at timestamp with time zone NOT NULL
)
WITH (fillfactor='50');


--
-- Name: TABLE rates; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.rates IS 'One row for each host or account under MaxRate. A row whose times have passed may be deleted.';


--
-- Name: COLUMN rates.name_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.rates.name_id IS 'A hash of the breaker''s name.';


--
-- Name: COLUMN rates.next_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.rates.next_at IS 'The first turn that no request has booked.';


--
-- Name: COLUMN rates.free_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.rates.free_at IS 'The first turn that is neither booked nor promised to a waiting message.';


--
-- Name: readings; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.readings (
    meter text NOT NULL,
    value text NOT NULL
);


--
-- Name: relay_leases; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.relay_leases (
    expires_at timestamp with time zone DEFAULT '-infinity'::timestamp with time zone NOT NULL,
    epoch bigint DEFAULT 0 NOT NULL,
    owner uuid,
    lo smallint NOT NULL,
    hi smallint NOT NULL,
    purging_at timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT relay_leases_epoch_check CHECK (((epoch >= 0) AND (epoch <= '4611686018427387904'::bigint))),
    CONSTRAINT relay_leases_lo_check CHECK ((lo = ((lo)::integer & 252)))
)
WITH (fillfactor='50');


--
-- Name: TABLE relay_leases; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.relay_leases IS 'Which relay owns which shards, until when.';


--
-- Name: COLUMN relay_leases.epoch; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.relay_leases.epoch IS 'Rises when the owner changes, and so rejects what the one before still wanted to note.';


--
-- Name: COLUMN relay_leases.lo; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.relay_leases.lo IS 'The first shard of the range; the shards of an aggregate are in the range whose lo is shard & 252.';


--
-- Name: COLUMN relay_leases.purging_at; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.relay_leases.purging_at IS 'On the row of the first shards: when a relay last began to purge the outbox, or was still at it. The next one begins only hours later.';


--
-- Name: relays; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.relays (
    alive_until timestamp with time zone NOT NULL,
    started_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    id uuid NOT NULL,
    name text NOT NULL
);


--
-- Name: TABLE relays; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.relays IS 'The relays that run, one row for each start of one.';


--
-- Name: COLUMN relays.name; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.relays.name IS 'Host and process, for people.';


--
-- Name: responses; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.responses (
    created_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    keep_until timestamp with time zone NOT NULL,
    fingerprint uuid NOT NULL,
    status smallint,
    idempotency_key text NOT NULL COLLATE pg_catalog."C",
    scope bytea NOT NULL,
    api text NOT NULL COLLATE pg_catalog."C",
    route text NOT NULL,
    response bytea,
    response_codec text
)
WITH (autovacuum_vacuum_scale_factor='0.05');


--
-- Name: TABLE responses; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.responses IS 'The response to each request with an Idempotency-Key. A row commits with the effect of its request.';


--
-- Name: COLUMN responses.keep_until; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.responses.keep_until IS 'After this time a purge may delete the row. The key is then new again.';


--
-- Name: COLUMN responses.fingerprint; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.responses.fingerprint IS 'A hash of the method, the path, the query and the body of the request.';


--
-- Name: COLUMN responses.status; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.responses.status IS 'The HTTP status. Like response, it is NULL only inside the transaction of the request.';


--
-- Name: COLUMN responses.scope; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.responses.scope IS 'The account that sent the request.';


--
-- Name: COLUMN responses.route; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.responses.route IS 'The pattern of the route, or else the method. A path could hold a secret.';


--
-- Name: COLUMN responses.response; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.responses.response IS 'One line for each header, an empty line, and the body.';


--
-- Name: COLUMN responses.response_codec; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.responses.response_codec IS 'The key under which the response was encoded. NULL: it is not encoded.';


--
-- Name: schema_migrations; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.schema_migrations (
    version integer NOT NULL,
    name text NOT NULL,
    oldest_binary integer NOT NULL,
    applied_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);


--
-- Name: TABLE schema_migrations; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.schema_migrations IS 'Migrations that have been applied to this schema.';


--
-- Name: COLUMN schema_migrations.oldest_binary; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.schema_migrations.oldest_binary IS 'The oldest schema version a program may have been built for and still run beside this migration.';


--
-- Name: timers; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.timers (
    seq bigint NOT NULL,
    due_at timestamp with time zone NOT NULL,
    set_at timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    fingerprint bigint,
    message_id uuid NOT NULL,
    consumer_id integer NOT NULL,
    message_text text NOT NULL,
    message_type text,
    correlation_id text,
    causation_id text,
    key_id text,
    payload bytea,
    key_hash bigint,
    key_lock bigint,
    key bytea,
    name text,
    traceparent text,
    tracestate text,
    CONSTRAINT timers_due_at_check CHECK (isfinite(due_at))
)
WITH (autovacuum_vacuum_scale_factor='0.01', autovacuum_vacuum_threshold='5000', autovacuum_vacuum_insert_scale_factor='0.05');


--
-- Name: TABLE timers; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON TABLE semel.timers IS 'Messages that enter inbox_messages at a time. Each has a record with the outcome stored. The view stored shows them too.';


--
-- Name: COLUMN timers.seq; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.timers.seq IS 'Above every seq of inbox_messages, so that lists show timers last. A timer gets a new seq in the inbox.';


--
-- Name: COLUMN timers.key_id; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.timers.key_id IS 'The key of the codec that encoded the payload. NULL: it is not encoded.';


--
-- Name: COLUMN timers.key_hash; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.timers.key_hash IS 'As in inbox_messages.';


--
-- Name: COLUMN timers.key_lock; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.timers.key_lock IS 'The advisory lock of the key. A worker holds it while it moves the timer into the inbox.';


--
-- Name: COLUMN timers.name; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON COLUMN semel.timers.name IS 'Later timers may have it again. An alias in processed_messages leads from a name to its latest timer.';


--
-- Name: stored; Type: VIEW; Schema: semel; Owner: -
--

CREATE VIEW semel.stored AS
 SELECT i.seq,
    COALESCE(c.name, ('consumer '::text || i.consumer_id)) AS consumer,
    COALESCE(i.message_text, d.message_text, (i.message_id)::text) AS message,
    COALESCE(i.message_type, d.message_type) AS message_type,
        CASE
            WHEN (i.parked_at IS NOT NULL) THEN 'parked'::text
            WHEN (i.ready_at IS NULL) THEN 'behind'::text
            WHEN (i.ready_at <= clock_timestamp()) THEN 'ready'::text
            WHEN (i.lease_owner IS NOT NULL) THEN 'taken'::text
            ELSE 'delayed'::text
        END AS state,
    semel.as_text(COALESCE(i.key, d.key)) AS key,
    i.ready_at,
    i.attempts,
    i.stored_at,
    i.parked_at,
    i.first_failed_at,
    i.last_failed_at,
    i.errors,
    i.dead_letter_id,
    i.consumer_id,
    i.message_id,
    COALESCE(i.correlation_id, d.correlation_id) AS correlation_id,
    octet_length(COALESCE(i.payload, d.payload)) AS payload_bytes,
    semel.as_text(COALESCE(i.payload, d.payload)) AS payload
   FROM ((semel.inbox_messages i
     LEFT JOIN semel.consumers c ON ((c.id = i.consumer_id)))
     LEFT JOIN semel.dead_letters d ON ((d.id = i.dead_letter_id)))
UNION ALL
 SELECT t.seq,
    COALESCE(c.name, ('consumer '::text || t.consumer_id)) AS consumer,
    t.message_text AS message,
    t.message_type,
        CASE
            WHEN (t.due_at <= clock_timestamp()) THEN 'ready'::text
            ELSE 'scheduled'::text
        END AS state,
    semel.as_text(t.key) AS key,
    t.due_at AS ready_at,
    0 AS attempts,
    t.set_at AS stored_at,
    NULL::timestamp with time zone AS parked_at,
    NULL::timestamp with time zone AS first_failed_at,
    NULL::timestamp with time zone AS last_failed_at,
    NULL::text[] AS errors,
    NULL::bigint AS dead_letter_id,
    t.consumer_id,
    t.message_id,
    t.correlation_id,
    octet_length(t.payload) AS payload_bytes,
    semel.as_text(t.payload) AS payload
   FROM (semel.timers t
     LEFT JOIN semel.consumers c ON ((c.id = t.consumer_id)));


--
-- Name: VIEW stored; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON VIEW semel.stored IS 'The messages of the inbox for people: names, their state, and the payload where it is text.';


--
-- Name: timers_seq_seq; Type: SEQUENCE; Schema: semel; Owner: -
--

ALTER TABLE semel.timers ALTER COLUMN seq ADD GENERATED ALWAYS AS IDENTITY (
    SEQUENCE NAME semel.timers_seq_seq
    START WITH 1000000000000001
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1
);


--
-- Name: postings seq; Type: DEFAULT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.postings ALTER COLUMN seq SET DEFAULT nextval('semel.postings_seq_seq'::regclass);


--
-- Data for Name: activity_alarms; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_alarms (first_at, began_at, seen_at, keep_until, count, routine, consumer, kind, subject, reason, detail) FROM stdin;
2027-01-10 01:50:31.206266+00	2027-01-10 01:50:31.206266+00	2027-01-10 01:50:32.216039+00	2027-01-17 01:50:32.235143+00	3	f	imports	no_effect			
2027-01-10 01:50:32.855608+00	2027-01-10 01:50:32.855608+00	2027-01-10 01:50:32.855608+00	2027-01-17 01:50:32.866756+00	1	f	charges	no_effect			
2027-01-10 01:50:33.727549+00	2027-01-10 01:50:33.727549+00	2027-01-10 01:50:33.727549+00	2027-01-17 01:50:33.900641+00	1	f	payments	no_effect	adyen		
2027-01-10 01:50:33.728896+00	2027-01-10 01:50:33.728896+00	2027-01-10 01:50:33.750739+00	2027-01-17 01:50:33.900641+00	3	f	payments	no_effect	adyen-platform		
2027-01-10 01:50:33.732877+00	2027-01-10 01:50:33.732877+00	2027-01-10 01:50:33.751406+00	2027-01-17 01:50:33.900641+00	2	f	payments	no_effect	checkout		
2027-01-10 01:50:33.73411+00	2027-01-10 01:50:33.73411+00	2027-01-10 01:50:33.752455+00	2027-01-17 01:50:33.900641+00	2	f	payments	no_effect	github		
2027-01-10 01:50:33.736945+00	2027-01-10 01:50:33.736945+00	2027-01-10 01:50:33.736945+00	2027-01-17 01:50:33.900641+00	1	f	payments	no_effect	gocardless		
2027-01-10 01:50:33.738045+00	2027-01-10 01:50:33.738045+00	2027-01-10 01:50:33.738045+00	2027-01-17 01:50:33.900641+00	1	f	payments	no_effect	mollie		
2027-01-10 01:50:33.741766+00	2027-01-10 01:50:33.741766+00	2027-01-10 01:50:33.741766+00	2027-01-17 01:50:33.900641+00	1	f	payments	no_effect	paddle		
2027-01-10 01:50:33.743965+00	2027-01-10 01:50:33.743965+00	2027-01-10 01:50:33.755533+00	2027-01-17 01:50:33.900641+00	2	f	payments	no_effect	paypal		
2027-01-10 01:50:33.744415+00	2027-01-10 01:50:33.744415+00	2027-01-10 01:50:33.757545+00	2027-01-17 01:50:33.900641+00	2	f	payments	no_effect	razorpay		
2027-01-10 01:50:33.746303+00	2027-01-10 01:50:33.746303+00	2027-01-10 01:50:33.758322+00	2027-01-17 01:50:33.900641+00	2	f	payments	no_effect	shopify		
2027-01-10 01:50:33.746886+00	2027-01-10 01:50:33.746886+00	2027-01-10 01:50:33.746886+00	2027-01-17 01:50:33.900641+00	1	f	payments	no_effect	square		
2027-01-10 01:50:33.747401+00	2027-01-10 01:50:33.747401+00	2027-01-10 01:50:33.747401+00	2027-01-17 01:50:33.900641+00	1	f	payments	no_effect	standard		
2027-01-10 01:50:33.748013+00	2027-01-10 01:50:33.748013+00	2027-01-10 01:50:33.759557+00	2027-01-17 01:50:33.900641+00	4	f	payments	no_effect	stripe		
2027-01-10 01:50:33.727545+00	2027-01-10 01:50:33.727545+00	2027-01-10 01:50:33.727545+00	2027-01-17 01:50:33.900641+00	1	f	payments	refused	adyen		
2027-01-10 01:50:33.728894+00	2027-01-10 01:50:33.728894+00	2027-01-10 01:50:33.750739+00	2027-01-17 01:50:33.900641+00	3	f	payments	refused	adyen-platform		
2027-01-10 01:50:33.732875+00	2027-01-10 01:50:33.732875+00	2027-01-10 01:50:33.751405+00	2027-01-17 01:50:33.900641+00	2	f	payments	refused	checkout		
2027-01-10 01:50:33.734109+00	2027-01-10 01:50:33.734109+00	2027-01-10 01:50:33.752454+00	2027-01-17 01:50:33.900641+00	2	f	payments	refused	github		
2027-01-10 01:50:33.736941+00	2027-01-10 01:50:33.736941+00	2027-01-10 01:50:33.736941+00	2027-01-17 01:50:33.900641+00	1	f	payments	refused	gocardless		
2027-01-10 01:50:33.738043+00	2027-01-10 01:50:33.738043+00	2027-01-10 01:50:33.738043+00	2027-01-17 01:50:33.900641+00	1	f	payments	refused	mollie		
2027-01-10 01:50:33.741765+00	2027-01-10 01:50:33.741765+00	2027-01-10 01:50:33.741765+00	2027-01-17 01:50:33.900641+00	1	f	payments	refused	paddle		
2027-01-10 01:50:33.743954+00	2027-01-10 01:50:33.743954+00	2027-01-10 01:50:33.755532+00	2027-01-17 01:50:33.900641+00	2	f	payments	refused	paypal		
2027-01-10 01:50:33.744414+00	2027-01-10 01:50:33.744414+00	2027-01-10 01:50:33.757544+00	2027-01-17 01:50:33.900641+00	2	f	payments	refused	razorpay		
2027-01-10 01:50:33.746302+00	2027-01-10 01:50:33.746302+00	2027-01-10 01:50:33.758322+00	2027-01-17 01:50:33.900641+00	2	f	payments	refused	shopify		
2027-01-10 01:50:33.746885+00	2027-01-10 01:50:33.746885+00	2027-01-10 01:50:33.746885+00	2027-01-17 01:50:33.900641+00	1	f	payments	refused	square		
2027-01-10 01:50:33.7474+00	2027-01-10 01:50:33.7474+00	2027-01-10 01:50:33.7474+00	2027-01-17 01:50:33.900641+00	1	f	payments	refused	standard		
2027-01-10 01:50:33.748011+00	2027-01-10 01:50:33.748011+00	2027-01-10 01:50:33.759556+00	2027-01-17 01:50:33.900641+00	4	f	payments	refused	stripe		
2027-01-10 01:50:33.964358+00	2027-01-10 01:50:33.964358+00	2027-01-10 01:50:33.964358+00	2027-01-17 01:50:34.404273+00	1	f	undecided	no_effect			
2027-01-10 01:50:33.951949+00	2027-01-10 01:50:33.951949+00	2027-01-10 01:50:33.951949+00	2027-01-17 01:50:34.403215+00	1	f	returning	no_effect			
2027-01-10 01:50:33.962441+00	2027-01-10 01:50:33.962441+00	2027-01-10 01:50:33.962441+00	2027-01-17 01:50:34.409902+00	1	f	half	no_effect			
2027-01-10 01:50:33.965539+00	2027-01-10 01:50:33.965539+00	2027-01-10 01:50:33.965539+00	2027-01-17 01:50:34.411357+00	1	f	accepted	no_effect			
2027-01-10 01:50:33.938348+00	2027-01-10 01:50:33.938348+00	2027-01-10 01:50:33.980543+00	2027-01-17 01:50:34.411573+00	23	f	payments	no_effect			
2027-01-10 01:50:34.447365+00	2027-01-10 01:50:34.447365+00	2027-01-10 01:50:34.447365+00	2027-01-17 01:50:34.635686+00	1	f	refunds	no_effect	adyen		
2027-01-10 01:50:34.447362+00	2027-01-10 01:50:34.447362+00	2027-01-10 01:50:34.447362+00	2027-01-17 01:50:34.635686+00	1	f	refunds	refused	adyen		
2027-01-10 01:50:33.967333+00	2027-01-10 01:50:33.967333+00	2027-01-10 01:50:34.646391+00	2027-01-17 01:50:35.114576+00	2	f	shipping	no_effect			
2027-01-10 01:50:35.647725+00	2027-01-10 01:50:35.647725+00	2027-01-10 01:50:35.647725+00	2027-01-17 01:50:35.666483+00	1	f	plans	no_effect			
2027-01-10 01:50:35.732549+00	2027-01-10 01:50:35.732549+00	2027-01-10 01:50:36.2643+00	2027-01-17 01:50:36.7697+00	2	f	trimmed	no_effect			
2027-01-10 01:50:35.367812+00	2027-01-10 01:50:35.367812+00	2027-01-10 01:50:35.403871+00	2027-01-17 01:50:45.404532+00	2	f	reminders	no_effect			
2027-01-10 01:50:58.375673+00	2027-01-10 01:50:58.375673+00	2027-01-10 01:50:58.375673+00	2027-01-17 01:50:58.400298+00	1	t	notes	no_effect		skipped, because the Mux has no route for the type: "posting"	
2027-01-10 01:50:37.827126+00	2027-01-10 01:50:37.827126+00	2027-01-10 01:50:38.897352+00	2027-01-17 01:50:39.916292+00	3	f	digests	no_effect			
2027-01-10 01:50:40.008385+00	2027-01-10 01:50:40.008385+00	2027-01-10 01:50:40.011957+00	2027-01-17 01:50:40.508963+00	2	f	recognised	no_effect			
2027-01-10 01:50:35.592618+00	2027-01-10 01:50:35.592618+00	2027-01-10 01:50:35.592618+00	2027-01-17 01:50:45.594853+00	1	f	customers	no_effect			
2027-01-10 01:50:35.592629+00	2027-01-10 01:50:35.592629+00	2027-01-10 01:50:35.592629+00	2027-01-17 01:50:45.594853+00	1	f	customers	unordered			
2027-01-10 01:50:40.613427+00	2027-01-10 01:50:40.613427+00	2027-01-10 01:50:40.617964+00	2027-01-17 01:50:50.613811+00	2	f	cards	no_effect			
2027-01-10 01:50:45.17887+00	2027-01-10 01:50:45.17887+00	2027-01-10 01:50:45.17887+00	2027-01-17 01:50:55.179878+00	1	f	meters	no_effect			
2027-01-10 01:50:29.295298+00	2027-01-10 01:50:29.295298+00	2027-01-10 01:50:29.383583+00	2027-01-17 01:50:39.35272+00	9	f	ledger	no_effect			
2027-01-10 01:50:29.295319+00	2027-01-10 01:50:29.295319+00	2027-01-10 01:50:29.383588+00	2027-01-17 01:50:39.35272+00	9	f	ledger	unordered			
2027-01-10 01:50:29.41+00	2027-01-10 01:50:29.41+00	2027-01-10 01:50:29.41+00	2027-01-17 01:50:39.410491+00	1	f	profiles	no_effect			
2027-01-10 01:50:39.997907+00	2027-01-10 01:50:39.997907+00	2027-01-10 01:50:40.003747+00	2027-01-17 01:50:40.509767+00	2	f	doubted	no_effect			
2027-01-10 01:50:58.31744+00	2027-01-10 01:50:58.31744+00	2027-01-10 01:50:58.31744+00	2027-01-17 01:50:58.354055+00	1	t	notes	refused	github	status 405: use POST	
2027-01-10 01:50:58.378033+00	2027-01-10 01:50:58.378033+00	2027-01-10 01:50:58.378033+00	2027-01-17 01:50:58.400298+00	1	f	notes	untyped		skipped	
\.


--
-- Data for Name: activity_figures; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_figures (minute, keep_until, handled, duplicates, dead, failed, unrecorded, waiting, in_broker, consumer_id) FROM stdin;
2027-01-10 01:50:00+00	2027-01-17 01:50:32.866756+00	1	0	3	5	0	2	\N	525798623
2027-01-10 01:50:00+00	2027-01-17 01:50:33.87878+00	0	0	0	0	0	0	\N	1083454628
2027-01-10 01:50:00+00	2027-01-17 01:50:33.895562+00	1	0	0	0	0	0	\N	-218874160
2027-01-10 01:50:00+00	2027-01-17 01:50:33.910751+00	1	0	0	0	0	0	\N	318096201
2027-01-10 01:50:00+00	2027-01-17 01:50:33.877229+00	1	0	0	0	0	0	\N	503588944
2027-01-10 01:50:00+00	2027-01-17 01:50:33.841944+00	1	0	0	0	0	0	\N	-1813131069
2027-01-10 01:50:00+00	2027-01-17 01:50:33.900641+00	23	0	0	0	0	23	\N	-31875926
2027-01-10 01:50:00+00	2027-01-17 01:50:33.894132+00	0	0	0	0	0	0	\N	-1195553432
2027-01-10 01:50:00+00	2027-01-17 01:50:35.504535+00	0	0	0	0	0	4	\N	831631907
2027-01-10 01:50:00+00	2027-01-17 01:50:35.637797+00	1	0	1	1	0	3	\N	-371988206
2027-01-10 01:50:00+00	2027-01-17 01:50:35.715612+00	2	0	0	0	0	0	\N	1518271546
2027-01-10 01:50:00+00	2027-01-17 01:50:39.296982+00	9	0	2	1	0	5	\N	-1261272509
2027-01-10 01:50:00+00	2027-01-17 01:50:39.410491+00	1	0	1	1	0	0	\N	660686353
2027-01-10 01:50:00+00	2027-01-17 01:50:36.811685+00	3	0	1	1	0	0	\N	-972482458
2027-01-10 01:50:00+00	2027-01-17 01:50:39.968895+00	2	0	0	0	0	0	\N	1749394230
2027-01-10 01:50:00+00	2027-01-17 01:50:39.997026+00	2	0	0	0	0	0	\N	1392499298
2027-01-10 01:50:00+00	2027-01-17 01:50:40.808838+00	0	0	2	4	0	2	\N	1087596845
2027-01-10 01:50:00+00	2027-01-17 01:50:42.302638+00	0	0	2	2	0	0	\N	1795333160
2027-01-10 01:50:00+00	2027-01-17 01:50:29.565282+00	5	0	16	16	0	0	\N	135954490
2027-01-10 01:50:00+00	2027-01-17 01:50:42.983058+00	0	0	2	4	0	2	\N	-1592937953
2027-01-10 01:50:00+00	2027-01-17 01:50:43.431487+00	0	0	2	2	0	0	\N	-1026329422
2027-01-10 01:50:00+00	2027-01-17 01:50:35.359878+00	2	0	1	1	0	2	\N	-1172642980
2027-01-10 01:50:00+00	2027-01-17 01:50:45.457566+00	0	0	2	2	0	0	\N	-22854359
2027-01-10 01:50:00+00	2027-01-17 01:50:45.594853+00	1	0	1	1	0	3	\N	-1848439642
2027-01-10 01:50:00+00	2027-01-17 01:50:50.613811+00	2	0	0	0	0	0	\N	456283816
2027-01-10 01:50:00+00	2027-01-17 01:50:50.637555+00	0	0	1	0	0	0	\N	-410123930
2027-01-10 01:50:00+00	2027-01-17 01:50:50.700484+00	0	0	4	4	0	0	\N	-2018628731
2027-01-10 01:50:00+00	2027-01-17 01:50:52.899845+00	0	0	1	1	0	4	\N	-1878360857
2027-01-10 01:50:00+00	2027-01-17 01:50:55.179878+00	1	0	0	0	0	0	\N	1186803815
2027-01-10 01:50:00+00	2027-01-17 01:50:58.354055+00	2	0	0	0	0	2	\N	1670466515
\.


--
-- Data for Name: activity_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_messages (at, keep_until, message_id, process_id, consumer_id, attempt, outcome, message_text, message_type, key, correlation_id, error, id) FROM stdin;
2027-01-10 01:50:29.549868+00	2027-01-17 01:50:29.565282+00	7b40a81f-d824-8e68-9ada-46afc4593b59	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	1
2027-01-10 01:50:29.554049+00	2027-01-17 01:50:29.565282+00	9a3be080-6fec-85c5-a366-06f1f64b4920	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	replay_1	replay	\\x7265706c61795f31	\N	the ledger refuses it	2
2027-01-10 01:50:29.555521+00	2027-01-17 01:50:29.565282+00	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	skip_0	skip	\\x736b69705f30	\N	the ledger refuses it	3
2027-01-10 01:50:29.556978+00	2027-01-17 01:50:29.565282+00	0d1e230e-81b2-854f-a3e4-ff72041a5873	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	skip_1	skip	\\x736b69705f31	\N	the ledger refuses it	4
2027-01-10 01:50:29.558029+00	2027-01-17 01:50:29.565282+00	af502e59-50b2-8ff4-bb7d-8e46bca8e264	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	discard_0	discard	\\x646973636172645f30	\N	the ledger refuses it	5
2027-01-10 01:50:29.559557+00	2027-01-17 01:50:29.565282+00	0ed70c60-d91a-8693-9c33-9e607aa9eb05	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	discard_1	discard	\\x646973636172645f31	\N	the ledger refuses it	6
2027-01-10 01:50:29.560649+00	2027-01-17 01:50:29.565282+00	97607307-885b-8702-ae44-e9aba633c24d	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	assign_0	assign	\\x61737369676e5f30	\N	the ledger refuses it	7
2027-01-10 01:50:29.561606+00	2027-01-17 01:50:29.565282+00	f9984168-1a57-86f4-9116-060fd77d9c85	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	assign_1	assign	\\x61737369676e5f31	\N	the ledger refuses it	8
2027-01-10 01:50:29.563361+00	2027-01-17 01:50:29.565282+00	8da033dc-2014-8576-be1e-d951115d331f	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	9
2027-01-10 01:50:29.594976+00	2027-01-17 01:50:30.681589+00	8da033dc-2014-8576-be1e-d951115d331f	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	10
2027-01-10 01:50:29.599982+00	2027-01-17 01:50:30.681589+00	8da033dc-2014-8576-be1e-d951115d331f	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	dead	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	11
2027-01-10 01:50:30.607228+00	2027-01-17 01:50:30.681589+00	7b40a81f-d824-8e68-9ada-46afc4593b59	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	failed	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	12
2027-01-10 01:50:30.612849+00	2027-01-17 01:50:30.681589+00	7b40a81f-d824-8e68-9ada-46afc4593b59	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	1	dead	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	13
2027-01-10 01:50:31.206266+00	2027-01-17 01:50:32.235143+00	8da033dc-2014-8576-be1e-d951115d331f	653b38d0-7339-43bb-a8fd-b8594a3717d7	135954490	0	processed	edit_handled	edit	\\x656469745f68616e646c6564	\N	\N	14
2027-01-10 01:50:31.212183+00	2027-01-17 01:50:32.235143+00	7b40a81f-d824-8e68-9ada-46afc4593b59	653b38d0-7339-43bb-a8fd-b8594a3717d7	135954490	0	processed	replay_0	replay	\\x7265706c61795f30	\N	\N	15
2027-01-10 01:50:32.216039+00	2027-01-17 01:50:32.235143+00	9a3be080-6fec-85c5-a366-06f1f64b4920	653b38d0-7339-43bb-a8fd-b8594a3717d7	135954490	0	processed	replay_1	replay	\\x7265706c61795f31	\N	\N	16
2027-01-10 01:50:32.217512+00	2027-01-17 01:50:32.235143+00	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	653b38d0-7339-43bb-a8fd-b8594a3717d7	135954490	0	skipped	skip_0	skip	\\x736b69705f30	\N	\N	17
2027-01-10 01:50:32.221301+00	2027-01-17 01:50:32.235143+00	0d1e230e-81b2-854f-a3e4-ff72041a5873	653b38d0-7339-43bb-a8fd-b8594a3717d7	135954490	0	skipped	skip_1	skip	\\x736b69705f31	\N	\N	18
2027-01-10 01:50:32.859869+00	2027-01-17 01:50:32.866756+00	daef799e-2abe-85d8-838f-9eefd18955ef	507c7152-5d33-4d50-bcec-9ff31e44a4d5	525798623	1	failed	order_dead	posting	\\x6332	\N	the ledger refuses it	19
2027-01-10 01:50:32.892737+00	2027-01-17 01:50:32.955174+00	5b6425ca-ddf6-85fb-9b91-baa292016cf0	507c7152-5d33-4d50-bcec-9ff31e44a4d5	525798623	1	failed	order_unknown	posting	\\x6333	\N	call "charge" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0 has an unknown outcome: the connection broke	20
2027-01-10 01:50:32.896035+00	2027-01-17 01:50:32.955174+00	5a5a9885-be55-8918-b160-6c8a89fb2b9b	507c7152-5d33-4d50-bcec-9ff31e44a4d5	525798623	1	failed	order_resolved	posting	\\x6334	\N	call "charge" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b has an unknown outcome: the connection broke	21
2027-01-10 01:50:32.915226+00	2027-01-17 01:50:32.955174+00	5b6425ca-ddf6-85fb-9b91-baa292016cf0	507c7152-5d33-4d50-bcec-9ff31e44a4d5	525798623	2	failed	order_unknown	posting	\\x6333	\N	call "charge" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke	22
2027-01-10 01:50:32.932641+00	2027-01-17 01:50:32.955174+00	5a5a9885-be55-8918-b160-6c8a89fb2b9b	507c7152-5d33-4d50-bcec-9ff31e44a4d5	525798623	2	failed	order_resolved	posting	\\x6334	\N	call "charge" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke	23
2027-01-10 01:50:35.366232+00	2027-01-17 01:50:35.387232+00	08dfba3a-22fa-8b86-9b79-b087136e7d2b	6cb3cb09-29d9-4995-98a0-bc4aa291c9a9	-1172642980	1	failed	timer_dead	remind	\N	\N	the ledger refuses it	24
2027-01-10 01:50:35.65025+00	2027-01-17 01:50:35.666483+00	19e54976-94b4-8140-b0e2-87f362f82a4d	cb8c3289-d9c2-4411-80e3-4750fdc3e30b	-371988206	1	failed	plan_1_dead#af37fd6f6b257e6c	renew	\\x706c616e	subscribed	the ledger refuses it	25
2027-01-10 01:50:29.308159+00	2027-01-17 01:50:39.296982+00	0bda07f6-c102-8b01-8f6d-bb4338d00b00	719254a7-ffda-4748-94a8-ea5aba1e0856	-1261272509	1	failed	held_0	posting	\\x68656c64	talk_1	the ledger refuses it	26
2027-01-10 01:50:29.315791+00	2027-01-17 01:50:39.296982+00	38186f32-dbda-85d8-82fc-f4b9900cde8d	719254a7-ffda-4748-94a8-ea5aba1e0856	-1261272509	1	failed	delayed	posting	\\x64656c61796564	\N	the ledger is busy	27
2027-01-10 01:50:39.893858+00	2027-01-17 01:50:39.916292+00	262c4c6a-0322-8676-9065-fdcff89ca6fd	b3d8c5bd-c8e8-4f30-8fc7-ba187e5549f5	-972482458	1	failed	digests@2027-01-10T01:50:38.893655Z	digests	\\x64696765737473	\N	the digest is refused	29
2027-01-10 01:50:40.826289+00	2027-01-17 01:50:40.874134+00	6fd4f4eb-818a-87da-a881-298fe75c36b7	992cd9f8-abcb-4e33-80ae-9aeca2bef59b	1087596845	1	failed	wire_retried	posting	\\x7732	\N	call "wire" of message 6fd4f4eb-818a-87da-a881-298fe75c36b7 has an unknown outcome: the connection broke	30
2027-01-10 01:50:40.826444+00	2027-01-17 01:50:40.874134+00	a8b772ff-2dc9-811a-909c-5e8f334adb75	992cd9f8-abcb-4e33-80ae-9aeca2bef59b	1087596845	1	failed	wire_unknown	posting	\\x7731	\N	call "wire" of message a8b772ff-2dc9-811a-909c-5e8f334adb75 has an unknown outcome: the connection broke	31
2027-01-10 01:50:40.847243+00	2027-01-17 01:50:40.874134+00	6fd4f4eb-818a-87da-a881-298fe75c36b7	992cd9f8-abcb-4e33-80ae-9aeca2bef59b	1087596845	2	failed	wire_retried	posting	\\x7732	\N	call "wire" of message 6fd4f4eb-818a-87da-a881-298fe75c36b7: call outcome is unknown: a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way; check with the provider, then run semel calls resolve; last error of the call: the connection broke	32
2027-01-10 01:50:40.857523+00	2027-01-17 01:50:40.874134+00	a8b772ff-2dc9-811a-909c-5e8f334adb75	992cd9f8-abcb-4e33-80ae-9aeca2bef59b	1087596845	2	failed	wire_unknown	posting	\\x7731	\N	call "wire" of message a8b772ff-2dc9-811a-909c-5e8f334adb75: call outcome is unknown: a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way; check with the provider, then run semel calls resolve; last error of the call: the connection broke	33
2027-01-10 01:50:32.301386+00	2027-01-17 01:50:42.302638+00	d263a1ae-4b22-895f-bc10-8637262f82ef	d3ca5076-a737-4348-a75f-9be77183b85a	1795333160	1	failed	parse_0	posting	\\x7061727365	\N	handler panicked: the report is empty	34
2027-01-10 01:50:32.303508+00	2027-01-17 01:50:42.302638+00	ff837af0-e777-8dd0-a822-a54bf61333e0	d3ca5076-a737-4348-a75f-9be77183b85a	1795333160	1	failed	print_0	posting	\\x7072696e74	\N	handler panicked: the report is empty	35
2027-01-10 01:50:32.363833+00	2027-01-17 01:50:42.364948+00	f9cd5410-5794-802e-8f86-7eb84213ba45	7ba9f694-9d30-4d91-b506-d117523f5a28	135954490	1	failed	running_0	running	\\x72756e6e696e675f30	\N	the ledger refuses it	36
2027-01-10 01:50:32.36495+00	2027-01-17 01:50:42.364948+00	9699c75e-36be-8038-903c-76570dec8cf4	7ba9f694-9d30-4d91-b506-d117523f5a28	135954490	1	failed	running_1	running	\\x72756e6e696e675f31	\N	the ledger refuses it	37
2027-01-10 01:50:32.365833+00	2027-01-17 01:50:42.364948+00	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	7ba9f694-9d30-4d91-b506-d117523f5a28	135954490	1	failed	stopped_0	stopped	\\x73746f707065645f30	\N	the ledger refuses it	38
2027-01-10 01:50:32.366875+00	2027-01-17 01:50:42.364948+00	8fd21ce6-5150-8f44-897b-94708c7b0f59	7ba9f694-9d30-4d91-b506-d117523f5a28	135954490	1	failed	stopped_1	stopped	\\x73746f707065645f31	\N	the ledger refuses it	39
2027-01-10 01:50:32.3677+00	2027-01-17 01:50:42.364948+00	c4279981-b79b-8b63-a60a-d3c1cbad88fc	7ba9f694-9d30-4d91-b506-d117523f5a28	135954490	1	failed	edit_queued	edit	\\x656469745f717565756564	\N	the ledger refuses it	40
2027-01-10 01:50:42.994452+00	2027-01-17 01:50:43.048293+00	8d07cd02-3bd8-8184-9617-b485946999bd	71bdbc10-0590-49b2-bc2b-4fa6594d9131	-1592937953	1	failed	payout_entered	posting	\\x7031	\N	call "payout" of message 8d07cd02-3bd8-8184-9617-b485946999bd has an unknown outcome: the connection broke	41
2027-01-10 01:50:29.410514+00	2027-01-17 01:50:39.410491+00	95295df0-1f4f-8e68-a2b8-30da5af04d88	6f62d7b1-cbac-4ccd-8b53-e2b5b200f643	660686353	1	failed	\N	posting	\N	\N	\N	28
2027-01-10 01:50:42.995205+00	2027-01-17 01:50:43.048293+00	3fb65345-f536-83de-bf29-e74bffa5b21a	71bdbc10-0590-49b2-bc2b-4fa6594d9131	-1592937953	1	failed	payout_discarded	posting	\\x7032	\N	call "payout" of message 3fb65345-f536-83de-bf29-e74bffa5b21a has an unknown outcome: the connection broke	42
2027-01-10 01:50:43.008126+00	2027-01-17 01:50:43.048293+00	3fb65345-f536-83de-bf29-e74bffa5b21a	71bdbc10-0590-49b2-bc2b-4fa6594d9131	-1592937953	2	failed	payout_discarded	posting	\\x7032	\N	call "payout" of message 3fb65345-f536-83de-bf29-e74bffa5b21a: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke	43
2027-01-10 01:50:43.043291+00	2027-01-17 01:50:43.048293+00	8d07cd02-3bd8-8184-9617-b485946999bd	71bdbc10-0590-49b2-bc2b-4fa6594d9131	-1592937953	2	failed	payout_entered	posting	\\x7031	\N	call "payout" of message 8d07cd02-3bd8-8184-9617-b485946999bd: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke	44
2027-01-10 01:50:33.431134+00	2027-01-17 01:50:43.431487+00	4d1a110f-4985-80cc-9160-5753d0bb3064	3ca9b341-f101-478f-8532-1f91ce9c7f21	-1026329422	1	failed	invoice_dead	posting	\\x6931	\N	the ledger refuses it	45
2027-01-10 01:50:33.433697+00	2027-01-17 01:50:43.431487+00	2176a1a1-8a34-8d4c-9a92-77bb9f0043e8	3ca9b341-f101-478f-8532-1f91ce9c7f21	-1026329422	1	failed	invoice_invalid	posting	\\x6932	\N	payload is invalid: n is negative	46
2027-01-10 01:50:35.455559+00	2027-01-17 01:50:45.457566+00	141ea576-6bf4-8d87-b214-da69b730ac97	6c8c3a1f-a4d8-4e0c-b682-d90fe6b8e306	-22854359	1	failed	payout_plain	posting	\\x7061796f75745f706c61696e	\N	the provider refuses it	47
2027-01-10 01:50:35.462743+00	2027-01-17 01:50:45.457566+00	14592d7f-fd65-8dc4-bd63-d98f57085b8f	6c8c3a1f-a4d8-4e0c-b682-d90fe6b8e306	-22854359	1	failed	payout_encoded	posting	\\x7061796f75745f656e636f646564	\N	the provider refuses it	48
2027-01-10 01:50:35.594556+00	2027-01-17 01:50:45.594853+00	a7689f89-8d3d-8c51-b737-2fae8a104a65	52697dd8-9976-4056-bcd4-a5b4d8bb02a0	-1848439642	1	failed	derived_1	posting	\\x637573746f6d6572	\N	the ledger refuses it	49
2027-01-10 01:50:40.699761+00	2027-01-17 01:50:50.700484+00	280d2f7f-e22b-841e-9c2e-e463bfa5673f	bbe0c4ba-6f98-49e2-8930-5d93720a551b	-2018628731	1	failed	noted_0	noted	\\x737072696e67	\N	the ledger refuses it	50
2027-01-10 01:50:40.701845+00	2027-01-17 01:50:50.700484+00	c1d8c44e-c75f-8491-a98c-91f3d6977c00	bbe0c4ba-6f98-49e2-8930-5d93720a551b	-2018628731	1	failed	noted_1	noted	\\x737072696e67	\N	the ledger refuses it	51
2027-01-10 01:50:40.703398+00	2027-01-17 01:50:50.700484+00	41e786a4-29ed-8875-901e-1922a0d50855	bbe0c4ba-6f98-49e2-8930-5d93720a551b	-2018628731	1	failed	noted_kept	noted	\\x73756d6d6572	\N	the ledger refuses it	52
2027-01-10 01:50:40.705659+00	2027-01-17 01:50:50.700484+00	520e44b0-7971-801c-82e9-d8be85d28af8	bbe0c4ba-6f98-49e2-8930-5d93720a551b	-2018628731	1	failed	noted_single	noted	\\x617574756d6e	\N	the ledger refuses it	53
2027-01-10 01:50:42.899525+00	2027-01-17 01:50:52.899845+00	b3ac928f-2a39-8802-a37c-3c10a9673610	e2465622-2802-4898-9e4f-6b207e4fbf6e	-1878360857	1	failed	feed_0	feed	\\x66656564	\N	the ledger refuses it	54
\.


--
-- Data for Name: activity_outbox; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_outbox (minute, keep_until, waiting, aggregatetype) FROM stdin;
2027-01-10 01:50:00+00	2027-01-17 01:50:29.452071+00	10	account
\.


--
-- Data for Name: activity_pauses; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_pauses (began_at, ended_at, keep_until, number, process_id, cause, dependency, error) FROM stdin;
2027-01-10 01:50:30.724416+00	2027-01-10 01:50:31.199707+00	2027-01-17 01:50:32.235143+00	1	653b38d0-7339-43bb-a8fd-b8594a3717d7	gate	bank	the bank is unavailable
2027-01-10 01:50:34.645974+00	2027-01-10 01:50:35.087436+00	2027-01-17 01:50:35.1065+00	1	332099d5-be8c-4db8-ab64-2a538389adea	lost_commits		the database has lost commits since 2027-01-10T01:50:34Z
2027-01-10 01:50:34.645928+00	2027-01-10 01:50:35.088334+00	2027-01-17 01:50:35.10727+00	1	8ebaecb7-40f3-407f-b257-66995026c4c9	lost_commits		the database has lost commits since 2027-01-10T01:50:34Z
2027-01-10 01:50:34.648104+00	2027-01-10 01:50:35.084901+00	2027-01-17 01:50:35.112092+00	1	d980b42c-9d63-4d4f-82f6-90d5e8a22f1b	lost_commits		the database has lost commits since 2027-01-10T01:50:34Z
2027-01-10 01:50:34.547449+00	2027-01-10 01:50:35.107958+00	2027-01-17 01:50:35.112492+00	1	f45f20ca-1d55-4aa5-9a61-acb6c6047c6e	operator		paused by an operator
2027-01-10 01:50:35.519671+00	2027-01-10 01:50:35.547779+00	2027-01-17 01:50:35.547857+00	1	e1316152-9e5a-4521-aaea-67cd3e191e71	dependency	down	the account is unavailable
2027-01-10 01:50:40.566472+00	2027-01-10 01:50:40.585192+00	2027-01-17 01:50:40.587405+00	1	a4ff6121-991c-4565-ab34-2e3959a34dc7	lost_commits		topic "doubted" has a new id, and may have been recreated
\.


--
-- Data for Name: activity_processes; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_processes (started_at, seen_at, stopped_at, keep_until, writes, id, consumer_id, on_demand, name, version, in_broker) FROM stdin;
2027-01-10 01:50:29.426595+00	2027-01-10 01:50:29.484952+00	2027-01-10 01:50:29.484952+00	2027-01-17 02:00:00+00	2	01a2fd4a-3832-7b06-a76c-3c26fa6c419a	\N	f	relay		{"system": "kafka", "target": "accounts", "addresses": ["kafka.example:9092"]}
2027-01-10 01:50:29.549425+00	2027-01-10 01:50:30.681589+00	2027-01-10 01:50:30.681589+00	2027-01-17 02:00:00+00	2	1d6b8a26-2727-45b6-bea8-f6d907b442cc	135954490	f	host/1		\N
2027-01-10 01:50:30.721844+00	2027-01-10 01:50:32.235143+00	2027-01-10 01:50:32.235143+00	2027-01-17 02:00:00+00	2	653b38d0-7339-43bb-a8fd-b8594a3717d7	135954490	f	host/1		\N
2027-01-10 01:50:32.855023+00	2027-01-10 01:50:32.955174+00	2027-01-10 01:50:32.955174+00	2027-01-17 02:00:00+00	2	507c7152-5d33-4d50-bcec-9ff31e44a4d5	525798623	f	host/1		\N
2027-01-10 01:50:33.826764+00	2027-01-10 01:50:34.403215+00	2027-01-10 01:50:34.403215+00	2027-01-17 02:00:00+00	2	c64239be-8a05-4af7-818d-3743615b59ca	-218874160	f	host/1		\N
2027-01-10 01:50:33.827645+00	2027-01-10 01:50:34.404273+00	2027-01-10 01:50:34.404273+00	2027-01-17 02:00:00+00	2	e450a566-cb46-4765-839b-529d76f4f618	318096201	f	host/1		\N
2027-01-10 01:50:32.301285+00	2027-01-10 01:50:42.302638+00	\N	2027-01-17 02:00:00+00	1	d3ca5076-a737-4348-a75f-9be77183b85a	1795333160	t	host/1		\N
2027-01-10 01:50:33.827345+00	2027-01-10 01:50:34.409581+00	2027-01-10 01:50:34.409581+00	2027-01-17 02:00:00+00	2	5f755173-6300-4c3a-a5a1-71efb3a5d07f	-1195553432	f	host/1		\N
2027-01-10 01:50:33.826518+00	2027-01-10 01:50:34.409902+00	2027-01-10 01:50:34.409902+00	2027-01-17 02:00:00+00	2	9456121c-d310-4f37-a237-153f54010648	503588944	f	host/1		\N
2027-01-10 01:50:33.826707+00	2027-01-10 01:50:34.410391+00	2027-01-10 01:50:34.410391+00	2027-01-17 02:00:00+00	2	63496281-b2d0-40a6-bf21-32fff324275e	1083454628	f	host/1		\N
2027-01-10 01:50:33.825558+00	2027-01-10 01:50:34.411357+00	2027-01-10 01:50:34.411357+00	2027-01-17 02:00:00+00	2	c1003563-7fa3-43ba-b3f0-1ff8e111b599	-1813131069	f	host/1		\N
2027-01-10 01:50:33.724319+00	2027-01-10 01:50:34.411573+00	2027-01-10 01:50:34.411573+00	2027-01-17 02:00:00+00	2	12b9f112-a4a7-401f-9e03-38682e035227	-31875926	f	host/1		\N
2027-01-10 01:50:34.546148+00	2027-01-10 01:50:35.1065+00	2027-01-10 01:50:35.1065+00	2027-01-17 02:00:00+00	2	332099d5-be8c-4db8-ab64-2a538389adea	-218874160	f	host/1		\N
2027-01-10 01:50:34.546+00	2027-01-10 01:50:35.10727+00	2027-01-10 01:50:35.10727+00	2027-01-17 02:00:00+00	2	8ebaecb7-40f3-407f-b257-66995026c4c9	318096201	f	host/1		\N
2027-01-10 01:50:34.542855+00	2027-01-10 01:50:35.109598+00	2027-01-10 01:50:35.109598+00	2027-01-17 02:00:00+00	2	8fc3233a-d54c-4c8f-b3d9-bad876c438be	-31875926	f	host/1		\N
2027-01-10 01:50:34.543296+00	2027-01-10 01:50:35.109852+00	2027-01-10 01:50:35.109852+00	2027-01-17 02:00:00+00	2	a7bb308b-4dab-4f9f-9d19-df6a725e61c7	1083454628	f	host/1		\N
2027-01-10 01:50:34.543173+00	2027-01-10 01:50:35.110776+00	2027-01-10 01:50:35.110776+00	2027-01-17 02:00:00+00	2	3d27cf51-dd74-4f22-abc0-03360d7eece4	503588944	f	host/1		\N
2027-01-10 01:50:34.544193+00	2027-01-10 01:50:35.112092+00	2027-01-10 01:50:35.112092+00	2027-01-17 02:00:00+00	2	d980b42c-9d63-4d4f-82f6-90d5e8a22f1b	-1813131069	f	host/1		\N
2027-01-10 01:50:34.447294+00	2027-01-10 01:50:35.112492+00	2027-01-10 01:50:35.112492+00	2027-01-17 02:00:00+00	2	f45f20ca-1d55-4aa5-9a61-acb6c6047c6e	-1195553432	f	host/1		\N
2027-01-10 01:50:32.363703+00	2027-01-10 01:50:42.364948+00	\N	2027-01-17 02:00:00+00	1	7ba9f694-9d30-4d91-b506-d117523f5a28	135954490	t	host/1		\N
2027-01-10 01:50:35.495608+00	2027-01-10 01:50:35.547857+00	2027-01-10 01:50:35.547857+00	2027-01-17 02:00:00+00	2	e1316152-9e5a-4521-aaea-67cd3e191e71	831631907	f	host/1		\N
2027-01-10 01:50:35.628176+00	2027-01-10 01:50:35.666483+00	2027-01-10 01:50:35.666483+00	2027-01-17 02:00:00+00	2	cb8c3289-d9c2-4411-80e3-4750fdc3e30b	-371988206	f	host/1		\N
2027-01-10 01:50:35.711406+00	2027-01-10 01:50:36.229533+00	2027-01-10 01:50:36.229533+00	2027-01-17 02:00:00+00	2	69e55459-f745-43a8-a02d-fa54876e530e	1518271546	f	host/1		\N
2027-01-10 01:50:36.240641+00	2027-01-10 01:50:36.7697+00	2027-01-10 01:50:36.7697+00	2027-01-17 02:00:00+00	2	c0c4a644-a485-4063-aed6-98cb14099612	1518271546	f	host/1		\N
2027-01-10 01:50:36.805379+00	2027-01-10 01:50:38.847026+00	2027-01-10 01:50:38.847026+00	2027-01-17 02:00:00+00	2	8bb66e13-7d2a-45ac-aa79-4a23656cf178	-972482458	f	host/1		\N
2027-01-10 01:50:29.295108+00	2027-01-10 01:50:39.296982+00	\N	2027-01-17 02:00:00+00	1	719254a7-ffda-4748-94a8-ea5aba1e0856	-1261272509	t	host/1		\N
2027-01-10 01:50:38.875671+00	2027-01-10 01:50:39.916292+00	2027-01-10 01:50:39.916292+00	2027-01-17 02:00:00+00	2	b3d8c5bd-c8e8-4f30-8fc7-ba187e5549f5	-972482458	f	host/1		\N
2027-01-10 01:50:35.349371+00	2027-01-10 01:50:45.404532+00	2027-01-10 01:50:35.387232+00	2027-01-17 02:00:00+00	3	6cb3cb09-29d9-4995-98a0-bc4aa291c9a9	-1172642980	f	host/1		\N
2027-01-10 01:50:29.351181+00	2027-01-10 01:50:39.35272+00	\N	2027-01-17 02:00:00+00	1	07f11f8f-7d22-41d7-911f-a067d303bc07	-1261272509	t	host/1		\N
2027-01-10 01:50:29.409869+00	2027-01-10 01:50:39.410491+00	\N	2027-01-17 02:00:00+00	1	6f62d7b1-cbac-4ccd-8b53-e2b5b200f643	660686353	t	host/1		\N
2027-01-10 01:50:40.554318+00	2027-01-10 01:50:40.587405+00	2027-01-10 01:50:40.587405+00	2027-01-17 02:00:00+00	2	a4ff6121-991c-4565-ab34-2e3959a34dc7	1749394230	f	host/1		\N
2027-01-10 01:50:42.980658+00	2027-01-10 01:50:43.048293+00	2027-01-10 01:50:43.048293+00	2027-01-17 02:00:00+00	2	71bdbc10-0590-49b2-bc2b-4fa6594d9131	-1592937953	f	host/1		\N
2027-01-10 01:50:39.970646+00	2027-01-10 01:50:40.508963+00	2027-01-10 01:50:40.508963+00	2027-01-17 02:00:00+00	2	809364a0-a5d7-456b-85c7-d7bd1875fcb2	1392499298	f	host/1		\N
2027-01-10 01:50:39.960524+00	2027-01-10 01:50:40.509767+00	2027-01-10 01:50:40.509767+00	2027-01-17 02:00:00+00	2	5907a2cf-bed6-4fb3-a09b-7531f7c8c760	1749394230	f	host/1		\N
2027-01-10 01:50:40.806453+00	2027-01-10 01:50:40.874134+00	2027-01-10 01:50:40.874134+00	2027-01-17 02:00:00+00	2	992cd9f8-abcb-4e33-80ae-9aeca2bef59b	1087596845	f	host/1		\N
2027-01-10 01:50:33.430825+00	2027-01-10 01:50:43.431487+00	\N	2027-01-17 02:00:00+00	1	3ca9b341-f101-478f-8532-1f91ce9c7f21	-1026329422	t	host/1		\N
2027-01-10 01:50:35.453391+00	2027-01-10 01:50:45.457566+00	\N	2027-01-17 02:00:00+00	1	6c8c3a1f-a4d8-4e0c-b682-d90fe6b8e306	-22854359	t	host/1		\N
2027-01-10 01:50:35.592433+00	2027-01-10 01:50:45.594853+00	\N	2027-01-17 02:00:00+00	1	52697dd8-9976-4056-bcd4-a5b4d8bb02a0	-1848439642	t	host/1		\N
2027-01-10 01:50:40.613225+00	2027-01-10 01:50:50.613811+00	\N	2027-01-17 02:00:00+00	1	42535e75-1bcc-4172-b5ad-50154bcee039	456283816	t	host/1		\N
2027-01-10 01:50:40.63658+00	2027-01-10 01:50:50.637555+00	\N	2027-01-17 02:00:00+00	1	ee742963-0d12-4601-971c-7fac8f1b00d7	-410123930	t	host/1		\N
2027-01-10 01:50:40.699569+00	2027-01-10 01:50:50.700484+00	\N	2027-01-17 02:00:00+00	1	bbe0c4ba-6f98-49e2-8930-5d93720a551b	-2018628731	t	host/1		\N
2027-01-10 01:50:42.898333+00	2027-01-10 01:50:52.899845+00	\N	2027-01-17 02:00:00+00	1	e2465622-2802-4898-9e4f-6b207e4fbf6e	-1878360857	t	host/1		\N
2027-01-10 01:50:45.178708+00	2027-01-10 01:50:55.179878+00	\N	2027-01-17 02:00:00+00	1	bb0b87bd-753c-43c5-8517-66a9255273ac	1186803815	t	host/1		\N
2027-01-10 01:50:58.31668+00	2027-01-10 01:50:58.400298+00	2027-01-10 01:50:58.400298+00	2027-01-17 02:00:00+00	2	6bb95132-4a40-4445-aa5f-3c2a5d8a1c67	1670466515	f	host/1		\N
\.


--
-- Data for Name: archive_batches; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.archive_batches (begun_at, archived_at, retain_until, verified_at, done_at, first_seq, last_seq, id, events, object, sha256, event_ids) FROM stdin;
2027-01-10 01:50:29.505809+00	2027-01-10 01:50:29.510921+00	2037-01-07 01:50:29.510921+00	2027-01-10 01:50:29.522619+00	2027-01-10 01:50:29.531834+00	7	7	01a2fd4a-3881-7a8a-970b-626edeb4b223	1	2027/01/10/events-7-7-01a2fd4a-3881-7a8a-970b-626edeb4b223.jsonl.gz	\\x31671595e7ac31cf75c15c4b6187ea1c7221edeb46d9ca7f4e19babc25799206	\N
\.


--
-- Data for Name: attempt_journal; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.attempt_journal (started_at, message_id, consumer_id, attempts) FROM stdin;
2027-01-10 01:50:33.537247+00	d1a46a2c-6a32-869a-9c17-926300b268ce	1795333160	2
\.


--
-- Data for Name: calls; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.calls (created_at, updated_at, lease_until, deadline, sent_first_at, epoch, message_id, lease_owner, consumer_id, generation, attempts, state, step, message_text, idempotency_key, result, result_codec, error, resolved_by, error_body_at, error_body, error_body_codec, key_hash, entered_epoch, done_by_operator) FROM stdin;
2027-01-10 01:50:32.85002+00	2027-01-10 01:50:32.852718+00	\N	2027-01-10 01:50:42.851019+00	2027-01-10 01:50:32.850019+00	1	9f80d3cd-4cf7-8338-9647-8535c0e82d2a	\N	525798623	1	1	2	charge	order_handled	341f3527-609c-893c-b16b-1dd0e3392c29	\\x63685f6f726465725f68616e646c6564	\N	\N	\N	\N	\N	\N	2886900282446611124	\N	\N
2027-01-10 01:50:32.856437+00	2027-01-10 01:50:32.857815+00	\N	2027-01-10 01:50:42.857437+00	2027-01-10 01:50:32.856437+00	1	daef799e-2abe-85d8-838f-9eefd18955ef	\N	525798623	1	1	2	charge	order_dead	ef68402c-1c28-83ca-8b50-d3829bf71910	\\x63685f6f726465725f64656164	\N	\N	\N	\N	\N	\N	-8453917786240414240	\N	\N
2027-01-10 01:50:40.818849+00	2027-01-10 01:50:42.867796+00	\N	2027-01-10 01:50:42.819848+00	2027-01-10 01:50:40.818849+00	3	6fd4f4eb-818a-87da-a881-298fe75c36b7	\N	1087596845	1	1	5	wire	wire_retried	001c6211-b405-8b19-96d9-1bd5cac4f1fb	\N	\N	a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way; last error of the call: the connection broke	ann	\N	\N	\N	3481160721149560098	\N	f
2027-01-10 01:50:32.890328+00	2027-01-10 01:50:32.914448+00	\N	2027-01-10 01:50:33.391327+00	2027-01-10 01:50:32.890327+00	2	5b6425ca-ddf6-85fb-9b91-baa292016cf0	\N	525798623	1	1	4	charge	order_unknown	26046fbd-2c70-84e7-8e72-8263a31a6de6	\N	\N	a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; last error of the call: the connection broke	\N	\N	\N	\N	4477134314560653927	\N	\N
2027-01-10 01:50:32.893827+00	2027-01-10 01:50:33.406339+00	\N	2027-01-10 01:50:33.394826+00	2027-01-10 01:50:32.893826+00	3	5a5a9885-be55-8918-b160-6c8a89fb2b9b	\N	525798623	1	1	2	charge	order_resolved	b160a7d0-7b54-87a3-b0ff-c838b55ebd5d	\\x63685f6f726465725f7265736f6c766564	\N	\N	ann	\N	\N	\N	-6627906882598762897	3	t
2027-01-10 01:50:33.428377+00	2027-01-10 01:50:33.429973+00	\N	2027-01-10 01:50:48.428376+00	2027-01-10 01:50:33.428376+00	1	4d1a110f-4985-80cc-9160-5753d0bb3064	\N	-1026329422	1	1	2	send	invoice_dead	7a841789-4b16-8705-b2f1-92c03f258b19	\\x37613834313738392d346231362d383730352d623266312d393263303366323538623139	\N	\N	\N	\N	\N	\N	2984298461633086072	\N	\N
2027-01-10 01:50:35.450444+00	2027-01-10 01:50:35.452499+00	\N	2027-01-10 01:50:50.450443+00	2027-01-10 01:50:35.450443+00	1	141ea576-6bf4-8d87-b214-da69b730ac97	\N	-22854359	1	1	3	pay	payout_plain	206ad5fc-87ad-8345-b303-2db86153b870	\N	\N	the provider refuses it	\N	2027-01-10 01:50:35.452499+00	\\x7b226572726f72223a226163636f756e745f636c6f736564227d	\N	6565873504798541077	\N	\N
2027-01-10 01:50:35.460145+00	2027-01-10 01:50:35.462074+00	\N	2027-01-10 01:50:50.460144+00	2027-01-10 01:50:35.460144+00	1	14592d7f-fd65-8dc4-bd63-d98f57085b8f	\N	-22854359	1	1	3	pay	payout_encoded	d9330f49-5090-88fd-b2bf-187958bde424	\N	\N	the provider refuses it	\N	2027-01-10 01:50:35.462074+00	\\x7d226465736f6c635f746e756f636361223a22726f727265227b	key_1	-883832556064242138	\N	\N
2027-01-10 01:50:35.520722+00	2027-01-10 01:50:35.522847+00	\N	2027-01-10 01:50:50.520721+00	2027-01-10 01:50:35.520721+00	1	3b0ebae6-1eb7-868f-a842-e9490afb45eb	\N	831631907	1	1	1	transfer	limited_0	5ca691fa-b15a-867e-889c-920e23bf0eb6	\N	\N	POST bank.example: status 429 Too Many Requests	\N	\N	\N	\N	2381508301238275616	\N	\N
2027-01-10 01:50:40.60904+00	2027-01-10 01:50:40.609946+00	\N	2027-01-10 01:50:55.609039+00	2027-01-10 01:50:40.609039+00	1	a05abcb1-3eff-8ab2-a86b-50c1476ab9f0	\N	456283816	1	1	2	issue	card_0	63b73f43-f42f-8b22-9a0e-d1cdf84ec513	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	5157208502587657932	\N	\N
2027-01-10 01:50:40.613946+00	2027-01-10 01:50:40.615358+00	\N	2027-01-10 01:50:55.613945+00	2027-01-10 01:50:40.613945+00	1	358c757a-0279-8dfd-86ef-aa74d3018e71	\N	456283816	1	1	2	issue	card_1	1b4d8159-501c-87c2-a6b1-ed301630267b	\\x7b226964223a226368617267655f6375735f3838227d	\N	\N	\N	\N	\N	\N	947129971052743581	\N	\N
2027-01-10 01:50:40.820054+00	2027-01-10 01:50:40.856119+00	\N	2027-01-10 01:50:42.821054+00	\N	2	a8b772ff-2dc9-811a-909c-5e8f334adb75	\N	1087596845	1	1	4	wire	wire_unknown	1820061d-f3f5-8d8c-8c86-fdfc7a6775a6	\N	\N	a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way; last error of the call: the connection broke	\N	\N	\N	\N	-4840534263245666604	\N	\N
2027-01-10 01:50:42.98948+00	2027-01-10 01:50:45.04367+00	\N	2027-01-10 01:50:44.990479+00	2027-01-10 01:50:42.989479+00	3	8d07cd02-3bd8-8184-9617-b485946999bd	\N	-1592937953	1	1	2	payout	payout_entered	b813379c-8c32-88ba-acdc-bb8afb54197d	\\x706f5f77726f6e67	\N	\N	ann	\N	\N	\N	7106509570092272956	3	t
2027-01-10 01:50:42.988844+00	2027-01-10 01:50:45.149434+00	\N	2027-01-10 01:50:44.989844+00	2027-01-10 01:50:42.988844+00	3	3fb65345-f536-83de-bf29-e74bffa5b21a	\N	-1592937953	1	1	4	payout	payout_discarded	f64eb9b6-4ef4-84da-b8fd-e7fe49c6e911	\\x706f5f77726f6e67	\N	the provider did the work, but its message ended without its effect. 	ann	\N	\N	\N	-3557343391764870658	3	t
2027-01-10 01:50:45.174047+00	2027-01-10 01:50:45.176858+00	\N	2027-01-10 01:51:00.174046+00	2027-01-10 01:50:45.174047+00	1	203fe4d4-ca23-8b9b-bea7-79ed69e4ecf6	\N	1186803815	1	1	2	reading	metered_0	38f6301e-06f2-8703-8d21-5180bd5e0b3b	\N	\N	\N	\N	\N	\N	\N	8667052284753643772	\N	\N
2027-01-10 01:50:29.396138+00	2027-01-10 01:50:29.3983+00	\N	2027-01-10 01:50:44.396137+00	2027-01-10 01:50:29.396137+00	1	9298b4c2-3f3e-8a4c-b1c3-278665db02ca	\N	660686353	1	1	2	register	\N	d529b8ad-a6f3-83fa-be9c-cb029bf732b0	\N	\N	erased	\N	\N	\N	\N	0	\N	\N
\.


--
-- Data for Name: consumers; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.consumers (id, name, created_at, purged_before, purging_at, settings, settings_at, provider_retention, paused_at, resumed_at, paused_by, pause_reason, ran_until, counted_at, counted_backlog, retired_at, bucket_first, bucket_last, bucket_count, purge_cutoff) FROM stdin;
-1261272509	ledger	2027-01-10 01:50:29.285081+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "strict", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14911, "retry_max_age": 86400, "retry_attempts": 58, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:29.288728+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
660686353	profiles	2027-01-10 01:50:29.406497+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:29.407927+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1813131069	accepted	2027-01-10 01:50:33.801792+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "strict", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.802673+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
135954490	imports	2027-01-10 01:50:29.545737+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:32.362519+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
525798623	charges	2027-01-10 01:50:32.845589+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:32.847245+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1026329422	invoices	2027-01-10 01:50:33.424709+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.42584+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-218874160	returning	2027-01-10 01:50:33.809041+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "strict", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.809606+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1795333160	reports	2027-01-10 01:50:32.297351+00	\N	\N	{"pool_id": "fdd34f2e5cf4fe4c", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_max_age": 86400, "retry_attempts": 1, "handler_timeout": 30}	2027-01-10 01:50:33.52753+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
318096201	undecided	2027-01-10 01:50:33.816155+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "strict", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.816787+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1195553432	refunds	2027-01-10 01:50:33.771359+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "no_source": true, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.772886+00	768:00:00	2027-01-10 01:50:34.422505+00	\N	ann	the bank is migrating	\N	\N	\N	\N	0	0	0	\N
-1172642980	reminders	2027-01-10 01:50:35.328392+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:35.349128+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1083454628	renewals	2027-01-10 01:50:33.779189+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "no_source": true, "pool_size": 4, "retention": 7948800, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.780491+00	2208:00:00	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-31875926	payments	2027-01-10 01:50:33.721599+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "no_source": true, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.724847+00	2208:00:00	\N	2027-01-10 01:50:34.419442+00	\N	\N	\N	\N	\N	\N	0	0	0	\N
503588944	half	2027-01-10 01:50:33.823447+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "strict", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.824011+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	2	3	4	\N
855548666	shipping	2027-01-10 01:50:33.789764+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "strict", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:33.791986+00	\N	\N	\N	\N	\N	2027-01-10 01:50:35.114576+00	\N	\N	2027-01-10 01:50:35.312682+00	0	0	0	\N
-22854359	payouts	2027-01-10 01:50:35.445233+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:35.447348+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
831631907	transfers	2027-01-10 01:50:35.4866+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:35.489114+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1848439642	customers	2027-01-10 01:50:35.578651+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "strict", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:35.586444+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-371988206	plans	2027-01-10 01:50:35.607143+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "via_inbox", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:35.626004+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-972482458	digests	2027-01-10 01:50:36.798439+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "no_source": true, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:36.801475+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1878360857	feeds	2027-01-10 01:50:42.89359+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "strict", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:42.895432+00	\N	\N	2027-01-10 01:50:42.965588+00	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1592937953	disbursements	2027-01-10 01:50:42.975172+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:42.97675+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1518271546	trimmed	2027-01-10 01:50:35.707948+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:35.709339+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1392499298	recognised	2027-01-10 01:50:39.963716+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:39.967378+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
456283816	cards	2027-01-10 01:50:40.602836+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:40.606117+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-410123930	seats	2027-01-10 01:50:40.63053+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:40.631848+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-2018628731	coupons	2027-01-10 01:50:40.69549+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:40.697845+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1087596845	wires	2027-01-10 01:50:40.800981+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:40.803168+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1749394230	doubted	2027-01-10 01:50:39.955985+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:39.958211+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1186803815	meters	2027-01-10 01:50:45.170597+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:45.172094+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1670466515	notes	2027-01-10 01:50:58.339712+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:58.342133+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
926922369	visits	2027-01-10 01:50:58.430305+00	\N	\N	{"pool_id": "ca6f283e0b864cc1", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": 1209600, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2027-01-10 01:50:58.433139+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	2026-12-27 01:50:58.438717+00
\.


--
-- Data for Name: dead_letter_backlog; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_backlog (id, below) FROM stdin;
t	\N
\.


--
-- Data for Name: dead_letter_changes; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_changes (seq, letter_id) FROM stdin;
129	1
130	1
131	1
132	1
133	1
134	1
135	1
136	1
137	1
138	1
139	1
140	1
141	1
142	1
143	1
144	1
145	1
146	1
147	1
148	1
149	1
150	1
151	1
152	1
153	1
154	1
155	1
156	1
157	1
158	1
159	1
160	1
161	1
162	1
163	1
164	1
165	1
166	1
167	1
168	1
169	1
170	16
171	17
172	18
173	19
174	20
175	16
176	18
177	20
178	20
179	10
180	21
181	22
182	23
183	24
184	25
185	26
186	27
187	28
188	29
189	30
190	31
191	32
192	33
193	34
194	35
195	36
196	36
197	37
198	38
199	39
200	39
201	40
202	41
203	40
204	4
\.


--
-- Data for Name: dead_letter_edits; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_edits (dead_letter_id, id, edited_at, redacted, edited_by, key_id, payload) FROM stdin;
13	1	2027-01-10 01:50:29.583934+00	t	ann	\N	\N
13	2	2027-01-10 01:50:30.702068+00	t	ben	\N	\N
20	3	2027-01-10 01:50:32.82059+00	f	ann	key_1	\\x7d657572743a22646162227b
\.


--
-- Data for Name: dead_letter_entries; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_entries (id, kind_id, died_at, group_id) FROM stdin;
1	-2105698874563621894	2027-01-10 01:50:29.302137+00	110803547657956
2	9059643629659522838	2027-01-10 01:50:29.308148+00	231627562086549
3	745413514706898785	2027-01-10 01:50:29.327255+00	\N
4	7680145761289208701	2027-01-10 01:50:29.410466+00	\N
11	316448511280098181	2027-01-10 01:50:29.560644+00	162852140492416
12	316448511280098181	2027-01-10 01:50:29.5616+00	162852140492416
13	-4998413392572377229	2027-01-10 01:50:29.596588+00	\N
5	7873884040141259840	2027-01-10 01:50:30.6104+00	\N
6	7873884040141259840	2027-01-10 01:50:29.55404+00	\N
9	3514354355073099946	2027-01-10 01:50:29.558024+00	\N
10	3514354355073099946	2027-01-10 01:50:29.55955+00	\N
7	-2534608581892666707	2027-01-10 01:50:29.555515+00	\N
8	-2534608581892666707	2027-01-10 01:50:29.556963+00	\N
14	-3983546530223159970	2027-01-10 01:50:32.301343+00	30916725414689
15	-3983546530223159970	2027-01-10 01:50:32.303497+00	108122098384618
\.


--
-- Data for Name: dead_letter_groups; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_groups (group_id, kind_id, count) FROM stdin;
162852140492416	316448511280098181	2
231627562086549	9059643629659522838	1
108122098384618	-3983546530223159970	1
30916725414689	-3983546530223159970	1
110803547657956	-2105698874563621894	1
\.


--
-- Data for Name: dead_letter_job_items; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_job_items (job_id, letter_id, waiting_as, refused, result) FROM stdin;
1	6	\N	f	\N
1	5	\N	f	died_again
2	5	\N	f	handled
2	6	9a3be080-6fec-85c5-a366-06f1f64b4920	f	handled
3	7	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	f	skipped
3	8	0d1e230e-81b2-854f-a3e4-ff72041a5873	f	skipped
4	9	\N	f	\N
4	10	\N	f	\N
5	11	\N	f	\N
5	12	\N	f	\N
6	17	\N	f	\N
6	16	f9cd5410-5794-802e-8f86-7eb84213ba45	f	\N
7	19	\N	f	\N
7	18	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	f	\N
8	33	\N	f	\N
8	34	\N	f	\N
-9	64	\N	f	\N
-9	63	\N	f	\N
-9	65	\N	f	\N
9	39	\N	f	\N
\.


--
-- Data for Name: dead_letter_jobs; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_jobs (id, action, state, cause, filter, filter_hash, selection_hash, decided_by, stopped_by, owner, rate, max_failures, accepted_failures, try, try_wait, trying, total, started, refused, handled, superseded, skipped, died_again, last_id, next_at, created_at, driven_at, ended_at) FROM stdin;
6	replay	running		{"Type": "running", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xdf43362a6d52bf2bc940a8137d2d3b9d9b8ca4dd83ce59a73122b663470e8459	\\xbd5dbf552b1256bffef9776b4cf36191e2d6ee2be3a2b12d3d32dc49a9d168d1	ann			50	10	0	1	00:01:00	t	2	1	0	0	0	0	0	16	2027-01-10 01:50:32.390722+00	2027-01-10 01:50:32.370722+00	2027-01-10 01:50:32.584641+00	\N
3	replay	done		{"Type": "skip", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xb35de50992cd9ee0e70df3bb3ac79a4403c26cdd027c33613a47e83486cca1c4	\\xa098d47e873e035145a8ae0380e24a668c131f8c99b14a0edd5e9ced3f531a2d	ben			50	10	0	0	00:01:00	f	2	2	0	0	0	0	0	8	2027-01-10 01:50:31.452435+00	2027-01-10 01:50:31.412435+00	2027-01-10 01:50:31.440717+00	2027-01-10 01:50:31.440717+00
5	assign	done		{"Type": "assign", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x2aa18d02d8143a47d75a08bf9b44c7cadb7cc5b96d54328a31e25102d5d785e8	\\x0c814b9c591a845f7b56231d1d8a52bdf5c8d4b1d8cd3e5079020145e16e402d	ann		cleo	-1	10	0	0	00:01:00	f	2	2	0	0	0	0	0	12	2027-01-10 01:50:32.285331+00	2027-01-10 01:50:32.275725+00	2027-01-10 01:50:32.286404+00	2027-01-10 01:50:32.286404+00
7	replay	stopped	operator	{"Type": "stopped", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x624357954f8433d79bea54fa3585df9438ba9c1e6f855a81193088f7824882d7	\\xe7c6863dbf352769d569c8361b120d165b5dac0d7f720fc7c751584665fafcbc	ann	ben		50	10	0	1	00:01:00	t	2	1	0	0	0	0	0	18	2027-01-10 01:50:32.611077+00	2027-01-10 01:50:32.591077+00	2027-01-10 01:50:32.808207+00	2027-01-10 01:50:32.811679+00
2	replay	done		{"Type": "replay", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x5ca86f9f6c76577ae95bc5a2e58316f8cd8cbec31e5e0de25a04282bfa32e5b8	\\x8c8be107d948c9191d2a9e1e20725d70def5f989d66160e42f850ce47fd165fe	ben			12.5	3	0	1	00:01:00	f	2	2	0	1	0	0	0	6	2027-01-10 01:50:31.365932+00	2027-01-10 01:50:30.713906+00	2027-01-10 01:50:31.39483+00	2027-01-10 01:50:31.39483+00
1	replay	stopped	try_failed	{"Type": "replay", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x5ca86f9f6c76577ae95bc5a2e58316f8cd8cbec31e5e0de25a04282bfa32e5b8	\\x3054c85c06d8a96bd77045d953378f968d826949155b244b6d8c27d822f1b4b9	ann			50	10	0	1	00:01:00	t	2	1	0	0	0	0	1	5	2027-01-10 01:50:29.636537+00	2027-01-10 01:50:29.616537+00	2027-01-10 01:50:30.678958+00	2027-01-10 01:50:30.678958+00
4	discard	done		{"Type": "discard", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xc3e21e4c37a311021440063ab268a5e08b7a550d398715e309c5034c3692c843	\\x12ff704fbbf26b1747eee0af02b1e5c03fe5d3c68234fe341f46f09ac236019a	ann			-1	10	0	0	00:01:00	f	2	2	0	0	0	0	0	10	2027-01-10 01:50:32.264486+00	2027-01-10 01:50:32.252048+00	2027-01-10 01:50:32.26825+00	2027-01-10 01:50:32.268251+00
8	discard	stopped	operator	{"Key": "spring", "Type": "noted", "After": 0, "Group": "", "Limit": 0, "Owner": "", "Since": "2000-01-02T03:04:05Z", "State": "open", "Until": "2200-01-02T03:04:05Z", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "coupons", "OldestFirst": false}	\\x425666510efb5c379c09cff9002db55b369d00097f4b9021ac302f561c05bb95	\\xeb22587b02bb789cdc127df47917c0fe22017ccd9c9a5d7c2dd4f7430788f676	ann	ben		-1	10	0	0	00:01:00	f	2	0	0	0	0	0	0	0	2027-01-10 01:50:40.781312+00	2027-01-10 01:50:40.771864+00	\N	2027-01-10 01:50:40.784276+00
9	discard	stopped	no_consumer	{"Type": "feed", "After": 0, "Group": "7e576ba99c57", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Behind": 3, "Reason": "", "Unowned": false, "Consumer": "feeds", "Selected": 1, "ConsumerID": -1878360857, "OldestFirst": false}	\\x25748f2b69d1ab5df60235f713bce075217de6e1aad19d632b46bb699c5db97b	\\x0ff2b1b23aadaf54b96a2217729a1783f56492a2120d38ead4a43956965f1a4c	ann			-1	10	0	0	00:02:00	f	1	1	0	0	0	0	0	39	2027-01-10 01:50:42.954711+00	2027-01-10 01:50:42.931076+00	2027-01-10 01:50:42.962962+00	2027-01-10 01:50:42.962962+00
\.


--
-- Data for Name: dead_letter_kinds; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_kinds (id, count, consumer_id, reason, message_type, state, owner) FROM stdin;
-2105698874563621894	1	-1261272509	mismatch	posting	open	ben
7680145761289208701	1	660686353	permanent	posting	discarded	
-3983546530223159970	2	1795333160	exhausted	posting	open	
-4998413392572377229	1	135954490	permanent	edit	resolved	
9059643629659522838	1	-1261272509	permanent	posting	open	ann
745413514706898785	1	-1261272509	removed	posting	discarded	
-2534608581892666707	2	135954490	permanent	skip	resolved	
7873884040141259840	2	135954490	permanent	replay	resolved	
316448511280098181	2	135954490	permanent	assign	open	cleo
3514354355073099946	2	135954490	permanent	discard	discarded	
\.


--
-- Data for Name: dead_letter_minutes; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_minutes (group_id, minute, count) FROM stdin;
162852140492416	2027-01-10 01:50:00+00	2
110803547657956	2027-01-10 01:50:00+00	1
231627562086549	2027-01-10 01:50:00+00	1
108122098384618	2027-01-10 01:50:00+00	1
30916725414689	2027-01-10 01:50:00+00	1
\.


--
-- Data for Name: dead_letters; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letters (id, consumer_id, message_id, fingerprint, reason, state, owner, count, attempts, first_failed_at, last_failed_at, errors, message_text, raw_id, message_type, key, message_version, correlation_id, causation_id, source, content_type, occurred_at, payload, header_names, header_values, header_tags, origin_transport, origin_topic, origin_partition, origin_offset, origin_position, origin_exchange, origin_routing_key, origin_time, origin_redelivered, altered, created_at, resolved_at, redacted_at, decided_by) FROM stdin;
2	-1261272509	0bda07f6-c102-8b01-8f6d-bb4338d00b00	5642174322349765646	permanent	open	ann	1	1	2027-01-10 01:50:29.308148+00	2027-01-10 01:50:29.308148+00	{"the ledger refuses it"}	held_0	\N	posting	\\x68656c64	7	talk_1	cause_1	shop	application/json	2026-01-02 03:04:05.000006+00	\\x7b22626164223a747275657d	{tenant,tenant,flag}	{"\\\\x6e6f727468","\\\\x00ff",NULL}	\N	kafka	postings	3	42	postings/3/42	\N	\N	2026-01-02 03:04:05.000006+00	f	\N	2027-01-10 01:50:29.309031+00	\N	\N	\N
3	-1261272509	0663aa27-3033-8908-accf-dfcf5c18cfe2	-5074368284703888845	removed	discarded	\N	1	0	2027-01-10 01:50:29.327255+00	2027-01-10 01:50:29.327255+00	{"an operator removed it from the inbox"}	removed	\N	posting	\\x72656d6f766564	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.327255+00	2027-01-10 01:50:29.327251+00	\N	ann
13	135954490	8da033dc-2014-8576-be1e-d951115d331f	-1378578074468738813	permanent	resolved	\N	1	2	2027-01-10 01:50:29.563181+00	2027-01-10 01:50:29.596588+00	{"the ledger refuses it"}	edit_handled	\N	edit	\\x656469745f68616e646c6564	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.563787+00	2027-01-10 01:50:31.204531+00	2027-01-10 01:50:32.242723+00	ben
5	135954490	7b40a81f-d824-8e68-9ada-46afc4593b59	831156235376689922	permanent	resolved	\N	1	2	2027-01-10 01:50:29.549854+00	2027-01-10 01:50:30.6104+00	{"the ledger refuses it"}	replay_0	\N	replay	\\x7265706c61795f30	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.55094+00	2027-01-10 01:50:31.208796+00	2027-01-10 01:50:32.242788+00	ben
6	135954490	9a3be080-6fec-85c5-a366-06f1f64b4920	831156235376689922	permanent	resolved	\N	1	1	2027-01-10 01:50:29.55404+00	2027-01-10 01:50:29.55404+00	{"the ledger refuses it"}	replay_1	\N	replay	\\x7265706c61795f31	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.554431+00	2027-01-10 01:50:32.213289+00	2027-01-10 01:50:32.242795+00	ben
9	135954490	af502e59-50b2-8ff4-bb7d-8e46bca8e264	3314680094381028098	permanent	discarded	\N	1	1	2027-01-10 01:50:29.558024+00	2027-01-10 01:50:29.558024+00	{"the ledger refuses it"}	discard_0	\N	discard	\\x646973636172645f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.558349+00	2027-01-10 01:50:32.263835+00	\N	ann
11	135954490	97607307-885b-8702-ae44-e9aba633c24d	6227897117177291413	permanent	open	cleo	1	1	2027-01-10 01:50:29.560644+00	2027-01-10 01:50:29.560644+00	{"the ledger refuses it"}	assign_0	\N	assign	\\x61737369676e5f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.560849+00	\N	\N	\N
12	135954490	f9984168-1a57-86f4-9116-060fd77d9c85	6227897117177291413	permanent	open	cleo	1	1	2027-01-10 01:50:29.5616+00	2027-01-10 01:50:29.5616+00	{"the ledger refuses it"}	assign_1	\N	assign	\\x61737369676e5f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.561789+00	\N	\N	\N
1	-1261272509	eb912de4-5a95-87ba-99e3-5eb776c9f23b	-2199505902618877846	mismatch	open	ann	1	0	2027-01-10 01:50:29.302137+00	2027-01-10 01:50:29.302137+00	{"message id was seen before with another payload (fingerprint -2199505902618877846)"}	published	\N	posting	\\x7075626c6973686564	\N	\N	\N	\N	\N	\N	\\x7b226e223a22616e6f74686572227d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.302877+00	\N	\N	\N
10	135954490	0ed70c60-d91a-8693-9c33-9e607aa9eb05	3314680094381028098	permanent	replaying	\N	1	1	2027-01-10 01:50:29.55955+00	2027-01-10 01:50:29.55955+00	{"the ledger refuses it"}	discard_1	\N	discard	\\x646973636172645f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.55996+00	\N	\N	ben
4	660686353	95295df0-1f4f-8e68-a2b8-30da5af04d88	8054959332748621659	permanent	discarded	\N	1	1	2027-01-10 01:50:29.410466+00	2027-01-10 01:50:29.410466+00	{}	\N	\N	posting	\N	3	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.410859+00	2027-01-10 01:50:29.416266+00	2027-01-10 01:50:45.213679+00	ann
7	135954490	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	3574617239563931479	permanent	resolved	\N	1	1	2027-01-10 01:50:29.555515+00	2027-01-10 01:50:29.555515+00	{"the ledger refuses it"}	skip_0	\N	skip	\\x736b69705f30	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.556006+00	2027-01-10 01:50:32.214114+00	2027-01-10 01:50:32.242799+00	ben
8	135954490	0d1e230e-81b2-854f-a3e4-ff72041a5873	3574617239563931479	permanent	resolved	\N	1	1	2027-01-10 01:50:29.556963+00	2027-01-10 01:50:29.556963+00	{"the ledger refuses it"}	skip_1	\N	skip	\\x736b69705f31	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:29.557268+00	2027-01-10 01:50:32.220358+00	2027-01-10 01:50:32.243018+00	ben
14	1795333160	d263a1ae-4b22-895f-bc10-8637262f82ef	-5074368284703888845	exhausted	open	\N	1	1	2027-01-10 01:50:32.301343+00	2027-01-10 01:50:32.301343+00	{"handler panicked: the report is empty","goroutine 102 [running]:\nruntime/debug.Stack()\n\truntime/debug/stack.go:26 +0x5e\ngithub.com/semel-go/semel/inbox.(*invocation).runUserCode.func1()\n\tgithub.com/semel-go/semel/inbox/usercode.go:181 +0x47\npanic({0x11f1580?, 0x1573a20?})\n\truntime/panic.go:860 +0x13a\nmain.parseReport(...)\n\t./schema18_failures.go:36\nmain.newReports.func1({0x0?, 0x0?}, {0x0?, 0x0?}, 0x0?)\n\t./schema18_failures.go:24 +0x79\ngithub.com/semel-go/semel/inbox.New.(*scheduler).interceptClock.func2({0x158bb88, 0xafdbaeac648}, {0x159c210, 0xafdbaeac5e0}, 0xafdbaeac3c0)\n\tgithub.com/semel-go/semel/inbox/schedule.go:121 +0x108\ngithub.com/semel-go/semel/inbox.Config.forAttempts.WithoutSpringQuotes.func2({0x158bb88, 0xafdbaeac648}, {0x159c210, 0xafdbaeac5e0}, 0xafdbaeac3c0)\n\tgithub.com/semel-go/semel/inbox/internal/identity/spring.go:19 +0xfe\ngithub.com/semel-go/semel/inbox.Config.forAttempts.FailAfterContext.func3({0x158bb88, 0xafdbaeac648}, {0x159c210?, 0xafdbaeac5e0?}, 0x158b2c0?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/attempt.go:260 +0x33\ngithub.com/semel-go/semel/inbox/internal/attempt.New.allowingSteps.func1({0x158bb88, 0xafdbaeac648}, {0x159c210?, 0xafdbaeac5e0?}, 0xafdbb023e38?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/prepared.go:36 +0x67\ngithub.com/semel-go/semel/inbox/internal/attempt.New.sealing.func2({0x158ada0?, 0xafdbaf25a40?}, {0x159c210, 0xafdbaeac5e0}, 0xafdbaeac3c0)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/txstate.go:85 +0xd1\ngithub.com/semel-go/semel/inbox.(*invocation).runUserCode(0xd835e12964?, {0x158ada0?, 0xafdbaf25a40?}, 0x11f5300?, {0x159c210?, 0xafdbaeac5e0?}, 0xafdbaf25c70?)\n\tgithub.com/semel-go/semel/inbox/usercode.go:189 +0x105\ngithub.com/semel-go/semel/inbox.(*invocation).run(0xafdbaf25b90)\n\tgithub.com/semel-go/semel/inbox/usercode.go:154 +0x8c\ngithub.com/semel-go/semel/inbox.(*goroutinePool).serve(0xafdbb391dc0, 0xafdbb17aad0)\n\tgithub.com/semel-go/semel/inbox/goroutines.go:43 +0x4f\ncreated by github.com/semel-go/semel/inbox.(*goroutinePool).do in goroutine 1\n\tgithub.com/semel-go/semel/inbox/goroutines.go:36 +0x7c\n"}	parse_0	\N	posting	\\x7061727365	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.301929+00	\N	\N	\N
15	1795333160	ff837af0-e777-8dd0-a822-a54bf61333e0	-5074368284703888845	exhausted	open	\N	1	1	2027-01-10 01:50:32.303497+00	2027-01-10 01:50:32.303497+00	{"handler panicked: the report is empty","goroutine 102 [running]:\nruntime/debug.Stack()\n\truntime/debug/stack.go:26 +0x5e\ngithub.com/semel-go/semel/inbox.(*invocation).runUserCode.func1()\n\tgithub.com/semel-go/semel/inbox/usercode.go:181 +0x47\npanic({0x11f1580?, 0x1573a20?})\n\truntime/panic.go:860 +0x13a\nmain.printReport(...)\n\t./schema18_failures.go:37\nmain.newReports.func1({0x0?, 0x0?}, {0x0?, 0x0?}, 0x0?)\n\t./schema18_failures.go:26 +0x65\ngithub.com/semel-go/semel/inbox.New.(*scheduler).interceptClock.func2({0x158bb88, 0xafdbaeacd48}, {0x159c210, 0xafdbaeacce0}, 0xafdbaeacac0)\n\tgithub.com/semel-go/semel/inbox/schedule.go:121 +0x108\ngithub.com/semel-go/semel/inbox.Config.forAttempts.WithoutSpringQuotes.func2({0x158bb88, 0xafdbaeacd48}, {0x159c210, 0xafdbaeacce0}, 0xafdbaeacac0)\n\tgithub.com/semel-go/semel/inbox/internal/identity/spring.go:19 +0xfe\ngithub.com/semel-go/semel/inbox.Config.forAttempts.FailAfterContext.func3({0x158bb88, 0xafdbaeacd48}, {0x159c210?, 0xafdbaeacce0?}, 0xafdbb368780?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/attempt.go:260 +0x33\ngithub.com/semel-go/semel/inbox/internal/attempt.New.allowingSteps.func1({0x158bb88, 0xafdbaeacd48}, {0x159c210?, 0xafdbaeacce0?}, 0x467730?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/prepared.go:36 +0x67\ngithub.com/semel-go/semel/inbox/internal/attempt.New.sealing.func2({0x158ada0?, 0xafdbb1024d0?}, {0x159c210, 0xafdbaeacce0}, 0xafdbaeacac0)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/txstate.go:85 +0xd1\ngithub.com/semel-go/semel/inbox.(*invocation).runUserCode(0xafdbb00b2a8?, {0x158ada0?, 0xafdbb1024d0?}, 0xafdbb368780?, {0x159c210?, 0xafdbaeacce0?}, 0xafdbaf25c00?)\n\tgithub.com/semel-go/semel/inbox/usercode.go:189 +0x105\ngithub.com/semel-go/semel/inbox.(*invocation).run(0xafdbaf25b90)\n\tgithub.com/semel-go/semel/inbox/usercode.go:154 +0x8c\ngithub.com/semel-go/semel/inbox.(*goroutinePool).serve(0xafdbb391dc0, 0xafdbb17aad0)\n\tgithub.com/semel-go/semel/inbox/goroutines.go:43 +0x4f\ncreated by github.com/semel-go/semel/inbox.(*goroutinePool).do in goroutine 1\n\tgithub.com/semel-go/semel/inbox/goroutines.go:36 +0x7c\n"}	print_0	\N	posting	\\x7072696e74	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.305206+00	\N	\N	\N
17	135954490	9699c75e-36be-8038-903c-76570dec8cf4	-5818115298454004885	permanent	open	\N	1	1	2027-01-10 01:50:32.364943+00	2027-01-10 01:50:32.364943+00	{"the ledger refuses it"}	running_1	\N	running	\\x72756e6e696e675f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.365165+00	\N	\N	\N
19	135954490	8fd21ce6-5150-8f44-897b-94708c7b0f59	9218338219958577974	permanent	open	\N	1	1	2027-01-10 01:50:32.36687+00	2027-01-10 01:50:32.36687+00	{"the ledger refuses it"}	stopped_1	\N	stopped	\\x73746f707065645f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.367069+00	\N	\N	\N
16	135954490	f9cd5410-5794-802e-8f86-7eb84213ba45	-5818115298454004885	permanent	replaying	\N	1	1	2027-01-10 01:50:32.36382+00	2027-01-10 01:50:32.36382+00	{"the ledger refuses it"}	running_0	\N	running	\\x72756e6e696e675f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.364191+00	\N	\N	ann
18	135954490	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	9218338219958577974	permanent	replaying	\N	1	1	2027-01-10 01:50:32.365827+00	2027-01-10 01:50:32.365827+00	{"the ledger refuses it"}	stopped_0	\N	stopped	\\x73746f707065645f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.36609+00	\N	\N	ann
24	-1026329422	4d1a110f-4985-80cc-9160-5753d0bb3064	5642174322349765646	permanent	open	\N	1	1	2027-01-10 01:50:33.431118+00	2027-01-10 01:50:33.431118+00	{"the ledger refuses it"}	invoice_dead	\N	posting	\\x6931	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:33.43195+00	\N	\N	\N
20	135954490	c4279981-b79b-8b63-a60a-d3c1cbad88fc	-1378578074468738813	permanent	replaying	\N	1	1	2027-01-10 01:50:32.367695+00	2027-01-10 01:50:32.367695+00	{"the ledger refuses it"}	edit_queued	\N	edit	\\x656469745f717565756564	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646574696465227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.367891+00	\N	\N	ann
21	525798623	daef799e-2abe-85d8-838f-9eefd18955ef	5642174322349765646	permanent	open	\N	1	1	2027-01-10 01:50:32.859856+00	2027-01-10 01:50:32.859856+00	{"the ledger refuses it"}	order_dead	\N	posting	\\x6332	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.860077+00	\N	\N	\N
22	525798623	5b6425ca-ddf6-85fb-9b91-baa292016cf0	-5074368284703888845	call_unknown	open	\N	1	2	2027-01-10 01:50:32.892721+00	2027-01-10 01:50:32.915208+00	{"call \\"charge\\" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"charge\\" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set"}	order_unknown	\N	posting	\\x6333	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.919488+00	\N	\N	\N
23	525798623	5a5a9885-be55-8918-b160-6c8a89fb2b9b	-5074368284703888845	call_unknown	open	\N	1	2	2027-01-10 01:50:32.896022+00	2027-01-10 01:50:32.932628+00	{"call \\"charge\\" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"charge\\" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set"}	order_resolved	\N	posting	\\x6334	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:32.935473+00	\N	\N	\N
25	-1026329422	2176a1a1-8a34-8d4c-9a92-77bb9f0043e8	1649019105145397460	permanent	open	\N	1	1	2027-01-10 01:50:33.433667+00	2027-01-10 01:50:33.433667+00	{"payload is invalid: n is negative","payload is invalid","n is negative"}	invoice_invalid	\N	posting	\\x6932	\N	\N	\N	\N	\N	\N	\\x7b226e223a2d317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:33.434191+00	\N	\N	\N
26	-1172642980	08dfba3a-22fa-8b86-9b79-b087136e7d2b	-7293890683613915428	permanent	open	\N	1	1	2027-01-10 01:50:35.366217+00	2027-01-10 01:50:35.366217+00	{"the ledger refuses it"}	timer_dead	\N	remind	\N	\N	\N	\N	\N	\N	2027-01-10 01:50:35.334268+00	\\x7d657572743a22646162227b	{semel-key-id}	{"\\\\x6b65795f31"}	*	timer	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:35.367546+00	\N	\N	\N
27	-22854359	141ea576-6bf4-8d87-b214-da69b730ac97	-5074368284703888845	permanent	open	\N	1	1	2027-01-10 01:50:35.455545+00	2027-01-10 01:50:35.455545+00	{"the provider refuses it"}	payout_plain	\N	posting	\\x7061796f75745f706c61696e	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:35.45628+00	\N	\N	\N
28	-22854359	14592d7f-fd65-8dc4-bd63-d98f57085b8f	-5074368284703888845	permanent	open	\N	1	1	2027-01-10 01:50:35.462734+00	2027-01-10 01:50:35.462734+00	{"the provider refuses it"}	payout_encoded	\N	posting	\\x7061796f75745f656e636f646564	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:35.463291+00	\N	\N	\N
29	-1848439642	a7689f89-8d3d-8c51-b737-2fae8a104a65	7885975250515378268	permanent	open	\N	1	1	2027-01-10 01:50:35.594299+00	2027-01-10 01:50:35.594299+00	{"the ledger refuses it"}	derived_1	\N	posting	\\x637573746f6d6572	5	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{semel-received-key,semel-derived-key,tenant}	{"\\\\x636172745f62","\\\\x637573746f6d6572","\\\\x6e6f727468"}	++-	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:35.596363+00	\N	\N	\N
37	1087596845	6fd4f4eb-818a-87da-a881-298fe75c36b7	-5074368284703888845	call_unknown	open	\N	1	2	2027-01-10 01:50:40.826274+00	2027-01-10 01:50:40.847226+00	{"call \\"wire\\" of message 6fd4f4eb-818a-87da-a881-298fe75c36b7: call outcome is unknown: a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"wire\\" of message 6fd4f4eb-818a-87da-a881-298fe75c36b7: call outcome is unknown: a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way; check with the provider, then run semel calls resolve","call outcome is unknown","a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way"}	wire_retried	\N	posting	\\x7732	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:40.849143+00	\N	\N	\N
38	1087596845	a8b772ff-2dc9-811a-909c-5e8f334adb75	-5074368284703888845	call_unknown	open	\N	1	2	2027-01-10 01:50:40.82644+00	2027-01-10 01:50:40.85751+00	{"call \\"wire\\" of message a8b772ff-2dc9-811a-909c-5e8f334adb75: call outcome is unknown: a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"wire\\" of message a8b772ff-2dc9-811a-909c-5e8f334adb75: call outcome is unknown: a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way; check with the provider, then run semel calls resolve","call outcome is unknown","a repeat is unsafe, because no header had the idempotency key, and WasItDone is not set: send the key, or set KeyInBody if it is sent in another way"}	wire_unknown	\N	posting	\\x7731	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:40.859098+00	\N	\N	\N
39	-1878360857	b3ac928f-2a39-8802-a37c-3c10a9673610	3228309387822731600	permanent	discarded	\N	1	1	2027-01-10 01:50:42.89951+00	2027-01-10 01:50:42.89951+00	{"the ledger refuses it"}	feed_0	\N	feed	\\x66656564	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:42.900262+00	2027-01-10 01:50:42.953515+00	\N	ann
30	-371988206	19e54976-94b4-8140-b0e2-87f362f82a4d	-2279699873362279414	permanent	open	\N	1	1	2027-01-10 01:50:35.650238+00	2027-01-10 01:50:35.650238+00	{"the ledger refuses it"}	plan_1_dead#af37fd6f6b257e6c	\N	renew	\\x706c616e	\N	subscribed	subscribed	\N	\N	\N	\\x7d657572743a22646162227b	{traceparent,tracestate,semel-key-id}	{"\\\\x30302d30616637363531393136636434336464383434386562323131633830333139632d623761643662373136393230333333312d3031","\\\\x73686f703d31","\\\\x6b65795f31"}	++*	timer	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:35.650739+00	\N	\N	\N
31	-972482458	262c4c6a-0322-8676-9065-fdcff89ca6fd	4241712397401123103	permanent	open	\N	1	1	2027-01-10 01:50:39.893244+00	2027-01-10 01:50:39.893244+00	{"the digest is refused"}	digests@2027-01-10T01:50:38.893655Z	\N	digests	\\x64696765737473	\N	\N	\N	\N	\N	\N	\\x7b2246726f6d223a22323032372d30312d31305430313a35303a33372e38323135345a222c22546f223a22323032372d30312d31305430313a35303a33382e3839333635355a227d	\N	\N	\N	timer	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:39.898431+00	\N	\N	\N
32	-410123930	21ab58ed-7b36-86d9-8e6f-f051d623f107	-5074368284703888845	bad_id	open	\N	1	0	2027-01-10 01:50:40.635618+00	2027-01-10 01:50:40.635618+00	{"cannot determine the message id: unusable message id: it is empty: set the attribute message-id, Config.ID, or the source's UnwrapSNS, UnwrapEventBridge or FallBackToMessageID","cannot determine the message id","unusable message id: it is empty: set the attribute message-id, Config.ID, or the source's UnwrapSNS, UnwrapEventBridge or FallBackToMessageID","unusable message id: it is empty","unusable message id"}		\N	posting	\\x73656174	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant,sqs-message-id}	{"\\\\x6e6f727468","\\\\x31"}	-+	sqs	seats	\N	\N	\N	\N	\N	\N	t	\N	2027-01-10 01:50:40.635804+00	\N	\N	\N
33	-2018628731	280d2f7f-e22b-841e-9c2e-e463bfa5673f	6313616600335546991	permanent	open	\N	1	1	2027-01-10 01:50:40.699706+00	2027-01-10 01:50:40.699706+00	{"the ledger refuses it"}	noted_0	\N	noted	\\x737072696e67	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:40.700382+00	\N	\N	\N
34	-2018628731	c1d8c44e-c75f-8491-a98c-91f3d6977c00	6313616600335546991	permanent	open	\N	1	1	2027-01-10 01:50:40.70184+00	2027-01-10 01:50:40.70184+00	{"the ledger refuses it"}	noted_1	\N	noted	\\x737072696e67	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:40.702035+00	\N	\N	\N
35	-2018628731	41e786a4-29ed-8875-901e-1922a0d50855	6313616600335546991	permanent	open	\N	1	1	2027-01-10 01:50:40.703392+00	2027-01-10 01:50:40.703392+00	{"the ledger refuses it"}	noted_kept	\N	noted	\\x73756d6d6572	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:40.703744+00	\N	\N	\N
36	-2018628731	520e44b0-7971-801c-82e9-d8be85d28af8	6313616600335546991	permanent	discarded	\N	1	1	2027-01-10 01:50:40.705652+00	2027-01-10 01:50:40.705652+00	{"the ledger refuses it"}	noted_single	\N	noted	\\x617574756d6e	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:40.705994+00	2027-01-10 01:50:40.756624+00	\N	ann
41	-1592937953	8d07cd02-3bd8-8184-9617-b485946999bd	-5074368284703888845	call_unknown	open	\N	1	2	2027-01-10 01:50:42.994435+00	2027-01-10 01:50:43.043273+00	{"call \\"payout\\" of message 8d07cd02-3bd8-8184-9617-b485946999bd: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"payout\\" of message 8d07cd02-3bd8-8184-9617-b485946999bd: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set"}	payout_entered	\N	posting	\\x7031	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:43.044582+00	\N	\N	\N
40	-1592937953	3fb65345-f536-83de-bf29-e74bffa5b21a	-5074368284703888845	call_unknown	discarded	\N	1	2	2027-01-10 01:50:42.995196+00	2027-01-10 01:50:43.008111+00	{"call \\"payout\\" of message 3fb65345-f536-83de-bf29-e74bffa5b21a: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"payout\\" of message 3fb65345-f536-83de-bf29-e74bffa5b21a: call outcome is unknown: a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","a repeat is unsafe, because the provider has no idempotency keys, and WasItDone is not set"}	payout_discarded	\N	posting	\\x7032	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2027-01-10 01:50:43.009022+00	2027-01-10 01:50:45.151273+00	\N	ann
\.


--
-- Data for Name: decisions; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.decisions (id, decided_at, dead_letter_id, message_id, event_id, consumer_id, action, decided_by, db_role, detail) FROM stdin;
1	2027-01-10 01:50:29.327525+00	3	0663aa27-3033-8908-accf-dfcf5c18cfe2	\N	-1261272509	discard	ann	postgres	\N
2	2027-01-10 01:50:29.33358+00	2	0bda07f6-c102-8b01-8f6d-bb4338d00b00	\N	-1261272509	look	cleo	postgres	payload
3	2027-01-10 01:50:29.384181+00	\N	\N	\N	-1261272509	run_now	cleo	postgres	delayed
4	2027-01-10 01:50:29.416595+00	4	95295df0-1f4f-8e68-a2b8-30da5af04d88	\N	660686353	discard	ann	postgres	\N
5	2027-01-10 01:50:29.491456+00	\N	\N	01a2fd4a-37b1-7428-b551-f7a39009e27d	\N	discard_event	ann	postgres	\N
6	2027-01-10 01:50:29.492822+00	\N	\N	01a2fd4a-37b2-74be-ac12-6e3f1cbb814c	\N	retry_event	ann	postgres	\N
7	2027-01-10 01:50:29.583899+00	13	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	edit	ann	postgres	\N
8	2027-01-10 01:50:29.585347+00	13	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	replay	ann	postgres	\N
9	2027-01-10 01:50:29.634676+00	5	7b40a81f-d824-8e68-9ada-46afc4593b59	\N	135954490	replay	ann	postgres	\N
10	2027-01-10 01:50:30.701984+00	13	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	edit	ben	postgres	\N
11	2027-01-10 01:50:30.70327+00	13	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	replay	ben	postgres	\N
12	2027-01-10 01:50:30.737363+00	5	7b40a81f-d824-8e68-9ada-46afc4593b59	\N	135954490	replay	ben	postgres	\N
13	2027-01-10 01:50:31.382773+00	6	9a3be080-6fec-85c5-a366-06f1f64b4920	\N	135954490	replay	ben	postgres	\N
14	2027-01-10 01:50:31.429935+00	7	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	\N	135954490	replay	ben	postgres	\N
15	2027-01-10 01:50:31.429982+00	8	0d1e230e-81b2-854f-a3e4-ff72041a5873	\N	135954490	replay	ben	postgres	\N
16	2027-01-10 01:50:32.263977+00	9	af502e59-50b2-8ff4-bb7d-8e46bca8e264	\N	135954490	discard	ann	postgres	\N
17	2027-01-10 01:50:32.264012+00	10	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	discard	ann	postgres	\N
18	2027-01-10 01:50:32.284993+00	11	97607307-885b-8702-ae44-e9aba633c24d	\N	135954490	assign	ann	postgres	cleo
19	2027-01-10 01:50:32.285017+00	12	f9984168-1a57-86f4-9116-060fd77d9c85	\N	135954490	assign	ann	postgres	cleo
20	2027-01-10 01:50:32.376685+00	16	f9cd5410-5794-802e-8f86-7eb84213ba45	\N	135954490	replay	ann	postgres	\N
21	2027-01-10 01:50:32.60133+00	18	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	\N	135954490	replay	ann	postgres	\N
22	2027-01-10 01:50:32.812964+00	\N	\N	6a6f6200-0000-0000-0000-000000000007	135954490	stop_job	ben	postgres	\N
23	2027-01-10 01:50:32.820566+00	20	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	edit	ann	postgres	\N
24	2027-01-10 01:50:32.821456+00	20	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	replay	ann	postgres	\N
25	2027-01-10 01:50:32.830631+00	10	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	reopen	ben	postgres	\N
26	2027-01-10 01:50:33.408548+00	23	5a5a9885-be55-8918-b160-6c8a89fb2b9b	\N	525798623	resolve_call	ann	postgres	charge: done
27	2027-01-10 01:50:34.418108+00	\N	\N	\N	-31875926	pause	ann	postgres	a test
28	2027-01-10 01:50:34.419721+00	\N	\N	\N	-31875926	resume	ben	postgres	\N
29	2027-01-10 01:50:34.423139+00	\N	\N	\N	-1195553432	pause	ann	postgres	the bank is migrating
30	2027-01-10 01:50:35.150238+00	\N	\N	\N	-1813131069	accept_loss	ann	postgres	group accepted, topic accepted, partition 0, offsets 1-1
31	2027-01-10 01:50:35.182564+00	\N	\N	\N	-218874160	go_back	ben	postgres	group returning, topic returning, partition 0, offsets 1-1
32	2027-01-10 01:50:35.314043+00	\N	\N	\N	855548666	retire	cleo	postgres	\N
33	2027-01-10 01:50:35.327175+00	\N	\N	\N	503588944	split	ann	postgres	buckets 2-3/4, of 0-3/4
34	2027-01-10 01:50:40.678597+00	\N	\N	\N	\N	move_outbox	ann	postgres	begin the move from kafka accounts to kafka accounts.v2
35	2027-01-10 01:50:40.758542+00	36	520e44b0-7971-801c-82e9-d8be85d28af8	\N	-2018628731	discard	ann	postgres	\N
36	2027-01-10 01:50:40.760137+00	36	520e44b0-7971-801c-82e9-d8be85d28af8	\N	-2018628731	note	ann	postgres	the customer has withdrawn it
37	2027-01-10 01:50:40.776+00	\N	\N	6a6f6200-0000-0000-0000-000000000008	-2018628731	note	ann	postgres	the campaign has ended
38	2027-01-10 01:50:40.778698+00	\N	\N	6a6f6200-0000-0000-0000-000000000008	-2018628731	stop_job	ben	postgres	\N
39	2027-01-10 01:50:40.782382+00	\N	\N	6a6f6200-0000-0000-0000-000000000008	-2018628731	continue_job	cleo	postgres	\N
40	2027-01-10 01:50:40.78483+00	\N	\N	6a6f6200-0000-0000-0000-000000000008	-2018628731	stop_job	ben	postgres	\N
41	2027-01-10 01:50:42.873005+00	37	6fd4f4eb-818a-87da-a881-298fe75c36b7	\N	1087596845	resolve_call	ann	postgres	wire: retry
42	2027-01-10 01:50:42.944638+00	\N	\N	\N	-1878360857	pause	ben	postgres	the supplier is asked
43	2027-01-10 01:50:42.95366+00	39	b3ac928f-2a39-8802-a37c-3c10a9673610	\N	-1878360857	discard	ann	postgres	\N
44	2027-01-10 01:50:42.96583+00	\N	\N	\N	-1878360857	resume	ben	postgres	\N
45	2027-01-10 01:50:45.050623+00	41	8d07cd02-3bd8-8184-9617-b485946999bd	\N	-1592937953	resolve_call	ann	postgres	payout: done
46	2027-01-10 01:50:45.110619+00	40	3fb65345-f536-83de-bf29-e74bffa5b21a	\N	-1592937953	resolve_call	ann	postgres	payout: done
47	2027-01-10 01:50:45.152798+00	40	3fb65345-f536-83de-bf29-e74bffa5b21a	\N	-1592937953	discard	ann	postgres	\N
48	2027-01-10 01:50:45.181431+00	\N	\N	\N	\N	erase	cleo	postgres	begun
49	2027-01-10 01:50:58.315675+00	\N	\N	\N	\N	erase	cleo	postgres	ended: 8 blanked, 0 unfinished, 0 unsearched, 0 kept
\.


--
-- Data for Name: inbox_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.inbox_messages (seq, stored_at, ready_at, parked_at, first_failed_at, last_failed_at, occurred_at, origin_time, key_hash, fingerprint, dead_letter_id, message_version, origin_offset, message_id, lease_owner, consumer_id, attempts, place, origin_partition, origin_redelivered, message_text, raw_id, message_type, key, correlation_id, causation_id, source, content_type, payload, header_names, header_values, header_tags, origin_transport, origin_topic, origin_position, origin_exchange, origin_routing_key, altered, errors, waits_for, waits_since, waits_until, refused_for, needs_repeat, is_suspect) FROM stdin;
1	2027-01-10 01:50:29.310496+00	\N	2027-01-10 01:50:29.310486+00	2027-01-10 01:50:29.309259+00	2027-01-10 01:50:29.310482+00	\N	\N	-4320179313143478731	5642174322349765646	2	\N	\N	0bda07f6-c102-8b01-8f6d-bb4338d00b00	\N	-1261272509	1	1	\N	f	\N	\N	\N	\\x68656c64	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
2	2027-01-10 01:50:29.313231+00	\N	\N	\N	\N	\N	\N	-4320179313143478731	-5074368284703888845	\N	\N	\N	56fc4b5d-fea0-8ea6-adf1-45704bfcd9b3	\N	-1261272509	0	2	\N	f	held_1	\N	posting	\\x68656c64	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
3	2027-01-10 01:50:29.314564+00	\N	\N	\N	\N	\N	\N	-4320179313143478731	-5074368284703888845	\N	\N	\N	9df23dd6-1d7e-8665-9aaa-a7d89de3960c	\N	-1261272509	0	3	\N	f	held_2	\N	posting	\\x68656c64	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
4	2027-01-10 01:50:29.31651+00	2027-01-10 02:50:29.316507+00	\N	2027-01-10 01:50:29.316418+00	2027-01-10 01:50:29.316507+00	\N	\N	6525933763844739024	-8948212245192329177	\N	\N	\N	38186f32-dbda-85d8-82fc-f4b9900cde8d	\N	-1261272509	1	1	\N	f	delayed	\N	posting	\\x64656c61796564	\N	\N	\N	\N	\\x7b2262757379223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	{"the ledger is busy"}	\N	\N	\N	\N	\N	\N
5	2027-01-10 01:50:29.317979+00	2027-01-10 01:50:29.317976+00	\N	\N	\N	2026-01-02 03:04:05.000006+00	2026-01-02 03:04:05.000006+00	-6194889022742231217	-5074368284703888845	\N	7	42	0193c000-0000-7000-8000-000000000001	\N	-1261272509	0	1	3	f	0193c000-0000-7000-8000-000000000001	\N	posting	\\x73746f726564	talk_1	cause_1	shop	application/json	\\x7b226e223a317d	{tenant,tenant,flag}	{"\\\\x6e6f727468","\\\\x00ff",NULL}	\N	kafka	postings	postings/3/42	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
14	2027-01-10 01:50:32.37639+00	2027-01-10 01:50:32.376381+00	\N	\N	\N	\N	\N	7034848519409077623	\N	16	\N	\N	f9cd5410-5794-802e-8f86-7eb84213ba45	\N	135954490	0	1	\N	f	\N	\N	\N	\\x72756e6e696e675f30	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
15	2027-01-10 01:50:32.600971+00	2027-01-10 01:50:32.600959+00	\N	\N	\N	\N	\N	1624198861561628468	\N	18	\N	\N	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	\N	135954490	0	1	\N	f	\N	\N	\N	\\x73746f707065645f30	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
16	2027-01-10 01:50:32.819392+00	2027-01-10 01:50:32.81938+00	\N	\N	\N	\N	\N	8198609036502074339	\N	20	\N	\N	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	0	1	\N	f	\N	\N	\N	\\x656469745f717565756564	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
17	2027-01-10 01:50:32.830348+00	2027-01-10 01:50:32.830338+00	\N	\N	\N	\N	\N	2305595395365833103	\N	10	\N	\N	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	0	1	\N	f	\N	\N	\N	\\x646973636172645f31	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
50	2027-01-10 01:50:35.59866+00	\N	2027-01-10 01:50:35.598656+00	2027-01-10 01:50:35.596092+00	2027-01-10 01:50:35.598651+00	\N	\N	-8709212358118309211	7885975250515378268	29	\N	\N	a7689f89-8d3d-8c51-b737-2fae8a104a65	\N	-1848439642	1	1	\N	f	\N	\N	\N	\\x637573746f6d6572	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
51	2027-01-10 01:50:35.602648+00	\N	\N	\N	\N	\N	\N	-8709212358118309211	-1750317144474699951	\N	1	\N	9f9465f9-9a8f-8e39-bf3a-27dbc115ec58	\N	-1848439642	0	2	\N	f	derived_2	\N	posting	\\x637573746f6d6572	\N	\N	\N	\N	\\x7b226e223a317d	{semel-received-key,semel-derived-key,tenant}	{"\\\\x636172745f61","\\\\x637573746f6d6572","\\\\x6e6f727468"}	++-	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
52	2027-01-10 01:50:35.606616+00	\N	\N	\N	\N	\N	\N	-8709212358118309211	8615678896598754879	\N	1	\N	d62984d0-3e1f-86af-84d8-ff36e4aa20e1	\N	-1848439642	0	3	\N	f	derived_3	\N	posting	\\x637573746f6d6572	\N	\N	\N	\N	\\x7b226e223a317d	{semel-received-key,semel-derived-key,tenant}	{"\\\\x636172745f63","\\\\x637573746f6d6572","\\\\x6e6f727468"}	++-	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
64	2027-01-10 01:50:42.907532+00	\N	\N	\N	\N	\N	\N	6366515561697740104	5367595266021142673	\N	\N	\N	2a7a5a68-dead-8741-bb6c-9e758b8e32d4	\N	-1878360857	0	3	\N	f	feed_2	\N	feed	\\x66656564	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
65	2027-01-10 01:50:42.90952+00	\N	\N	\N	\N	\N	\N	6366515561697740104	3228309387822731600	\N	\N	\N	784d34fb-960d-8e59-805d-32ca7767c046	\N	-1878360857	0	4	\N	f	feed_3	\N	feed	\\x66656564	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
66	2027-01-10 01:50:42.940648+00	\N	\N	\N	\N	\N	\N	6366515561697740104	3228309387822731600	\N	\N	\N	870c35e9-4a3c-8fa4-bcb9-f6a6b0648ef2	\N	-1878360857	0	5	\N	f	feed_4	\N	feed	\\x66656564	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
63	2027-01-10 01:50:42.904773+00	2027-01-10 01:50:42.953308+00	\N	\N	\N	\N	\N	6366515561697740104	3228309387822731600	\N	\N	\N	9df06491-0caa-8ae8-83d3-113b26c71040	\N	-1878360857	0	2	\N	f	feed_1	\N	feed	\\x66656564	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
43	2027-01-10 01:50:34.445042+00	2027-01-10 01:50:34.445036+00	\N	\N	\N	2023-11-14 22:13:20+00	\N	8644693664028200549	-7046661399617834787	\N	\N	\N	ff84f563-7958-89cd-a6bb-a77adc9d2ddc	\N	-1195553432	0	\N	\N	f	adyen:Shop:PSP2:REFUND:true	\N	REFUND	\\x50535031	\N	\N	adyen	application/json	\\x7b226164646974696f6e616c44617461223a7b22686d61635369676e6174757265223a2256717631764f70337262474552704b783432494f6c5855646232546e67654f6232735274416458646f39513d227d2c22616d6f756e74223a7b2263757272656e6379223a22455552222c2276616c7565223a313030307d2c226576656e74436f6465223a22524546554e44222c226576656e7444617465223a22323032332d31312d31345432323a31333a32305a222c226d65726368616e744163636f756e74436f6465223a2253686f70222c226d65726368616e745265666572656e6365223a226f726465725f31222c226f726967696e616c5265666572656e6365223a2250535031222c227073705265666572656e6365223a2250535032222c2273756363657373223a2274727565227d	\N	\N	\N	webhook	adyen	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
46	2027-01-10 01:50:35.495155+00	2027-01-10 02:50:35.519304+00	\N	\N	\N	\N	\N	-5856821288272821344	-5074368284703888845	\N	\N	\N	3aae7eb6-94ac-877e-a978-5615672e461e	\N	831631907	0	\N	\N	f	down_0	\N	posting	\\x646f776e	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	down	2027-01-10 01:50:35.519304+00	\N	00:00:00	f	f
47	2027-01-10 01:50:35.49719+00	\N	\N	\N	\N	\N	\N	-5856821288272821344	-5074368284703888845	\N	\N	\N	4aaf6d73-bce2-8254-9aa2-8230139b55a0	\N	831631907	0	\N	\N	f	down_1	\N	posting	\\x646f776e	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	down	2027-01-10 01:50:35.523976+00	\N	00:00:00	f	f
48	2027-01-10 01:50:35.499098+00	2027-01-10 02:52:35.523989+00	\N	\N	\N	\N	\N	2381508301238275616	-5074368284703888845	\N	\N	\N	3b0ebae6-1eb7-868f-a842-e9490afb45eb	\N	831631907	0	\N	\N	f	limited_0	\N	posting	\\x6c696d69746564	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	limited	2027-01-10 01:50:35.523989+00	2027-01-10 01:52:35.523989+00	00:02:00	t	f
49	2027-01-10 01:50:35.50144+00	\N	\N	\N	\N	\N	\N	2381508301238275616	-5074368284703888845	\N	\N	\N	1a45dbdd-dc8c-8f65-858d-e7875698f651	\N	831631907	0	\N	\N	f	limited_1	\N	posting	\\x6c696d69746564	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	limited	2027-01-10 01:50:35.525497+00	\N	00:00:00	f	f
54	2027-01-10 01:50:35.610719+00	\N	2027-01-10 01:50:35.652586+00	\N	\N	\N	\N	-5847817826197339660	-2279699873362279414	30	\N	\N	19e54976-94b4-8140-b0e2-87f362f82a4d	\N	-371988206	0	2	\N	f	\N	\N	\N	\\x706c616e	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
55	2027-01-10 01:50:35.612698+00	\N	\N	\N	\N	\N	\N	-5847817826197339660	-2279699873362279414	\N	\N	\N	5c88eecb-f613-836c-b749-afff06825e8a	\N	-371988206	0	3	\N	f	plan_2_behind#be6b54fa973b5805	\N	renew	\\x706c616e	subscribed	subscribed	\N	\N	\\x7d313a226e227b	{traceparent,tracestate,semel-key-id}	{"\\\\x30302d30616637363531393136636434336464383434386562323131633830333139632d623761643662373136393230333333312d3031","\\\\x73686f703d31","\\\\x6b65795f31"}	++*	timer	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: key_versions; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.key_versions (version, previous, known_from, gaps, updated_at, message_id, key_id, consumer_id, kind, key) FROM stdin;
2	\N	1	0	2027-01-10 01:50:29.306368+00	6d9430e1-849a-82da-b605-f467609b57fa	106ce137-15dc-8022-b417-3250378151f4	-1261272509		\\x76657273696f6e6564
2	\N	1	0	2027-01-10 01:50:35.59068+00	c23b6893-38b1-8c6a-86a7-546d16073d19	dca82944-f47f-89a1-9825-5b17b6096db9	-1848439642		\\x636172745f61
2	\N	1	0	2027-01-10 01:50:29.409348+00	9298b4c2-3f3e-8a4c-b1c3-278665db02ca	d4f6c893-e05f-8302-b389-63345b2248e9	660686353		\\x
\.


--
-- Data for Name: losses; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.losses (id, lost_since, lost_until, noticed_at, decided_at, from_offset, to_offset, consumer_id, partition, source, topic, topic_id, decision, decided_by, deleted, new_topic_id) FROM stdin;
76166249-f194-4f41-9dfb-2d6c897e5ee1	2027-01-10 01:50:34.357653+00	2027-01-10 01:50:34.63475+00	2027-01-10 01:50:34.63829+00	\N	1	2	318096201	0	undecided	undecided	ofHXl4OiXFWYKgG4lMjWPA	\N	\N	0	f
a4d6c1d3-6e27-4a95-920e-d274cc735199	2027-01-10 01:50:34.361917+00	2027-01-10 01:50:34.636386+00	2027-01-10 01:50:34.645064+00	2027-01-10 01:50:35.148807+00	1	2	-1813131069	0	accepted	accepted	5rniiuUWrW2IQLsfP7gFTw	accept	ann	0	f
0b2dbec7-6fbd-4c07-9225-c243a853b1fb	2027-01-10 01:45:35.187345+00	2027-01-10 01:50:35.187345+00	2027-01-10 01:50:35.188868+00	\N	\N	\N	-31875926	\N		\N	\N	\N	\N	0	f
9a8f9ae0-46c5-4534-b9dc-10552757631b	2027-01-10 01:50:36.743646+00	2027-01-10 01:50:36.743646+00	2027-01-10 01:50:36.746941+00	\N	2	2	1518271546	0	trimmed	trimmed	ZZ1q5-Z7QlVhsyEf8ul9yQ	\N	\N	1	f
355cf7cd-796b-48ea-8d94-3fb5b0190e31	2027-01-10 01:50:40.564538+00	2027-01-10 01:50:40.564538+00	2027-01-10 01:50:40.565232+00	\N	0	2	1749394230	0	doubted	doubted	5d6MqlZZHPtykLXtZtb2hw	\N	\N	0	t
68ad4937-fe26-47fc-b89f-e7179b065f6f	2027-01-10 01:50:34.349209+00	2027-01-10 01:50:34.629322+00	2027-01-10 01:50:34.638326+00	2027-01-10 01:50:35.181863+00	1	2	-218874160	0	returning	returning	gTln8H3-HpTy6TpWU3CIrQ	go_back	ben	0	f
\.


--
-- Data for Name: objects; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.objects (name, data) FROM stdin;
2027/01/10/events-7-7-01a2fd4a-3881-7a8a-970b-626edeb4b223.jsonl.gz	\\x1f8b08000000000000ff6c8ec14ec3301044ef7cc69c6d643b7152fc151c38a14ad576bd4d2385bad80ea2aaf2ef2815120571dc9da79977459177845e618c083096dc21b6a49b5ebcee23777a131bafdbb8d95b3eb8cec50d146818b20c54a55ece8200624ef3a9de27b73aca7c1c3f2442e19b7c4ea5de6ece4255e28e2a029c71bd36565bf3626cf026b8a7c7c61bd39857289ce7fd3496e31ddc69ebb4b13f70ebdbcedb15e694b34c54c774dafd75609acbff494973e6d56f9238485e47e932258a085754f95c77af5b9cb60876c1a240b5cadbb91604a3300915d9fd7a71e6c63102a4a5bdb0132c0f5f010000ffff594de3ee6c010000
2027/01/10/events-7-7-01a2fd4a-3881-7a8a-970b-626edeb4b223.manifest.json	\\x7b22666f726d6174223a312c226f626a656374223a22323032372f30312f31302f6576656e74732d372d372d30316132666434612d333838312d376138612d393730622d3632366564656234623232332e6a736f6e6c2e677a222c226576656e7473223a312c22736861323536223a2233313637313539356537616333316366373563313563346236313837656131633732323165646562343664396361376634653139626162633235373939323036222c226f626a6563745f736861323536223a2261366233323733386465393764396338643736666164356339643164323361353364306265623331383339393665306363336363373563313765316331393032222c2266697273745f736571223a372c226c6173745f736571223a372c2266697273745f6174223a22323032362d31322d30315430313a35303a32392e3435343635315a222c226c6173745f6174223a22323032362d31322d30315430313a35303a32392e3435343635315a222c2261726368697665645f6174223a22323032372d30312d31305430313a35303a32392e3531303932315a222c2272657461696e5f756e74696c223a22323033372d30312d30375430313a35303a32392e3531303932315a222c22637263333263223a226237636433643137227d0a
\.


--
-- Data for Name: outbox; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.outbox (seq, created_at, published_at, next_attempt_at, quarantined_at, discarded_at, first_failed_at, occurred_at, version, lease_epoch, id, attempts, lease_attempts, aggregatetype, aggregateid, type, payload, content_type, correlation_id, causation_id, source, header_names, header_values, header_tags, last_error) FROM stdin;
1	2027-01-10 01:50:29.294122+00	2027-01-10 01:50:29.454582+00	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-37ad-7c13-aa11-232fd3538e5e	0	0	account	published	Posted	\\x7b226e223a317d	\N	published	published	ledger	\N	\N	\N	\N
5	2027-01-10 01:50:29.305093+00	2027-01-10 01:50:29.45464+00	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-37b8-7e55-8065-63e7c96ed101	0	0	account	variant	Posted	\\x7b226e223a317d	\N	variant_0	variant_0	ledger	\N	\N	\N	\N
6	2027-01-10 01:50:29.306809+00	2027-01-10 01:50:29.454646+00	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-37ba-7b2d-a4f2-450b66fbc549	0	0	account	versioned	Posted	\\x7b226e223a317d	\N	version_2	version_2	ledger	\N	\N	\N	\N
8	2027-01-10 01:50:29.353375+00	2027-01-10 01:50:29.454654+00	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-37e9-7362-9d83-6e4b1749cce7	0	0	account	positioned	Posted	\\x7b226e223a317d	\N	87ad15d9-81b4-895d-8b65-716463f405ad	87ad15d9-81b4-895d-8b65-716463f405ad	ledger	\N	\N	\N	\N
9	2027-01-10 01:50:29.358981+00	2027-01-10 01:50:29.454658+00	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-37ee-7daa-a920-278eaa9f69d4	0	0	account	two_ids	Posted	\\x7b226e223a317d	\N	property_id	property_id	ledger	\N	\N	\N	\N
2	2027-01-10 01:50:29.296116+00	\N	\N	2027-01-10 01:50:29.455966+00	\N	2027-01-10 01:50:29.455966+00	\N	\N	1	01a2fd4a-37af-7e98-ab5a-b0963a5b3c93	1	1	account	quarantined	Posted	\\x7b226e223a317d	\N	quarantined	quarantined	ledger	\N	\N	\N	the broker refuses it
3	2027-01-10 01:50:29.297389+00	\N	\N	2027-01-10 01:50:29.459189+00	2027-01-10 01:50:29.488202+00	2027-01-10 01:50:29.459189+00	\N	\N	1	01a2fd4a-37b1-7428-b551-f7a39009e27d	1	1	account	discarded	Posted	\\x7b226e223a317d	\N	discarded	discarded	ledger	\N	\N	\N	the broker refuses it
4	2027-01-10 01:50:29.298384+00	\N	2027-01-10 01:50:29.490541+00	\N	\N	\N	\N	\N	1	01a2fd4a-37b2-74be-ac12-6e3f1cbb814c	1	0	account	retried	Posted	\\x7b226e223a317d	\N	retried	retried	ledger	\N	\N	\N	the broker refuses it
11	2027-01-10 01:50:29.494999+00	\N	\N	\N	\N	\N	2026-01-02 03:04:05.000006+00	7	\N	01a2fd4a-3875-7947-84b9-fb5e4af93fe6	0	0	account	encoded	Opened	\\x7d313a226e227b	application/json	talk_1	cause_1	shop	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N
12	2027-01-10 01:50:31.202946+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-3f22-78a6-917b-fcc363103cdd	0	0	account	edit_handled	Posted	\\x7b22656469746564223a747275657d	\N	edit_handled	edit_handled	imports	\N	\N	\N	\N
13	2027-01-10 01:50:31.207504+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-3f27-7178-a594-eee1be4f4855	0	0	account	replay_0	Posted	\\x7b22626164223a747275657d	\N	replay_0	replay_0	imports	\N	\N	\N	\N
14	2027-01-10 01:50:32.212117+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-4313-78a2-b971-54cb583d0b01	0	0	account	replay_1	Posted	\\x7b22626164223a747275657d	\N	replay_1	replay_1	imports	\N	\N	\N	\N
15	2027-01-10 01:50:32.854295+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-4596-72f0-a1eb-79976b91abf5	0	0	account	c1	Posted	\\x7b226e223a317d	\N	order_handled	order_handled	charges	\N	\N	\N	\N
16	2027-01-10 01:50:33.936087+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49cf-7b0c-a93f-cfe50ef228d2	0	0	account	PSP1	Posted	\\x7b2274797065223a22415554484f5249534154494f4e222c226b6579223a2250535031227d	\N	adyen:Shop:PSP1:AUTHORISATION:true	adyen:Shop:PSP1:AUTHORISATION:true	payments	\N	\N	\N	\N
17	2027-01-10 01:50:33.94009+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49d3-7a2a-83e7-356ad68c8f57	0	0	account	TR1	Posted	\\x7b2274797065223a2262616c616e6365506c6174666f726d2e7472616e736665722e63726561746564222c226b6579223a22545231227d	\N	adyen-platform:balancePlatform.transfer.created:TR1:1	adyen-platform:balancePlatform.transfer.created:TR1:1	payments	\N	\N	\N	\N
18	2027-01-10 01:50:33.947408+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49db-745c-9548-3193dd63ff4f	0	0	account	pay_1	Posted	\\x7b2274797065223a227061796d656e745f6361707475726564222c226b6579223a227061795f31227d	\N	checkout:evt_1	checkout:evt_1	payments	\N	\N	\N	\N
19	2027-01-10 01:50:33.949819+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49dc-75f7-a655-d021080c0c5c	0	0	account	returning	Posted	\\x7b226e223a317d	\N	returning_0	returning_0	returning	\N	\N	\N	\N
20	2027-01-10 01:50:33.950084+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49dd-7a35-acbb-ce919a5a5e36	0	0	account	ann/shop	Posted	\\x7b2274797065223a2273706f6e736f7273686970222c226b6579223a22616e6e2f73686f70227d	\N	github:delivery_1	github:delivery_1	payments	\N	\N	\N	\N
21	2027-01-10 01:50:33.95632+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49e3-77d8-9b22-4bc4d4f28b1c	0	0	account	PM1	Posted	\\x7b2274797065223a227061796d656e74732e636f6e6669726d6564222c226b6579223a22504d31227d	\N	gocardless:EV1	gocardless:EV1	payments	\N	\N	\N	\N
22	2027-01-10 01:50:33.961683+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49e9-795d-84ea-f29eef1cf7c6	0	0	account	half	Posted	\\x7b226e223a317d	\N	half_0	half_0	half	\N	\N	\N	\N
23	2027-01-10 01:50:33.963028+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49ea-7e40-898d-a6ee9df9efff	0	0	account	tr_1	Posted	\\x7b2274797065223a227061796d656e742e70616964222c226b6579223a2274725f31227d	\N	mollie:event_1	mollie:event_1	payments	\N	\N	\N	\N
24	2027-01-10 01:50:33.963169+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49ea-718c-b475-520b45d27d63	0	0	account	undecided	Posted	\\x7b226e223a317d	\N	undecided_0	undecided_0	undecided	\N	\N	\N	\N
25	2027-01-10 01:50:33.96478+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49ec-7303-b390-01844d9ce93e	0	0	account	accepted	Posted	\\x7b226e223a317d	\N	accepted_0	accepted_0	accepted	\N	\N	\N	\N
26	2027-01-10 01:50:33.965644+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49ed-76ff-962c-8d3cb4bce917	0	0	account	txn_1	Posted	\\x7b2274797065223a227472616e73616374696f6e2e70616964222c226b6579223a2274786e5f31227d	\N	paddle:evt_1	paddle:evt_1	payments	\N	\N	\N	\N
27	2027-01-10 01:50:33.966313+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49ee-70f7-ba05-17bf81ec7421	0	0	account	shipping	Posted	\\x7b226e223a317d	\N	shipping_0	shipping_0	shipping	\N	\N	\N	\N
28	2027-01-10 01:50:33.967446+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49ef-73c5-b781-2544b6b40e96	0	0	account	CAPTURE1	Posted	\\x7b2274797065223a225041594d454e542e434150545552452e434f4d504c45544544222c226b6579223a224341505455524531227d	\N	paypal:WH-1	paypal:WH-1	payments	\N	\N	\N	\N
29	2027-01-10 01:50:33.968983+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f0-7c60-9ef0-99c8e2f0ca17	0	0	account	pay_2	Posted	\\x7b2274797065223a227061796d656e742e6361707475726564222c226b6579223a227061795f32227d	\N	razorpay:Event1	razorpay:Event1	payments	\N	\N	\N	\N
30	2027-01-10 01:50:33.969629+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f1-783e-bfbd-b2521ddd3ec2	0	0	account	shop.example/orders/42	Posted	\\x7b2274797065223a226f72646572732f70616964222c226b6579223a2273686f702e6578616d706c652f6f72646572732f3432227d	\N	shopify:hook_1	shopify:hook_1	payments	\N	\N	\N	\N
31	2027-01-10 01:50:33.970362+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f2-74cb-9c3e-05c51f1240ae	0	0	account	PAY1	Posted	\\x7b2274797065223a227061796d656e742e75706461746564222c226b6579223a2250415931227d	\N	square:event_1	square:event_1	payments	\N	\N	\N	\N
32	2027-01-10 01:50:33.971059+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f3-7020-9ef1-8a8fc7c6aeec	0	0	account	inv_1	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22696e765f31227d	\N	standard:msg_1	standard:msg_1	payments	\N	\N	\N	\N
33	2027-01-10 01:50:33.971745+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f3-7a9a-afb5-21ade48f459d	0	0	account	in_1	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22696e5f31227d	\N	stripe:evt_1	stripe:evt_1	payments	\N	\N	\N	\N
34	2027-01-10 01:50:33.972533+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f4-7724-a599-3342e2a712c5	0	0	account	acct_1:in_2	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22616363745f313a696e5f32227d	\N	stripe:evt_2	stripe:evt_2	payments	\N	\N	\N	\N
44	2027-01-10 01:50:34.644364+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-4c93-7877-8c1e-f23f675a428e	0	0	account	shipping	Posted	\\x7b226e223a317d	\N	shipping_1	shipping_1	shipping	\N	\N	\N	\N
45	2027-01-10 01:50:35.365954+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-4f65-7c4b-ac88-38e97a9f3f50	0	0	account	timer_handled	Posted	\\x7b226e223a317d	\N	timer_handled	timer_handled	reminders	\N	\N	\N	\N
46	2027-01-10 01:50:35.405795+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-4f8d-78d7-9ec8-1845f3cb138d	0	0	account	ann	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
47	2027-01-10 01:50:35.411308+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-4f93-7282-acda-d243e97a64df	0	0	account	ben	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
48	2027-01-10 01:50:35.415322+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-4f97-739d-aa03-84b0e056c765	0	0	account	cleo	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
50	2027-01-10 01:50:35.644784+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-507c-79fd-8d2c-45181e671fb3	0	0	account	plan	Posted	\\x7b226e223a317d	\N	subscribed	plan_0_handled#85df99c9fe2f1df1	plans	{traceparent,tracestate}	{"\\\\x30302d30616637363531393136636434336464383434386562323131633830333139632d623761643662373136393230333333312d3031","\\\\x73686f703d31"}	\N	\N
51	2027-01-10 01:50:35.731486+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-50d3-7026-a4b2-82cbd3ecb729	0	0	account	trimmed	Posted	\\x7b226e223a317d	\N	trimmed_0	trimmed_0	trimmed	\N	\N	\N	\N
52	2027-01-10 01:50:36.262554+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-52e6-763f-bd95-e3600c8050e7	0	0	account	trimmed	Posted	\\x7b226e223a317d	\N	trimmed_2	trimmed_2	trimmed	\N	\N	\N	\N
53	2027-01-10 01:50:40.612683+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-63e4-78ef-a167-7f5cc87277a8	0	0	account	cus_88	Posted	\\x7b226e223a317d	\N	card_0	card_0	cards	\N	\N	\N	\N
54	2027-01-10 01:50:40.617081+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-63e8-7e5c-8114-99c4c6ec8f67	0	0	account	another	Posted	\\x7b226964223a226368617267655f6375735f3838227d	\N	card_1	card_1	cards	\N	\N	\N	\N
10	2027-01-10 01:50:29.409607+00	2027-01-10 01:50:29.454662+00	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-3821-76a1-b033-89aefbe1f5d5	0	0	account	erased	Posted	\\x	\N	\N	\N	\N	\N	\N	\N	\N
35	2027-01-10 01:50:33.973481+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f5-7603-acc8-dd0d1848ca83	0	0	account	TOKEN1	Posted	\\x7b2274797065223a22726563757272696e672e746f6b656e2e63726561746564222c226b6579223a22544f4b454e31227d	\N	adyen-platform:recurring.token.created:E1	adyen-platform:recurring.token.created:E1	payments	\N	\N	\N	\N
36	2027-01-10 01:50:33.974426+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f6-7585-a2d4-77bfc0ca65d6	0	0	account	BA1/EUR	Posted	\\x7b2274797065223a2262616c616e6365506c6174666f726d2e62616c616e63654163636f756e742e62616c616e63652e75706461746564222c226b6579223a224241312f455552227d	\N	adyen-platform:balancePlatform.balanceAccount.balance.updated:E2	adyen-platform:balancePlatform.balanceAccount.balance.updated:E2	payments	\N	\N	\N	\N
37	2027-01-10 01:50:33.975213+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f7-726f-afc2-7c124f9e41a4	0	0	account	sid_1	Posted	\\x7b2274797065223a2261757468656e7469636174696f6e5f617070726f766564222c226b6579223a227369645f31227d	\N	checkout:evt_2	checkout:evt_2	payments	\N	\N	\N	\N
38	2027-01-10 01:50:33.975951+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f7-7d17-9b1d-f825717d0920	0	0	account	installation:42	Posted	\\x7b2274797065223a22696e7374616c6c6174696f6e222c226b6579223a22696e7374616c6c6174696f6e3a3432227d	\N	github:delivery_2	github:delivery_2	payments	\N	\N	\N	\N
39	2027-01-10 01:50:33.976693+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f8-7958-8094-635b1420b169	0	0	account	DISPUTE1	Posted	\\x7b2274797065223a22435553544f4d45522e444953505554452e43524541544544222c226b6579223a224449535055544531227d	\N	paypal:WH-2	paypal:WH-2	payments	\N	\N	\N	\N
40	2027-01-10 01:50:33.9776+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49f9-77ef-890a-237693158d5e	0	0	account	poutdown_1	Posted	\\x7b2274797065223a227061796f75742e646f776e74696d652e73746172746564222c226b6579223a22706f7574646f776e5f31227d	\N	razorpay:Event2	razorpay:Event2	payments	\N	\N	\N	\N
41	2027-01-10 01:50:33.978394+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49fa-74ed-bdf4-d6a1e440568a	0	0	account	shop.example/inventory_levels/7/8	Posted	\\x7b2274797065223a22696e76656e746f72795f6c6576656c732f757064617465222c226b6579223a2273686f702e6578616d706c652f696e76656e746f72795f6c6576656c732f372f38227d	\N	shopify:hook_2	shopify:hook_2	payments	\N	\N	\N	\N
42	2027-01-10 01:50:33.979339+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49fb-73cb-837c-d3c7fa7ad76c	0	0	account	cash_balance:cus_1	Posted	\\x7b2274797065223a22636173685f62616c616e63652e66756e64735f617661696c61626c65222c226b6579223a22636173685f62616c616e63653a6375735f31227d	\N	stripe:evt_3	stripe:evt_3	payments	\N	\N	\N	\N
43	2027-01-10 01:50:33.980217+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-49fc-71e8-86b4-57a947cedb93	0	0	account	acct_1:balance:live	Posted	\\x7b2274797065223a2262616c616e63652e617661696c61626c65222c226b6579223a22616363745f313a62616c616e63653a6c697665227d	\N	stripe:evt_4	stripe:evt_4	payments	\N	\N	\N	\N
49	2027-01-10 01:50:35.591285+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-5047-7273-9727-053f4d90cefa	0	0	account	customer	Posted	\\x7b226e223a317d	\N	derived_0	derived_0	customers	\N	\N	\N	\N
55	2027-01-10 01:50:45.178378+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2fd4a-75ba-71e9-9c19-e70821484462	0	0	account	meter	Posted	\\x7b226e223a317d	\N	metered_0	metered_0	meters	\N	\N	\N	\N
\.


--
-- Data for Name: outbox_destination; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.outbox_destination (only_row, destination, moving_to) FROM stdin;
t	kafka accounts	kafka accounts.v2
\.


--
-- Data for Name: partition_offsets; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.partition_offsets (written_at, first_offset, next_offset, consumer_id, partition, source, topic, topic_id, cluster_id, landmark_offset, landmark_hash) FROM stdin;
2027-01-10 01:50:34.357653+00	0	1	318096201	0	undecided	undecided	ofHXl4OiXFWYKgG4lMjWPA	shop	0	-5129842314883165860
2027-01-10 01:50:34.349209+00	0	1	-218874160	0	returning	returning	gTln8H3-HpTy6TpWU3CIrQ	shop	0	2363806183228269758
2027-01-10 01:50:35.052133+00	0	2	855548666	0	shipping	shipping	DRCon4lj9KWF4OWzuEi3_g	shop	1	-4608641163254528976
2027-01-10 01:50:35.07649+00	0	2	503588944	0	half.2-3of4	half	LD3avVtVO9bQQ2kdb2qNmQ	shop	1	-3692548380449477726
2027-01-10 01:50:35.148896+00	0	2	-1813131069	0	accepted	accepted	5rniiuUWrW2IQLsfP7gFTw	shop	0	-4469339934840166696
2027-01-10 01:50:36.743646+00	0	3	1518271546	0	trimmed	trimmed	ZZ1q5-Z7QlVhsyEf8ul9yQ	shop	2	-6353872795331019890
2027-01-10 01:50:40.464151+00	0	2	1749394230	0	doubted	doubted	8L5Tb9pcWilaQOLT60trcA	shop	0	8542646772710788601
2027-01-10 01:50:40.472796+00	0	2	1392499298	0	recognised	recognised	sS1g9Ta6R-Shk-ykpLSXwg	shop	0	2682584757627035414
2027-01-10 01:50:40.564538+00	0	0	1749394230	0	doubted	doubted	5d6MqlZZHPtykLXtZtb2hw	shop	\N	\N
\.


--
-- Data for Name: periods; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.periods (since, until) FROM stdin;
1799545836808846	1799545837821540
\.


--
-- Data for Name: postings; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.postings (seq, id, key, payload) FROM stdin;
1	published	published	{"n":1}
2	quarantined	quarantined	{"n":1}
3	discarded	discarded	{"n":1}
4	retried	retried	{"n":1}
5	variant_0	variant	{"n":1}
6	version_2	versioned	{"n":1}
7	archived	archived	{"n":1}
8		positioned	{"n":1}
9	property_id	two_ids	{"n":1}
10	edit_handled	edit_handled	{"edited":true}
11	replay_0	replay_0	{"bad":true}
12	replay_1	replay_1	{"bad":true}
13	order_handled	c1	{"n":1}
14	adyen:Shop:PSP1:AUTHORISATION:true	PSP1	{"type":"AUTHORISATION","key":"PSP1"}
15	adyen-platform:balancePlatform.transfer.created:TR1:1	TR1	{"type":"balancePlatform.transfer.created","key":"TR1"}
16	checkout:evt_1	pay_1	{"type":"payment_captured","key":"pay_1"}
18	github:delivery_1	ann/shop	{"type":"sponsorship","key":"ann/shop"}
17	returning_0	returning	{"n":1}
19	gocardless:EV1	PM1	{"type":"payments.confirmed","key":"PM1"}
20	half_0	half	{"n":1}
21	undecided_0	undecided	{"n":1}
22	mollie:event_1	tr_1	{"type":"payment.paid","key":"tr_1"}
23	accepted_0	accepted	{"n":1}
24	paddle:evt_1	txn_1	{"type":"transaction.paid","key":"txn_1"}
25	shipping_0	shipping	{"n":1}
26	paypal:WH-1	CAPTURE1	{"type":"PAYMENT.CAPTURE.COMPLETED","key":"CAPTURE1"}
27	razorpay:Event1	pay_2	{"type":"payment.captured","key":"pay_2"}
28	shopify:hook_1	shop.example/orders/42	{"type":"orders/paid","key":"shop.example/orders/42"}
29	square:event_1	PAY1	{"type":"payment.updated","key":"PAY1"}
30	standard:msg_1	inv_1	{"type":"invoice.paid","key":"inv_1"}
31	stripe:evt_1	in_1	{"type":"invoice.paid","key":"in_1"}
32	stripe:evt_2	acct_1:in_2	{"type":"invoice.paid","key":"acct_1:in_2"}
33	adyen-platform:recurring.token.created:E1	TOKEN1	{"type":"recurring.token.created","key":"TOKEN1"}
34	adyen-platform:balancePlatform.balanceAccount.balance.updated:E2	BA1/EUR	{"type":"balancePlatform.balanceAccount.balance.updated","key":"BA1/EUR"}
35	checkout:evt_2	sid_1	{"type":"authentication_approved","key":"sid_1"}
36	github:delivery_2	installation:42	{"type":"installation","key":"installation:42"}
37	paypal:WH-2	DISPUTE1	{"type":"CUSTOMER.DISPUTE.CREATED","key":"DISPUTE1"}
38	razorpay:Event2	poutdown_1	{"type":"payout.downtime.started","key":"poutdown_1"}
39	shopify:hook_2	shop.example/inventory_levels/7/8	{"type":"inventory_levels/update","key":"shop.example/inventory_levels/7/8"}
40	stripe:evt_3	cash_balance:cus_1	{"type":"cash_balance.funds_available","key":"cash_balance:cus_1"}
41	stripe:evt_4	acct_1:balance:live	{"type":"balance.available","key":"acct_1:balance:live"}
42	shipping_1	shipping	{"n":1}
43	timer_handled	timer_handled	{"n":1}
44	request_ann	ann	{"n":1}
45	request_ben	ben	{"n":1}
46	request_cleo	cleo	{"n":1}
47	derived_0	customer	{"n":1}
48	plan_0_handled	plan	{"n":1}
49	trimmed_0	trimmed	{"n":1}
50	trimmed_2	trimmed	{"n":1}
51	card_0	cus_88	{"n":1}
52	card_1	another	{"id":"charge_cus_88"}
53	metered_0	meter	{"n":1}
\.


--
-- Data for Name: processed_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.processed_messages (processed_at, fingerprint, message_id, consumer_id, outcome, message_text, variant) FROM stdin;
2027-01-10 01:50:29.291855+00	-5074368284703888845	eb912de4-5a95-87ba-99e3-5eb776c9f23b	-1261272509	1	published	\N
2027-01-10 01:50:29.295556+00	-5074368284703888845	bacccbbb-4dcd-881e-84db-637a49cdcac7	-1261272509	1	quarantined	\N
2027-01-10 01:50:29.296891+00	-5074368284703888845	b466965c-51f0-8adc-981e-9570dfc1724d	-1261272509	1	discarded	\N
2027-01-10 01:50:29.297936+00	-5074368284703888845	1d7b8117-3f86-8f53-b079-3d2bb0e42c62	-1261272509	1	retried	\N
2027-01-10 01:50:29.304514+00	-5074368284703888845	32520c1d-4326-8be9-87f0-da727488465a	-1261272509	1	variant_0	2025
2027-01-10 01:50:29.305539+00	-5074368284703888845	6d9430e1-849a-82da-b605-f467609b57fa	-1261272509	1	version_2	\N
2027-01-10 01:50:45.17774+00	-5074368284703888845	203fe4d4-ca23-8b9b-bea7-79ed69e4ecf6	1186803815	1	metered_0	\N
2027-01-10 01:50:29.308477+00	5642174322349765646	0bda07f6-c102-8b01-8f6d-bb4338d00b00	-1261272509	5	held_0	\N
2027-01-10 01:50:29.409013+00	8054959332748621659	9298b4c2-3f3e-8a4c-b1c3-278665db02ca	660686353	1	\N	\N
2027-01-10 01:50:29.312475+00	-5074368284703888845	56fc4b5d-fea0-8ea6-adf1-45704bfcd9b3	-1261272509	4	held_1	\N
2027-01-10 01:50:29.415323+00	8054959332748621659	95295df0-1f4f-8e68-a2b8-30da5af04d88	660686353	3	\N	\N
2027-01-10 01:50:29.314217+00	-5074368284703888845	9df23dd6-1d7e-8665-9aaa-a7d89de3960c	-1261272509	4	held_2	\N
2027-01-10 01:50:29.316027+00	-8948212245192329177	38186f32-dbda-85d8-82fc-f4b9900cde8d	-1261272509	4	delayed	\N
2027-01-10 01:50:29.317633+00	-5074368284703888845	0193c000-0000-7000-8000-000000000001	-1261272509	4	\N	\N
2027-01-10 01:50:29.325709+00	-5074368284703888845	0663aa27-3033-8908-accf-dfcf5c18cfe2	-1261272509	3	removed	\N
2027-01-10 01:50:29.349494+00	-5074368284703888845	5fd2a239-54db-8285-8600-3fe5c1dbba68	-1261272509	1	archived	\N
2027-01-10 01:50:29.351592+00	-5074368284703888845	87ad15d9-81b4-895d-8b65-716463f405ad	-1261272509	1	kafka AAECAwQFBgcICQoLDA0ODw/3/43	\N
2027-01-10 01:50:29.353914+00	-5074368284703888845	c990b02b-731d-8e90-a91d-f7a2cdf89351	-1261272509	1	property_id	\N
2027-01-10 01:50:29.358431+00	-5074368284703888845	39e5fb56-ec7c-8046-b837-1e1ec77c51b4	-1261272509	2	alias of property_id	\N
2027-01-10 01:50:29.358565+00	-5074368284703888845	9796665d-2ffe-8edd-8a60-207c8ed4daa4	-1261272509	2	alias of property_id	\N
2027-01-10 01:50:58.370956+00	-5074368284703888845	fc65358b-557a-8b0a-b6ac-466cb8fe897b	1670466515	3	unrouted	\N
2027-01-10 01:50:58.374113+00	-550852980076375650	981f7e79-86b1-85d0-a416-88b9b64d2d9b	1670466515	3	untyped	\N
2027-01-10 01:50:29.560691+00	6227897117177291413	97607307-885b-8702-ae44-e9aba633c24d	135954490	5	assign_0	\N
2027-01-10 01:50:29.561651+00	6227897117177291413	f9984168-1a57-86f4-9116-060fd77d9c85	135954490	5	assign_1	\N
2027-01-10 01:50:33.927592+00	-7898581425346947263	ae080926-de08-8287-98e9-75b1443291f5	-31875926	1	adyen:Shop:PSP1:AUTHORISATION:true	\N
2027-01-10 01:50:33.939423+00	-6281778476199012201	02f59b09-6608-8a61-880c-ceab9621fdf6	-31875926	1	adyen-platform:balancePlatform.transfer.created:TR1:1	\N
2027-01-10 01:50:33.946936+00	1162015823957139850	9e58f075-ec04-8cea-a78a-fcd9a8151f73	-31875926	1	checkout:evt_1	\N
2027-01-10 01:50:33.948857+00	3358602455342917376	e438e863-2249-86bd-9fc0-6f2b3ecb9ea6	-31875926	1	github:delivery_1	\N
2027-01-10 01:50:31.200282+00	-1378578074468738813	8da033dc-2014-8576-be1e-d951115d331f	135954490	1	edit_handled	\N
2027-01-10 01:50:31.205291+00	831156235376689922	7b40a81f-d824-8e68-9ada-46afc4593b59	135954490	1	replay_0	\N
2027-01-10 01:50:32.210068+00	831156235376689922	9a3be080-6fec-85c5-a366-06f1f64b4920	135954490	1	replay_1	\N
2027-01-10 01:50:33.952504+00	7937669063278248999	fb4a6c13-8058-807a-b354-aa375a56cd06	-31875926	1	gocardless:EV1	\N
2027-01-10 01:50:32.21045+00	3574617239563931479	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	135954490	3	skip_0	\N
2027-01-10 01:50:33.960138+00	-550852980076375650	8d652d9e-c1f3-8fbb-8082-b0c91819553e	503588944	1	half_0	\N
2027-01-10 01:50:32.217018+00	3574617239563931479	0d1e230e-81b2-854f-a3e4-ff72041a5873	135954490	3	skip_1	\N
2027-01-10 01:50:33.96259+00	-8638836719810882625	4afb0b33-abd9-8bd5-a7eb-7db297e888fb	-31875926	1	mollie:event_1	\N
2027-01-10 01:50:32.262332+00	3314680094381028098	af502e59-50b2-8ff4-bb7d-8e46bca8e264	135954490	3	discard_0	\N
2027-01-10 01:50:32.301573+00	-5074368284703888845	d263a1ae-4b22-895f-bc10-8637262f82ef	1795333160	5	parse_0	\N
2027-01-10 01:50:32.304658+00	-5074368284703888845	ff837af0-e777-8dd0-a822-a54bf61333e0	1795333160	5	print_0	\N
2027-01-10 01:50:32.36394+00	-5818115298454004885	f9cd5410-5794-802e-8f86-7eb84213ba45	135954490	5	running_0	\N
2027-01-10 01:50:32.365016+00	-5818115298454004885	9699c75e-36be-8038-903c-76570dec8cf4	135954490	5	running_1	\N
2027-01-10 01:50:32.365918+00	9218338219958577974	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	135954490	5	stopped_0	\N
2027-01-10 01:50:32.366947+00	9218338219958577974	8fd21ce6-5150-8f44-897b-94708c7b0f59	135954490	5	stopped_1	\N
2027-01-10 01:50:32.367771+00	-1378578074468738813	c4279981-b79b-8b63-a60a-d3c1cbad88fc	135954490	5	edit_queued	\N
2027-01-10 01:50:32.82858+00	3314680094381028098	0ed70c60-d91a-8693-9c33-9e607aa9eb05	135954490	4	discard_1	\N
2027-01-10 01:50:32.853532+00	-5074368284703888845	9f80d3cd-4cf7-8338-9647-8535c0e82d2a	525798623	1	order_handled	\N
2027-01-10 01:50:32.859918+00	5642174322349765646	daef799e-2abe-85d8-838f-9eefd18955ef	525798623	5	order_dead	\N
2027-01-10 01:50:32.916535+00	-5074368284703888845	5b6425ca-ddf6-85fb-9b91-baa292016cf0	525798623	5	order_unknown	\N
2027-01-10 01:50:32.933115+00	-5074368284703888845	5a5a9885-be55-8918-b160-6c8a89fb2b9b	525798623	5	order_resolved	\N
2027-01-10 01:50:33.431459+00	5642174322349765646	4d1a110f-4985-80cc-9160-5753d0bb3064	-1026329422	5	invoice_dead	\N
2027-01-10 01:50:33.433884+00	1649019105145397460	2176a1a1-8a34-8d4c-9a92-77bb9f0043e8	-1026329422	5	invoice_invalid	\N
2027-01-10 01:50:33.963819+00	-550852980076375650	7ae3fd23-1a55-832c-a383-a7932d0e05a3	-1813131069	1	accepted_0	\N
2027-01-10 01:50:33.96501+00	-4480329457046574843	d43af4bd-7f4f-8275-816d-a2d203ad7d31	-31875926	1	paddle:evt_1	\N
2027-01-10 01:50:33.965858+00	-550852980076375650	7bc5a100-a40c-81ad-a1bd-f0a1652d74fc	855548666	1	shipping_0	\N
2027-01-10 01:50:33.9668+00	453556376477458357	de2d0b7e-ef9e-8f32-bb0f-d39e3dfe1ebc	-31875926	1	paypal:WH-1	\N
2027-01-10 01:50:33.96809+00	-5329509985654055926	8556d651-7e6c-817e-a888-60f627f6619e	-31875926	1	razorpay:Event1	\N
2027-01-10 01:50:33.969399+00	5665134451238828768	83112757-9443-84f1-9d8c-36886e5e132a	-31875926	1	shopify:hook_1	\N
2027-01-10 01:50:33.970182+00	3203746246470399855	e52c3a59-254a-8da6-b356-8cb963b1b182	-31875926	1	square:event_1	\N
2027-01-10 01:50:33.97083+00	-724917572548209876	b3e920dc-153f-8711-9f3a-5ffed858249c	-31875926	1	standard:msg_1	\N
2027-01-10 01:50:33.971509+00	-2983336752818070886	fe14fb4b-0c53-8d12-9bbc-e4f1635ee8de	-31875926	1	stripe:evt_1	2025-03-31
2027-01-10 01:50:33.972197+00	3641075007759296678	7c8c2f39-69cf-854d-8796-e930d52cc811	-31875926	1	stripe:evt_2	\N
2027-01-10 01:50:33.973144+00	4707827849557330398	95a6deb2-f09f-8546-8e37-666f1cce3bb3	-31875926	1	adyen-platform:recurring.token.created:E1	\N
2027-01-10 01:50:34.641258+00	-550852980076375650	a7f07437-bdb1-843d-a4d3-f022b68c19c6	855548666	1	shipping_1	\N
2027-01-10 01:50:37.820557+00	-5452212388082214186	d03bc36c-66f7-82e5-893e-f59e4b69498b	-972482458	1	semel.schedule#b67b22860f3ee8b6	\N
2027-01-10 01:50:38.896088+00	\N	4b3b22fa-b373-8141-bd45-5afb2c11462b	-972482458	2	alias of semel.schedule#a74dcdcaf7c64bc6	\N
2027-01-10 01:50:39.991876+00	3713848567572249667	f94c6448-a654-8ec2-a12e-b1a17e6413b3	1749394230	1	kafka 8L5Tb9pcWilaQOLT60trcA/0/0	\N
2027-01-10 01:50:40.005642+00	3713848567572249667	8ee8fc1e-7de4-862a-a0bd-fe7d62850489	1392499298	1	kafka sS1g9Ta6R-Shk-ykpLSXwg/0/0	\N
2027-01-10 01:50:40.009577+00	224556064601851181	9bbdbfe7-dfe5-88f3-8dd7-42452883b242	1392499298	1	kafka sS1g9Ta6R-Shk-ykpLSXwg/0/1	\N
2027-01-10 01:50:45.14874+00	-5074368284703888845	3fb65345-f536-83de-bf29-e74bffa5b21a	-1592937953	3	payout_discarded	\N
2026-12-26 01:50:58.437189+00	-5074368284703888845	deb05e41-bfa1-82da-8ddd-3a1f6d5a2247	926922369	3	expired	\N
2027-01-10 01:50:33.941919+00	-550852980076375650	ac65fcd0-6b64-8cee-b29b-ecc28f45d5d3	-218874160	1	returning_0	\N
2027-01-10 01:50:33.961076+00	-550852980076375650	56394c2b-5f0f-8067-b69c-50d3f99d7d1b	318096201	1	undecided_0	\N
2027-01-10 01:50:33.974113+00	1854554424334865554	dee55fa6-cd9f-878c-9c2c-6860d0af89e5	-31875926	1	adyen-platform:balancePlatform.balanceAccount.balance.updated:E2	\N
2027-01-10 01:50:33.974961+00	2563411759290126320	e7df1b57-2247-867e-9e01-606ec5cbdbf5	-31875926	1	checkout:evt_2	\N
2027-01-10 01:50:33.975664+00	9074272513854364011	d380f6cb-dbd4-89c8-b298-899a56df6099	-31875926	1	github:delivery_2	installation 42
2027-01-10 01:50:33.976412+00	-2636130584875331289	3e587f87-663c-8408-b210-30aceff1668d	-31875926	1	paypal:WH-2	\N
2027-01-10 01:50:33.977152+00	3416057252088482955	9769f83b-c2da-86bf-82a2-a5ccf24bbb00	-31875926	1	razorpay:Event2	\N
2027-01-10 01:50:33.978099+00	5092189647481836904	31fa0a1f-6ecf-8c3e-a65b-cd7c3e55e9e4	-31875926	1	shopify:hook_2	\N
2027-01-10 01:50:33.979083+00	2318623062342846666	0783759d-c568-81c8-8c42-b2291572f2f9	-31875926	1	stripe:evt_3	\N
2027-01-10 01:50:33.979839+00	-8135198796337684420	287a5a9b-eee6-88f4-952d-3598e4342147	-31875926	1	stripe:evt_4	\N
2027-01-10 01:50:34.44501+00	-7046661399617834787	ff84f563-7958-89cd-a6bb-a77adc9d2ddc	-1195553432	4	adyen:Shop:PSP2:REFUND:true	\N
2027-01-10 01:50:40.699865+00	6313616600335546991	280d2f7f-e22b-841e-9c2e-e463bfa5673f	-2018628731	5	noted_0	\N
2027-01-10 01:50:35.364899+00	7056254654356173686	880a1261-63cb-8ae0-86ba-c320512b7b88	-1172642980	1	timer_handled	\N
2027-01-10 01:50:35.366811+00	-7293890683613915428	08dfba3a-22fa-8b86-9b79-b087136e7d2b	-1172642980	5	timer_dead	\N
2027-01-10 01:50:35.391379+00	7056254654356173686	a9c36b65-1a7a-8451-94fd-5d479a24fea2	-1172642980	4	timer_due	\N
2027-01-10 01:50:35.394568+00	7056254654356173686	3e650d46-f90e-8dab-b836-da29b9d2eea7	-1172642980	4	timer_to_cancel	\N
2027-01-10 01:50:35.398111+00	7056254654356173686	f4fe4d9a-025d-8ae3-b3d1-06c915ad5d68	-1172642980	4	timer_to_move	\N
2027-01-10 01:50:35.400891+00	-5074368284703888845	e1599ddf-fd07-8fba-b47e-b0b09e90c72f	-1172642980	1	sets_timer	\N
2027-01-10 01:50:35.401651+00	1891691111406525791	e25137e0-9b05-8e1e-9041-4bca9cf800a6	-1172642980	4	timer_encoded	\N
2027-01-10 01:50:35.45595+00	-5074368284703888845	141ea576-6bf4-8d87-b214-da69b730ac97	-22854359	5	payout_plain	\N
2027-01-10 01:50:35.463097+00	-5074368284703888845	14592d7f-fd65-8dc4-bd63-d98f57085b8f	-22854359	5	payout_encoded	\N
2027-01-10 01:50:35.49513+00	-5074368284703888845	3aae7eb6-94ac-877e-a978-5615672e461e	831631907	4	down_0	\N
2027-01-10 01:50:35.49717+00	-5074368284703888845	4aaf6d73-bce2-8254-9aa2-8230139b55a0	831631907	4	down_1	\N
2027-01-10 01:50:35.499061+00	-5074368284703888845	3b0ebae6-1eb7-868f-a842-e9490afb45eb	831631907	4	limited_0	\N
2027-01-10 01:50:35.50142+00	-5074368284703888845	1a45dbdd-dc8c-8f65-858d-e7875698f651	831631907	4	limited_1	\N
2027-01-10 01:50:35.587805+00	-1750317144474699951	c23b6893-38b1-8c6a-86a7-546d16073d19	-1848439642	1	derived_0	\N
2027-01-10 01:50:35.594881+00	7885975250515378268	a7689f89-8d3d-8c51-b737-2fae8a104a65	-1848439642	5	derived_1	\N
2027-01-10 01:50:35.601938+00	-1750317144474699951	9f9465f9-9a8f-8e39-bf3a-27dbc115ec58	-1848439642	4	derived_2	\N
2027-01-10 01:50:35.606263+00	8615678896598754879	d62984d0-3e1f-86af-84d8-ff36e4aa20e1	-1848439642	4	derived_3	\N
2027-01-10 01:50:35.609313+00	\N	53c04b08-5084-8f77-a562-46014c6a7cae	-371988206	2	alias of plan_0_handled#85df99c9fe2f1df1	\N
2027-01-10 01:50:35.611084+00	\N	e8ccd2f1-b516-8ad4-91ee-a77aeef8d95f	-371988206	2	alias of plan_1_dead#af37fd6f6b257e6c	\N
2027-01-10 01:50:35.613051+00	\N	18ef26ec-8bd5-8fd1-9261-d597d205848b	-371988206	2	alias of plan_2_behind#be6b54fa973b5805	\N
2027-01-10 01:50:35.613074+00	-2279699873362279414	5c88eecb-f613-836c-b749-afff06825e8a	-371988206	4	plan_2_behind#be6b54fa973b5805	\N
2027-01-10 01:50:35.64354+00	-2279699873362279414	0cd8e357-f865-856d-949f-de4cf5badcc5	-371988206	1	plan_0_handled#85df99c9fe2f1df1	\N
2027-01-10 01:50:35.65038+00	-2279699873362279414	19e54976-94b4-8140-b0e2-87f362f82a4d	-371988206	5	plan_1_dead#af37fd6f6b257e6c	\N
2027-01-10 01:50:35.66966+00	\N	73e05de0-3eb9-8ff5-a89b-8154f62365f5	-371988206	2	alias of plan_3_due#8ba19f7c5f0f89a0	\N
2027-01-10 01:50:35.669695+00	-2279699873362279414	d8aa9b3b-8ff7-8a83-bc74-5679e568e441	-371988206	4	plan_3_due#8ba19f7c5f0f89a0	\N
2027-01-10 01:50:35.671338+00	\N	abb3d811-a6ef-8a0c-94d7-4e5569bf445e	-371988206	2	alias of plan_4_to_run#8789cff2fa5483d4	\N
2027-01-10 01:50:35.671358+00	-2279699873362279414	f94a7114-192c-8afb-9939-c6e1913cfe05	-371988206	4	plan_4_to_run#8789cff2fa5483d4	\N
2027-01-10 01:50:35.673233+00	\N	2ae16d45-dcbd-89f7-bd3b-03c5b54b80b4	-371988206	2	alias of plan_5_to_move#b76913913dae2745	\N
2027-01-10 01:50:35.673252+00	-2279699873362279414	83afd7c4-271f-813b-b839-b1c45bc2b5ce	-371988206	4	plan_5_to_move#b76913913dae2745	\N
2027-01-10 01:50:35.674263+00	\N	3e43c9a5-0532-814e-a27d-2b3e68fd1eff	-371988206	2	alias of plan_6_to_cancel#9dffb11c1c01bfe8	\N
2027-01-10 01:50:35.674282+00	-2279699873362279414	12e1cc4b-12e7-8fd2-8421-eeaf2ba7bdc2	-371988206	4	plan_6_to_cancel#9dffb11c1c01bfe8	\N
2027-01-10 01:50:35.730719+00	-550852980076375650	b93bd70d-ad0d-88ff-af36-e56eebb65f86	1518271546	1	trimmed_0	\N
2027-01-10 01:50:36.260393+00	-550852980076375650	71176d85-25de-8165-8ce2-74957c3faba8	1518271546	1	trimmed_2	\N
2027-01-10 01:50:38.826356+00	-4914313463594196742	4b75dad5-b1a5-8b95-af99-07c5386a2572	-972482458	1	digests@2027-01-10T01:50:37.82154Z	\N
2027-01-10 01:50:38.885043+00	-8996752902009757628	53666b05-cf8b-8bc7-abb5-ac550da2a71c	-972482458	1	semel.schedule#805b0dec6b2341f6	\N
2027-01-10 01:50:38.896108+00	-2116099366772143705	f20126c7-9764-8703-933d-bda1a3fac678	-972482458	4	semel.schedule#a74dcdcaf7c64bc6	\N
2027-01-10 01:50:40.701883+00	6313616600335546991	c1d8c44e-c75f-8491-a98c-91f3d6977c00	-2018628731	5	noted_1	\N
2027-01-10 01:50:39.894102+00	4241712397401123103	262c4c6a-0322-8676-9065-fdcff89ca6fd	-972482458	5	digests@2027-01-10T01:50:38.893655Z	\N
2027-01-10 01:50:40.00027+00	224556064601851181	b16f83d1-441f-80ad-b498-b3f823457b7a	1749394230	1	kafka 8L5Tb9pcWilaQOLT60trcA/0/1	\N
2027-01-10 01:50:40.612183+00	-5074368284703888845	a05abcb1-3eff-8ab2-a86b-50c1476ab9f0	456283816	1	card_0	\N
2027-01-10 01:50:40.616736+00	-3267374824529787426	358c757a-0279-8dfd-86ef-aa74d3018e71	456283816	1	card_1	\N
2027-01-10 01:50:40.633941+00	-5074368284703888845	21ab58ed-7b36-86d9-8e6f-f051d623f107	-410123930	5	\N	\N
2027-01-10 01:50:40.70355+00	6313616600335546991	41e786a4-29ed-8875-901e-1922a0d50855	-2018628731	5	noted_kept	\N
2027-01-10 01:50:40.753152+00	6313616600335546991	520e44b0-7971-801c-82e9-d8be85d28af8	-2018628731	3	noted_single	\N
2027-01-10 01:50:40.848143+00	-5074368284703888845	6fd4f4eb-818a-87da-a881-298fe75c36b7	1087596845	5	wire_retried	\N
2027-01-10 01:50:40.857818+00	-5074368284703888845	a8b772ff-2dc9-811a-909c-5e8f334adb75	1087596845	5	wire_unknown	\N
2027-01-10 01:50:42.904303+00	3228309387822731600	9df06491-0caa-8ae8-83d3-113b26c71040	-1878360857	4	feed_1	\N
2027-01-10 01:50:42.907135+00	5367595266021142673	2a7a5a68-dead-8741-bb6c-9e758b8e32d4	-1878360857	4	feed_2	\N
2027-01-10 01:50:42.909433+00	3228309387822731600	784d34fb-960d-8e59-805d-32ca7767c046	-1878360857	4	feed_3	\N
2027-01-10 01:50:42.940388+00	3228309387822731600	870c35e9-4a3c-8fa4-bcb9-f6a6b0648ef2	-1878360857	4	feed_4	\N
2027-01-10 01:50:42.950709+00	3228309387822731600	b3ac928f-2a39-8802-a37c-3c10a9673610	-1878360857	3	feed_0	\N
2027-01-10 01:50:43.043496+00	-5074368284703888845	8d07cd02-3bd8-8184-9617-b485946999bd	-1592937953	5	payout_entered	\N
\.


--
-- Data for Name: rates; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.rates (name_id, next_at, free_at) FROM stdin;
28c6b7f7-1415-8b69-8ae0-51d9fc475ffd	2027-01-10 01:50:45.186896+00	2027-01-10 01:50:45.186896+00
\.


--
-- Data for Name: readings; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.readings (meter, value) FROM stdin;
doubted	0
doubted	1
recognised	0
recognised	1
\.


--
-- Data for Name: relay_leases; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.relay_leases (expires_at, epoch, owner, lo, hi, purging_at) FROM stdin;
-infinity	1	\N	0	3	2027-01-10 01:50:28.985627+00
-infinity	1	\N	4	7	2027-01-10 01:50:28.985627+00
-infinity	1	\N	8	11	2027-01-10 01:50:28.985627+00
-infinity	1	\N	12	15	2027-01-10 01:50:28.985627+00
-infinity	1	\N	16	19	2027-01-10 01:50:28.985627+00
-infinity	1	\N	20	23	2027-01-10 01:50:28.985627+00
-infinity	1	\N	24	27	2027-01-10 01:50:28.985627+00
-infinity	1	\N	28	31	2027-01-10 01:50:28.985627+00
-infinity	1	\N	32	35	2027-01-10 01:50:28.985627+00
-infinity	1	\N	36	39	2027-01-10 01:50:28.985627+00
-infinity	1	\N	40	43	2027-01-10 01:50:28.985627+00
-infinity	1	\N	44	47	2027-01-10 01:50:28.985627+00
-infinity	1	\N	48	51	2027-01-10 01:50:28.985627+00
-infinity	1	\N	52	55	2027-01-10 01:50:28.985627+00
-infinity	1	\N	56	59	2027-01-10 01:50:28.985627+00
-infinity	1	\N	60	63	2027-01-10 01:50:28.985627+00
-infinity	1	\N	64	67	2027-01-10 01:50:28.985627+00
-infinity	1	\N	68	71	2027-01-10 01:50:28.985627+00
-infinity	1	\N	72	75	2027-01-10 01:50:28.985627+00
-infinity	1	\N	76	79	2027-01-10 01:50:28.985627+00
-infinity	1	\N	80	83	2027-01-10 01:50:28.985627+00
-infinity	1	\N	84	87	2027-01-10 01:50:28.985627+00
-infinity	1	\N	88	91	2027-01-10 01:50:28.985627+00
-infinity	1	\N	92	95	2027-01-10 01:50:28.985627+00
-infinity	1	\N	96	99	2027-01-10 01:50:28.985627+00
-infinity	1	\N	100	103	2027-01-10 01:50:28.985627+00
-infinity	1	\N	104	107	2027-01-10 01:50:28.985627+00
-infinity	1	\N	108	111	2027-01-10 01:50:28.985627+00
-infinity	1	\N	112	115	2027-01-10 01:50:28.985627+00
-infinity	1	\N	116	119	2027-01-10 01:50:28.985627+00
-infinity	1	\N	120	123	2027-01-10 01:50:28.985627+00
-infinity	1	\N	124	127	2027-01-10 01:50:28.985627+00
-infinity	1	\N	128	131	2027-01-10 01:50:28.985627+00
-infinity	1	\N	132	135	2027-01-10 01:50:28.985627+00
-infinity	1	\N	136	139	2027-01-10 01:50:28.985627+00
-infinity	1	\N	140	143	2027-01-10 01:50:28.985627+00
-infinity	1	\N	144	147	2027-01-10 01:50:28.985627+00
-infinity	1	\N	148	151	2027-01-10 01:50:28.985627+00
-infinity	1	\N	152	155	2027-01-10 01:50:28.985627+00
-infinity	1	\N	156	159	2027-01-10 01:50:28.985627+00
-infinity	1	\N	160	163	2027-01-10 01:50:28.985627+00
-infinity	1	\N	164	167	2027-01-10 01:50:28.985627+00
-infinity	1	\N	168	171	2027-01-10 01:50:28.985627+00
-infinity	1	\N	172	175	2027-01-10 01:50:28.985627+00
-infinity	1	\N	176	179	2027-01-10 01:50:28.985627+00
-infinity	1	\N	180	183	2027-01-10 01:50:28.985627+00
-infinity	1	\N	184	187	2027-01-10 01:50:28.985627+00
-infinity	1	\N	188	191	2027-01-10 01:50:28.985627+00
-infinity	1	\N	192	195	2027-01-10 01:50:28.985627+00
-infinity	1	\N	196	199	2027-01-10 01:50:28.985627+00
-infinity	1	\N	200	203	2027-01-10 01:50:28.985627+00
-infinity	1	\N	204	207	2027-01-10 01:50:28.985627+00
-infinity	1	\N	208	211	2027-01-10 01:50:28.985627+00
-infinity	1	\N	212	215	2027-01-10 01:50:28.985627+00
-infinity	1	\N	216	219	2027-01-10 01:50:28.985627+00
-infinity	1	\N	220	223	2027-01-10 01:50:28.985627+00
-infinity	1	\N	224	227	2027-01-10 01:50:28.985627+00
-infinity	1	\N	228	231	2027-01-10 01:50:28.985627+00
-infinity	1	\N	232	235	2027-01-10 01:50:28.985627+00
-infinity	1	\N	236	239	2027-01-10 01:50:28.985627+00
-infinity	1	\N	240	243	2027-01-10 01:50:28.985627+00
-infinity	1	\N	244	247	2027-01-10 01:50:28.985627+00
-infinity	1	\N	248	251	2027-01-10 01:50:28.985627+00
-infinity	1	\N	252	255	2027-01-10 01:50:28.985627+00
\.


--
-- Data for Name: relays; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.relays (alive_until, started_at, id, name) FROM stdin;
\.


--
-- Data for Name: responses; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.responses (created_at, keep_until, fingerprint, status, idempotency_key, scope, api, route, response, response_codec) FROM stdin;
2027-01-10 01:50:35.404846+00	2116-12-19 01:50:35.404846+00	009b24a0-e291-8316-9cb0-8c26eb960446	201	request_1	\\x616e6e	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a7b2262223a20322c202261223a20317d	\N
2027-01-10 01:50:35.410707+00	2116-12-19 01:50:35.410707+00	359f8bac-3f51-8555-a8e8-4dcad8bc8298	201	request_1	\\x62656e	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a623d25333226613d31	\N
2027-01-10 01:50:35.414998+00	2116-12-19 01:50:35.414998+00	20c0439a-2b41-8099-8b99-02644174fe7b	201	request_1	\\x636c656f	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a2d2d780d0a436f6e74656e742d446973706f736974696f6e3a20666f726d2d646174613b206e616d653d610d0a0d0a310d0a2d2d782d2d0d0a	\N
2027-01-10 01:50:35.417241+00	2116-12-19 01:50:35.417241+00	4dedf69e-3f4c-8d09-a8e4-0dad4742283e	402	request_1	\\x616e6e	cards	POST /cards	\\x7d313a226e227b0a0a22646e6f63657322202274737269662220226b6e694c22	key_1
2027-01-10 01:50:35.675717+00	2116-12-19 01:50:35.675717+00	288ee78e-b419-8881-827b-db6c84222163	201	request_1	\\x616e6e	quotes	POST	\\x224964656d706f74656e742d5265706c6179656422202237313433343936372d373036392d383366632d613039352d663466326561653635393762220a0a616e6e	\N
2027-01-10 01:50:35.676723+00	2116-12-19 01:50:35.676723+00	b047c025-caf4-86f4-90b0-2dfdd29fec94	201	request_1	\\x62656e	quotes	POST	\\x0a62656e	\N
2027-01-10 01:50:35.677597+00	2116-12-19 01:50:35.677596+00	1f67367d-90ac-8b91-8178-bd6570310ba6	201	request_1	\\x636c656f	quotes	POST	\\x0a636c656f	\N
2027-01-10 01:50:35.678363+00	2027-01-10 01:50:35.678362+00	24ca1b33-a87b-89c9-8738-8c7b53bd7006	201	NDI5NIIJEJWQTTWP3G2LXOOQZG	\\x6775657374	quotes	POST	\\x0a	\N
2027-01-10 01:50:29.418321+00	2116-12-19 01:50:29.418321+00	7b9c0bb6-99e2-85d3-a0cd-20fc807052e5	402	request_1	\\x646f7261	cards	POST /cards	\\x0a	\N
\.


--
-- Data for Name: schema_migrations; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.schema_migrations (version, name, oldest_binary, applied_at) FROM stdin;
1	create_tables	1	2027-01-10 01:50:28.963264+00
2	create_outbox	1	2027-01-10 01:50:28.982687+00
3	add_purge_turns	1	2027-01-10 01:50:28.988351+00
4	create_inbox	1	2027-01-10 01:50:28.998226+00
5	create_calls	1	2027-01-10 01:50:29.009014+00
6	add_outbox_functions	1	2027-01-10 01:50:29.01268+00
7	create_archive_batches	1	2027-01-10 01:50:29.019134+00
8	add_variant	1	2027-01-10 01:50:29.021224+00
9	add_checks	1	2027-01-10 01:50:29.024828+00
10	validate_checks	1	2027-01-10 01:50:29.028721+00
11	create_activity	1	2027-01-10 01:50:29.060023+00
12	group_dead_letters	1	2027-01-10 01:50:29.095068+00
13	record_decisions	1	2027-01-10 01:50:29.116184+00
14	notice_losses	1	2027-01-10 01:50:29.127347+00
15	add_provider_retention	1	2027-01-10 01:50:29.129828+00
16	pause_consumers	1	2027-01-10 01:50:29.131714+00
17	watch_consumers	1	2027-01-10 01:50:29.134348+00
18	keep_causes_and_results	1	2027-01-10 01:50:29.139881+00
19	create_alarms	1	2027-01-10 01:50:29.144045+00
20	keep_error_bodies	1	2027-01-10 01:50:29.145678+00
21	create_responses	1	2027-01-10 01:50:29.150474+00
22	create_timers	1	2027-01-10 01:50:29.158723+00
23	index_waiting_messages	1	2027-01-10 01:50:29.161156+00
24	add_buckets	1	2027-01-10 01:50:29.163352+00
25	share_purges	1	2027-01-10 01:50:29.165044+00
26	notice_deletions	1	2027-01-10 01:50:29.167502+00
27	add_lines	1	2027-01-10 01:50:29.171414+00
28	add_timer_keys	1	2027-01-10 01:50:29.191709+00
29	add_call_keys	1	2027-01-10 01:50:29.199648+00
30	remember_destination	1	2027-01-10 01:50:29.208165+00
31	drop_set_timer	1	2027-01-10 01:50:29.210787+00
32	create_rates	1	2027-01-10 01:50:29.217753+00
33	redact_mismatch_calls	1	2027-01-10 01:50:29.221196+00
34	mark_entered_results	1	2027-01-10 01:50:29.22568+00
35	mark_entered_outcomes	1	2027-01-10 01:50:29.228817+00
\.


--
-- Data for Name: timers; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.timers (seq, due_at, set_at, fingerprint, message_id, consumer_id, message_text, message_type, correlation_id, causation_id, key_id, payload, key_hash, key_lock, key, name, traceparent, tracestate) FROM stdin;
1000000000000003	2027-01-10 01:50:35.39078+00	2027-01-10 01:50:35.391465+00	7056254654356173686	a9c36b65-1a7a-8451-94fd-5d479a24fea2	-1172642980	timer_due	remind	\N	\N	\N	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N
1000000000000005	2116-12-19 01:50:35.394378+00	2027-01-10 01:50:35.394598+00	7056254654356173686	3e650d46-f90e-8dab-b836-da29b9d2eea7	-1172642980	timer_to_cancel	remind	\N	\N	\N	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N
1000000000000006	2116-12-19 01:50:35.397925+00	2027-01-10 01:50:35.39818+00	7056254654356173686	f4fe4d9a-025d-8ae3-b3d1-06c915ad5d68	-1172642980	timer_to_move	remind	\N	\N	\N	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N
1000000000000007	2116-12-19 01:50:35.401488+00	2027-01-10 01:50:35.401678+00	1891691111406525791	e25137e0-9b05-8e1e-9041-4bca9cf800a6	-1172642980	timer_encoded	remind	talk_1	sets_timer	key_1	\\x7d313a226e227b	\N	\N	\N	\N	\N	\N
1000000000000011	2027-01-10 01:50:35.668891+00	2027-01-10 01:50:35.66972+00	-2279699873362279414	d8aa9b3b-8ff7-8a83-bc74-5679e568e441	-371988206	plan_3_due#8ba19f7c5f0f89a0	renew	subscribed	subscribed	key_1	\\x7d313a226e227b	-5847817826197339660	-3210840113942132959	\\x706c616e	plan_3_due	00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01	shop=1
1000000000000012	2116-12-19 01:50:35.670817+00	2027-01-10 01:50:35.671371+00	-2279699873362279414	f94a7114-192c-8afb-9939-c6e1913cfe05	-371988206	plan_4_to_run#8789cff2fa5483d4	renew	subscribed	subscribed	key_1	\\x7d313a226e227b	-5847817826197339660	-3210840113942132959	\\x706c616e	plan_4_to_run	00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01	shop=1
1000000000000013	2116-12-19 01:50:35.672535+00	2027-01-10 01:50:35.673265+00	-2279699873362279414	83afd7c4-271f-813b-b839-b1c45bc2b5ce	-371988206	plan_5_to_move#b76913913dae2745	renew	subscribed	subscribed	key_1	\\x7d313a226e227b	-5847817826197339660	-3210840113942132959	\\x706c616e	plan_5_to_move	00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01	shop=1
1000000000000014	2116-12-19 01:50:35.673939+00	2027-01-10 01:50:35.674294+00	-2279699873362279414	12e1cc4b-12e7-8fd2-8421-eeaf2ba7bdc2	-371988206	plan_6_to_cancel#9dffb11c1c01bfe8	renew	subscribed	subscribed	key_1	\\x7d313a226e227b	-5847817826197339660	-3210840113942132959	\\x706c616e	plan_6_to_cancel	00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01	shop=1
1000000000000019	2116-12-19 03:30:00+00	2027-01-10 01:50:38.89613+00	-2116099366772143705	f20126c7-9764-8703-933d-bda1a3fac678	-972482458	semel.schedule#a74dcdcaf7c64bc6	semel.schedule	\N	\N	\N	\\x5b22323032372d30312d31305430313a35303a33382e3839333635355a222c22323131362d31322d31395430333a33303a30305a225d	\N	\N	\N	semel.schedule	\N	\N
\.


--
-- Name: activity_messages_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.activity_messages_id_seq', 54, true);


--
-- Name: dead_letter_changes_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_changes_seq_seq', 204, true);


--
-- Name: dead_letter_edits_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_edits_id_seq', 3, true);


--
-- Name: dead_letter_jobs_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_jobs_id_seq', 9, true);


--
-- Name: dead_letters_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letters_id_seq', 41, true);


--
-- Name: decisions_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.decisions_id_seq', 49, true);


--
-- Name: inbox_messages_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.inbox_messages_seq_seq', 70, true);


--
-- Name: outbox_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.outbox_seq_seq', 55, true);


--
-- Name: postings_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.postings_seq_seq', 53, true);


--
-- Name: timers_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.timers_seq_seq', 1000000000000019, true);


--
-- Name: activity_alarms activity_alarms_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.activity_alarms
    ADD CONSTRAINT activity_alarms_pkey PRIMARY KEY (consumer, kind, subject, reason);


--
-- Name: activity_figures activity_figures_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.activity_figures
    ADD CONSTRAINT activity_figures_pkey PRIMARY KEY (consumer_id, minute);


--
-- Name: activity_messages activity_messages_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.activity_messages
    ADD CONSTRAINT activity_messages_pkey PRIMARY KEY (message_id, consumer_id, id);


--
-- Name: activity_outbox activity_outbox_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.activity_outbox
    ADD CONSTRAINT activity_outbox_pkey PRIMARY KEY (minute, aggregatetype);


--
-- Name: activity_pauses activity_pauses_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.activity_pauses
    ADD CONSTRAINT activity_pauses_pkey PRIMARY KEY (process_id, number);


--
-- Name: activity_processes activity_processes_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.activity_processes
    ADD CONSTRAINT activity_processes_pkey PRIMARY KEY (id);


--
-- Name: archive_batches archive_batches_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.archive_batches
    ADD CONSTRAINT archive_batches_pkey PRIMARY KEY (id);


--
-- Name: attempt_journal attempt_journal_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.attempt_journal
    ADD CONSTRAINT attempt_journal_pkey PRIMARY KEY (consumer_id, message_id);


--
-- Name: calls calls_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.calls
    ADD CONSTRAINT calls_pkey PRIMARY KEY (consumer_id, message_id, step);


--
-- Name: consumers consumers_name_key; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.consumers
    ADD CONSTRAINT consumers_name_key UNIQUE (name);


--
-- Name: consumers consumers_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.consumers
    ADD CONSTRAINT consumers_pkey PRIMARY KEY (id);


--
-- Name: dead_letter_backlog dead_letter_backlog_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_backlog
    ADD CONSTRAINT dead_letter_backlog_pkey PRIMARY KEY (id);


--
-- Name: dead_letter_changes dead_letter_changes_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_changes
    ADD CONSTRAINT dead_letter_changes_pkey PRIMARY KEY (seq);


--
-- Name: dead_letter_edits dead_letter_edits_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_edits
    ADD CONSTRAINT dead_letter_edits_pkey PRIMARY KEY (dead_letter_id, id);


--
-- Name: dead_letter_entries dead_letter_entries_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_entries
    ADD CONSTRAINT dead_letter_entries_pkey PRIMARY KEY (id);


--
-- Name: dead_letter_groups dead_letter_groups_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_groups
    ADD CONSTRAINT dead_letter_groups_pkey PRIMARY KEY (group_id, kind_id);


--
-- Name: dead_letter_job_items dead_letter_job_items_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_job_items
    ADD CONSTRAINT dead_letter_job_items_pkey PRIMARY KEY (job_id, letter_id);


--
-- Name: dead_letter_jobs dead_letter_jobs_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_jobs
    ADD CONSTRAINT dead_letter_jobs_pkey PRIMARY KEY (id);


--
-- Name: dead_letter_jobs dead_letter_jobs_selection_hash_key; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_jobs
    ADD CONSTRAINT dead_letter_jobs_selection_hash_key UNIQUE (selection_hash);


--
-- Name: dead_letter_kinds dead_letter_kinds_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_kinds
    ADD CONSTRAINT dead_letter_kinds_pkey PRIMARY KEY (id);


--
-- Name: dead_letter_minutes dead_letter_minutes_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letter_minutes
    ADD CONSTRAINT dead_letter_minutes_pkey PRIMARY KEY (group_id, minute);


--
-- Name: dead_letters dead_letters_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.dead_letters
    ADD CONSTRAINT dead_letters_pkey PRIMARY KEY (id);


--
-- Name: decisions decisions_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.decisions
    ADD CONSTRAINT decisions_pkey PRIMARY KEY (id);


--
-- Name: inbox_messages inbox_messages_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.inbox_messages
    ADD CONSTRAINT inbox_messages_pkey PRIMARY KEY (consumer_id, message_id);


--
-- Name: key_versions key_versions_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.key_versions
    ADD CONSTRAINT key_versions_pkey PRIMARY KEY (consumer_id, key_id);


--
-- Name: losses losses_gap_key; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.losses
    ADD CONSTRAINT losses_gap_key UNIQUE (consumer_id, source, topic, topic_id, partition, to_offset, deleted);


--
-- Name: losses losses_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.losses
    ADD CONSTRAINT losses_pkey PRIMARY KEY (id);


--
-- Name: objects objects_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.objects
    ADD CONSTRAINT objects_pkey PRIMARY KEY (name);


--
-- Name: outbox_destination outbox_destination_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.outbox_destination
    ADD CONSTRAINT outbox_destination_pkey PRIMARY KEY (only_row);


--
-- Name: outbox outbox_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.outbox
    ADD CONSTRAINT outbox_pkey PRIMARY KEY (id);


--
-- Name: partition_offsets partition_offsets_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.partition_offsets
    ADD CONSTRAINT partition_offsets_pkey PRIMARY KEY (consumer_id, source, topic, topic_id, partition);


--
-- Name: postings postings_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.postings
    ADD CONSTRAINT postings_pkey PRIMARY KEY (seq);


--
-- Name: processed_messages processed_messages_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.processed_messages
    ADD CONSTRAINT processed_messages_pkey PRIMARY KEY (consumer_id, message_id);


--
-- Name: rates rates_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.rates
    ADD CONSTRAINT rates_pkey PRIMARY KEY (name_id);


--
-- Name: relay_leases relay_leases_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.relay_leases
    ADD CONSTRAINT relay_leases_pkey PRIMARY KEY (lo);


--
-- Name: relays relays_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.relays
    ADD CONSTRAINT relays_pkey PRIMARY KEY (id);


--
-- Name: responses responses_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.responses
    ADD CONSTRAINT responses_pkey PRIMARY KEY (idempotency_key, scope, api);


--
-- Name: schema_migrations schema_migrations_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.schema_migrations
    ADD CONSTRAINT schema_migrations_pkey PRIMARY KEY (version);


--
-- Name: timers timers_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.timers
    ADD CONSTRAINT timers_pkey PRIMARY KEY (consumer_id, message_id);


--
-- Name: activity_figures_keep_until_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX activity_figures_keep_until_idx ON semel.activity_figures USING btree (keep_until);


--
-- Name: activity_messages_correlation_id_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX activity_messages_correlation_id_id_idx ON semel.activity_messages USING btree ("left"(correlation_id, 255) COLLATE "C", id) WHERE (correlation_id IS NOT NULL);


--
-- Name: activity_messages_keep_until_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX activity_messages_keep_until_idx ON semel.activity_messages USING btree (keep_until);


--
-- Name: activity_messages_key_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX activity_messages_key_id_idx ON semel.activity_messages USING btree (SUBSTRING(key FROM 1 FOR 255), id) WHERE (key IS NOT NULL);


--
-- Name: activity_pauses_keep_until_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX activity_pauses_keep_until_idx ON semel.activity_pauses USING btree (keep_until);


--
-- Name: activity_processes_consumer_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX activity_processes_consumer_id_idx ON semel.activity_processes USING btree (consumer_id);


--
-- Name: activity_processes_keep_until_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX activity_processes_keep_until_idx ON semel.activity_processes USING btree (keep_until);


--
-- Name: archive_batches_open_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE UNIQUE INDEX archive_batches_open_idx ON semel.archive_batches USING btree ((true)) WHERE (done_at IS NULL);


--
-- Name: calls_key_hash_created_at_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX calls_key_hash_created_at_idx ON semel.calls USING btree (key_hash, created_at) WHERE (key_hash <> 0);


--
-- Name: calls_open_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX calls_open_idx ON semel.calls USING btree (consumer_id, message_id) WHERE (state = ANY (ARRAY[1, 4]));


--
-- Name: dead_letter_entries_group_id_died_at_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letter_entries_group_id_died_at_id_idx ON semel.dead_letter_entries USING btree (group_id, died_at, id) WHERE (group_id IS NOT NULL);


--
-- Name: dead_letter_entries_group_id_kind_id_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letter_entries_group_id_kind_id_id_idx ON semel.dead_letter_entries USING btree (group_id, kind_id, id) WHERE (group_id IS NOT NULL);


--
-- Name: dead_letter_entries_kind_id_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letter_entries_kind_id_id_idx ON semel.dead_letter_entries USING btree (kind_id, id);


--
-- Name: dead_letter_job_items_job_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letter_job_items_job_id_idx ON semel.dead_letter_job_items USING btree (job_id) WHERE (waiting_as IS NOT NULL);


--
-- Name: dead_letter_jobs_filter_hash_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE UNIQUE INDEX dead_letter_jobs_filter_hash_idx ON semel.dead_letter_jobs USING btree (filter_hash) WHERE (state = 'running'::text);


--
-- Name: dead_letter_minutes_minute_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letter_minutes_minute_idx ON semel.dead_letter_minutes USING btree (minute);


--
-- Name: dead_letters_consumer_id_message_id_fingerprint_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE UNIQUE INDEX dead_letters_consumer_id_message_id_fingerprint_idx ON semel.dead_letters USING btree (consumer_id, message_id, fingerprint) WHERE (reason = 'mismatch'::text);


--
-- Name: dead_letters_consumer_id_message_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE UNIQUE INDEX dead_letters_consumer_id_message_id_idx ON semel.dead_letters USING btree (consumer_id, message_id) WHERE (reason <> 'mismatch'::text);


--
-- Name: dead_letters_correlation_id_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letters_correlation_id_id_idx ON semel.dead_letters USING btree ("left"(correlation_id, 255) COLLATE "C", id) WHERE (correlation_id IS NOT NULL);


--
-- Name: dead_letters_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letters_id_idx ON semel.dead_letters USING btree (id DESC) WHERE (state = 'open'::text);


--
-- Name: dead_letters_key_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letters_key_id_idx ON semel.dead_letters USING btree (SUBSTRING(key FROM 1 FOR 255), id) WHERE (key IS NOT NULL);


--
-- Name: dead_letters_resolved_at_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letters_resolved_at_idx ON semel.dead_letters USING btree (resolved_at) WHERE (resolved_at IS NOT NULL);


--
-- Name: dead_letters_timer_causation_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX dead_letters_timer_causation_id_idx ON semel.dead_letters USING btree ("left"(causation_id, 255) COLLATE "C", ((state = 'open'::text))) WHERE ((origin_transport = 'timer'::text) AND (causation_id IS NOT NULL));


--
-- Name: decisions_event_id_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX decisions_event_id_id_idx ON semel.decisions USING btree (event_id, id) WHERE (event_id IS NOT NULL);


--
-- Name: decisions_message_id_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX decisions_message_id_id_idx ON semel.decisions USING btree (message_id, id) WHERE (message_id IS NOT NULL);


--
-- Name: inbox_messages_behind_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX inbox_messages_behind_idx ON semel.inbox_messages USING btree (consumer_id, key_hash, seq) WHERE ((ready_at IS NULL) AND (parked_at IS NULL) AND (key_hash IS NOT NULL));


--
-- Name: inbox_messages_consumer_id_key_hash_seq_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX inbox_messages_consumer_id_key_hash_seq_idx ON semel.inbox_messages USING btree (consumer_id, key_hash, seq) WHERE (key_hash IS NOT NULL);


--
-- Name: inbox_messages_consumer_id_ready_at_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX inbox_messages_consumer_id_ready_at_idx ON semel.inbox_messages USING btree (consumer_id, ready_at) WHERE (ready_at IS NOT NULL);


--
-- Name: inbox_messages_correlation_id_seq_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX inbox_messages_correlation_id_seq_idx ON semel.inbox_messages USING btree ("left"(correlation_id, 255) COLLATE "C", seq) WHERE (correlation_id IS NOT NULL);


--
-- Name: inbox_messages_dead_letter_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX inbox_messages_dead_letter_id_idx ON semel.inbox_messages USING btree (dead_letter_id) WHERE (dead_letter_id IS NOT NULL);


--
-- Name: inbox_messages_line_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX inbox_messages_line_idx ON semel.inbox_messages USING btree (consumer_id, waits_for, waits_until, seq) WHERE ((waits_for IS NOT NULL) AND (ready_at IS NOT NULL));


--
-- Name: inbox_messages_line_key_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX inbox_messages_line_key_idx ON semel.inbox_messages USING btree (consumer_id, key_hash, seq) WHERE ((waits_for IS NOT NULL) AND (key_hash IS NOT NULL) AND (parked_at IS NULL));


--
-- Name: inbox_messages_timer_causation_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX inbox_messages_timer_causation_id_idx ON semel.inbox_messages USING btree ("left"(causation_id, 255) COLLATE "C") WHERE ((origin_transport = 'timer'::text) AND (causation_id IS NOT NULL));


--
-- Name: key_versions_consumer_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX key_versions_consumer_id_idx ON semel.key_versions USING btree (consumer_id) WHERE (gaps > 0);


--
-- Name: outbox_blocked_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX outbox_blocked_idx ON semel.outbox USING btree (shard, seq) WHERE ((published_at IS NULL) AND (discarded_at IS NULL) AND ((next_attempt_at IS NOT NULL) OR (quarantined_at IS NOT NULL)));


--
-- Name: outbox_causation_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX outbox_causation_id_idx ON semel.outbox USING btree ("left"(causation_id, 255) COLLATE "C") WHERE (causation_id IS NOT NULL);


--
-- Name: outbox_ready_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX outbox_ready_idx ON semel.outbox USING btree (seq, shard) WHERE ((published_at IS NULL) AND (next_attempt_at IS NULL) AND (quarantined_at IS NULL) AND (discarded_at IS NULL));


--
-- Name: responses_keep_until_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX responses_keep_until_idx ON semel.responses USING btree (keep_until);


--
-- Name: timers_causation_id_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX timers_causation_id_idx ON semel.timers USING btree ("left"(causation_id, 255) COLLATE "C") WHERE (causation_id IS NOT NULL);


--
-- Name: timers_consumer_id_due_at_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX timers_consumer_id_due_at_idx ON semel.timers USING btree (consumer_id, due_at) WHERE isfinite(due_at);


--
-- Name: timers_correlation_id_seq_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX timers_correlation_id_seq_idx ON semel.timers USING btree ("left"(correlation_id, 255) COLLATE "C", seq) WHERE (correlation_id IS NOT NULL);


--
-- Name: timers_key_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX timers_key_idx ON semel.timers USING btree (consumer_id, key_hash, due_at) WHERE (key_hash IS NOT NULL);


--
-- Name: timers_name_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE UNIQUE INDEX timers_name_idx ON semel.timers USING btree (name, consumer_id) WHERE (name IS NOT NULL);


--
-- Name: timers_seq_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX timers_seq_idx ON semel.timers USING btree (seq);


--
-- Name: activity_figures activity_figures_purged; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER activity_figures_purged AFTER DELETE ON semel.activity_figures REFERENCING OLD TABLE AS deleted FOR EACH STATEMENT EXECUTE FUNCTION semel.activity_figures_purged();


--
-- Name: activity_processes activity_processes_purged; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER activity_processes_purged AFTER DELETE ON semel.activity_processes REFERENCING OLD TABLE AS deleted FOR EACH STATEMENT EXECUTE FUNCTION semel.activity_processes_purged();


--
-- Name: dead_letters dead_letters_bodies_purged; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_bodies_purged AFTER DELETE ON semel.dead_letters REFERENCING OLD TABLE AS deleted FOR EACH STATEMENT EXECUTE FUNCTION semel.error_bodies_purged();


--
-- Name: dead_letters dead_letters_bodies_redacted; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_bodies_redacted AFTER UPDATE OF redacted_at ON semel.dead_letters FOR EACH ROW WHEN ((new.redacted_at IS NOT NULL)) EXECUTE FUNCTION semel.error_bodies_purged();


--
-- Name: dead_letters dead_letters_decided; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_decided AFTER UPDATE OF decided_by ON semel.dead_letters FOR EACH ROW WHEN (((new.state = 'discarded'::text) OR ((new.state = 'replaying'::text) AND (old.state <> 'replaying'::text)))) EXECUTE FUNCTION semel.dead_letters_decided();


--
-- Name: dead_letters dead_letters_deleted; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_deleted AFTER DELETE ON semel.dead_letters REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION semel.dead_letters_changed();


--
-- Name: dead_letters dead_letters_emptied; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_emptied AFTER TRUNCATE ON semel.dead_letters FOR EACH STATEMENT EXECUTE FUNCTION semel.dead_letters_purged();


--
-- Name: dead_letters dead_letters_inserted; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_inserted AFTER INSERT ON semel.dead_letters REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION semel.dead_letters_changed();


--
-- Name: dead_letters dead_letters_purged; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_purged AFTER DELETE ON semel.dead_letters REFERENCING OLD TABLE AS deleted FOR EACH STATEMENT EXECUTE FUNCTION semel.dead_letters_purged();


--
-- Name: dead_letters dead_letters_redacted; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_redacted AFTER UPDATE OF redacted_at ON semel.dead_letters FOR EACH ROW WHEN ((new.redacted_at IS NOT NULL)) EXECUTE FUNCTION semel.dead_letters_purged();


--
-- Name: dead_letters dead_letters_removed; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_removed AFTER INSERT ON semel.dead_letters FOR EACH ROW WHEN ((new.state = 'discarded'::text)) EXECUTE FUNCTION semel.dead_letters_decided();


--
-- Name: dead_letters dead_letters_replayed; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE CONSTRAINT TRIGGER dead_letters_replayed AFTER UPDATE OF state ON semel.dead_letters DEFERRABLE INITIALLY DEFERRED FOR EACH ROW WHEN (((old.state = 'replaying'::text) AND (new.state <> 'replaying'::text))) EXECUTE FUNCTION semel.dead_letters_replayed();


--
-- Name: dead_letters dead_letters_truncated; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_truncated AFTER TRUNCATE ON semel.dead_letters FOR EACH STATEMENT EXECUTE FUNCTION semel.dead_letters_changed();


--
-- Name: dead_letters dead_letters_updated; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_updated AFTER UPDATE ON semel.dead_letters REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION semel.dead_letters_changed();


--
-- Name: timers timer_moved; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER timer_moved AFTER DELETE ON semel.timers FOR EACH ROW WHEN (((old.key_hash IS NOT NULL) OR (old.traceparent IS NOT NULL))) EXECUTE FUNCTION semel.timer_moved();


--
-- Name: FUNCTION activity_figures_purged(); Type: ACL; Schema: semel; Owner: -
--

REVOKE ALL ON FUNCTION semel.activity_figures_purged() FROM PUBLIC;


--
-- Name: FUNCTION activity_processes_purged(); Type: ACL; Schema: semel; Owner: -
--

REVOKE ALL ON FUNCTION semel.activity_processes_purged() FROM PUBLIC;


--
-- Name: FUNCTION dead_letters_changed(); Type: ACL; Schema: semel; Owner: -
--

REVOKE ALL ON FUNCTION semel.dead_letters_changed() FROM PUBLIC;


--
-- Name: FUNCTION dead_letters_decided(); Type: ACL; Schema: semel; Owner: -
--

REVOKE ALL ON FUNCTION semel.dead_letters_decided() FROM PUBLIC;


--
-- Name: FUNCTION dead_letters_purged(); Type: ACL; Schema: semel; Owner: -
--

REVOKE ALL ON FUNCTION semel.dead_letters_purged() FROM PUBLIC;


--
-- Name: FUNCTION dead_letters_replayed(); Type: ACL; Schema: semel; Owner: -
--

REVOKE ALL ON FUNCTION semel.dead_letters_replayed() FROM PUBLIC;


--
-- Name: FUNCTION error_bodies_purged(); Type: ACL; Schema: semel; Owner: -
--

REVOKE ALL ON FUNCTION semel.error_bodies_purged() FROM PUBLIC;


--
-- Name: FUNCTION timer_moved(); Type: ACL; Schema: semel; Owner: -
--

REVOKE ALL ON FUNCTION semel.timer_moved() FROM PUBLIC;


--
-- PostgreSQL database dump complete
--


