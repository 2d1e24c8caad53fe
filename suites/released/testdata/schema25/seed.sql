-- made by 'released seed' at fa78e7c0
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
        WHERE c.consumer_id = NEW.consumer_id AND c.message_id = NEW.message_id AND c.error_body IS NOT NULL;
    ELSE
        UPDATE "semel".calls AS c
        SET error_body_at = NULL, error_body = NULL, error_body_codec = NULL
        WHERE c.ctid = ANY (ARRAY(
            SELECT k.ctid
            FROM deleted AS d
            CROSS JOIN LATERAL ( -- one index lookup per letter: OFFSET prevents a scan of all calls
                SELECT ctid FROM "semel".calls
                WHERE consumer_id = d.consumer_id AND message_id = d.message_id AND error_body IS NOT NULL
                OFFSET 0
            ) AS k
            WHERE d.reason <> 'mismatch'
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
-- Name: set_timer(integer, text, uuid, text, text, timestamp with time zone, bigint, text, text, text, text, bytea); Type: FUNCTION; Schema: semel; Owner: -
--

CREATE FUNCTION semel.set_timer(consumer integer, consumer_name text, timer uuid, timer_text text, record_text text, new_due_at timestamp with time zone, new_fingerprint bigint, new_type text, new_correlation text, new_causation text, new_key_id text, new_payload bytea) RETURNS boolean
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog'
    SET enable_seqscan TO 'off'
    AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM "semel".consumers AS c WHERE c.id = consumer AND c.name = consumer_name) THEN
        INSERT INTO "semel".consumers (id, name) VALUES (consumer, consumer_name) ON CONFLICT DO NOTHING;
        IF NOT EXISTS (SELECT FROM "semel".consumers AS c WHERE c.id = consumer AND c.name = consumer_name) THEN
            RAISE unique_violation USING MESSAGE = 'another consumer has the number of this name: choose another name';
        END IF;
    END IF;

    FOR round IN 1..100 LOOP
        UPDATE "semel".timers AS t
        SET due_at = new_due_at, set_at = clock_timestamp(), fingerprint = new_fingerprint,
            message_type = new_type, correlation_id = new_correlation, causation_id = new_causation,
            key_id = new_key_id, payload = new_payload
        WHERE t.consumer_id = consumer
            AND t.message_id = timer
            AND t.due_at > clock_timestamp();
        IF FOUND THEN
            UPDATE "semel".processed_messages AS p
            SET fingerprint = new_fingerprint
            WHERE p.consumer_id = consumer
                AND p.message_id = timer
                AND p.fingerprint IS DISTINCT FROM new_fingerprint;
            RETURN true;
        END IF;

        -- The read comes first, because the claim would wait for a worker that handles the timer.
        IF coalesce(
            (SELECT t.due_at <= clock_timestamp() FROM "semel".timers AS t WHERE t.consumer_id = consumer AND t.message_id = timer),
            EXISTS (SELECT FROM "semel".processed_messages AS p WHERE p.consumer_id = consumer AND p.message_id = timer)
        ) THEN
            RETURN false;
        END IF;

        INSERT INTO "semel".processed_messages (consumer_id, message_id, message_text, fingerprint, outcome)
        VALUES (consumer, timer, record_text, new_fingerprint, 4) -- stored
        ON CONFLICT (consumer_id, message_id) DO NOTHING;
        IF FOUND THEN
            INSERT INTO "semel".timers (consumer_id, message_id, message_text, due_at, fingerprint, message_type, correlation_id, causation_id, key_id, payload)
            VALUES (consumer, timer, timer_text, new_due_at, new_fingerprint, new_type, new_correlation, new_causation, new_key_id, new_payload);
            EXIT WHEN NOT FOUND;
            RETURN true;
        END IF;
    END LOOP;
    RAISE EXCEPTION 'a trigger, rule or policy dropped the timer or its record';
END
$$;


--
-- Name: FUNCTION set_timer(consumer integer, consumer_name text, timer uuid, timer_text text, record_text text, new_due_at timestamp with time zone, new_fingerprint bigint, new_type text, new_correlation text, new_causation text, new_key_id text, new_payload bytea); Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON FUNCTION semel.set_timer(consumer integer, consumer_name text, timer uuid, timer_text text, record_text text, new_due_at timestamp with time zone, new_fingerprint bigint, new_type text, new_correlation text, new_causation text, new_key_id text, new_payload bytea) IS 'Sets or moves a timer, for inbox.Timers. False: the timer is due, or its id has a record.';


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
    CONSTRAINT losses_decision_check CHECK (((decision = 'accept'::text) OR ((decision = 'go_back'::text) AND (to_offset IS NOT NULL)))),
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
-- Name: objects; Type: TABLE; Schema: semel; Owner: -
--

CREATE TABLE semel.objects (
    name text NOT NULL,
    data bytea NOT NULL
);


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
    topic_id text NOT NULL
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
    NULL::text AS key,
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
2026-12-29 15:02:50.407893+00	2026-12-29 15:02:50.407893+00	2026-12-29 15:02:51.443756+00	2027-01-05 15:02:51.49293+00	3	f	imports	no_effect			
2026-12-29 15:02:54.642301+00	2026-12-29 15:02:54.642301+00	2026-12-29 15:02:54.642301+00	2027-01-05 15:02:54.732444+00	1	f	charges	no_effect			
2026-12-29 15:02:46.168562+00	2026-12-29 15:02:46.168562+00	2026-12-29 15:02:46.337619+00	2027-01-05 15:02:56.170393+00	9	f	ledger	no_effect			
2026-12-29 15:02:56.939888+00	2026-12-29 15:02:56.939888+00	2026-12-29 15:02:56.939888+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	adyen		
2026-12-29 15:02:56.949121+00	2026-12-29 15:02:56.949121+00	2026-12-29 15:02:56.960984+00	2027-01-05 15:02:57.843645+00	2	f	payments	no_effect	adyen-platform		
2026-12-29 15:02:56.982534+00	2026-12-29 15:02:56.982534+00	2026-12-29 15:02:56.982534+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	checkout		
2026-12-29 15:02:56.987517+00	2026-12-29 15:02:56.987517+00	2026-12-29 15:02:56.987517+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	github		
2026-12-29 15:02:56.99479+00	2026-12-29 15:02:56.99479+00	2026-12-29 15:02:56.99479+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	gocardless		
2026-12-29 15:02:57.002506+00	2026-12-29 15:02:57.002506+00	2026-12-29 15:02:57.002506+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	mollie		
2026-12-29 15:02:57.01476+00	2026-12-29 15:02:57.01476+00	2026-12-29 15:02:57.01476+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	paddle		
2026-12-29 15:02:57.036667+00	2026-12-29 15:02:57.036667+00	2026-12-29 15:02:57.036667+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	paypal		
2026-12-29 15:02:57.041955+00	2026-12-29 15:02:57.041955+00	2026-12-29 15:02:57.041955+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	razorpay		
2026-12-29 15:02:57.050517+00	2026-12-29 15:02:57.050517+00	2026-12-29 15:02:57.050517+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	shopify		
2026-12-29 15:02:57.0638+00	2026-12-29 15:02:57.0638+00	2026-12-29 15:02:57.0638+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	square		
2026-12-29 15:02:57.076684+00	2026-12-29 15:02:57.076684+00	2026-12-29 15:02:57.076684+00	2027-01-05 15:02:57.843645+00	1	f	payments	no_effect	standard		
2026-12-29 15:02:57.079895+00	2026-12-29 15:02:57.079895+00	2026-12-29 15:02:57.087223+00	2027-01-05 15:02:57.843645+00	2	f	payments	no_effect	stripe		
2026-12-29 15:02:56.93988+00	2026-12-29 15:02:56.93988+00	2026-12-29 15:02:56.93988+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	adyen		
2026-12-29 15:02:56.949118+00	2026-12-29 15:02:56.949118+00	2026-12-29 15:02:56.960981+00	2027-01-05 15:02:57.843645+00	2	f	payments	refused	adyen-platform		
2026-12-29 15:02:56.982531+00	2026-12-29 15:02:56.982531+00	2026-12-29 15:02:56.982531+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	checkout		
2026-12-29 15:02:56.987514+00	2026-12-29 15:02:56.987514+00	2026-12-29 15:02:56.987514+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	github		
2026-12-29 15:02:56.994779+00	2026-12-29 15:02:56.994779+00	2026-12-29 15:02:56.994779+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	gocardless		
2026-12-29 15:02:57.002502+00	2026-12-29 15:02:57.002502+00	2026-12-29 15:02:57.002502+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	mollie		
2026-12-29 15:02:57.014755+00	2026-12-29 15:02:57.014755+00	2026-12-29 15:02:57.014755+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	paddle		
2026-12-29 15:02:57.036652+00	2026-12-29 15:02:57.036652+00	2026-12-29 15:02:57.036652+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	paypal		
2026-12-29 15:02:57.041951+00	2026-12-29 15:02:57.041951+00	2026-12-29 15:02:57.041951+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	razorpay		
2026-12-29 15:02:57.050513+00	2026-12-29 15:02:57.050513+00	2026-12-29 15:02:57.050513+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	shopify		
2026-12-29 15:02:57.063796+00	2026-12-29 15:02:57.063796+00	2026-12-29 15:02:57.063796+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	square		
2026-12-29 15:02:57.07668+00	2026-12-29 15:02:57.07668+00	2026-12-29 15:02:57.07668+00	2027-01-05 15:02:57.843645+00	1	f	payments	refused	standard		
2026-12-29 15:02:57.079892+00	2026-12-29 15:02:57.079892+00	2026-12-29 15:02:57.08722+00	2027-01-05 15:02:57.843645+00	2	f	payments	refused	stripe		
2026-12-29 15:02:57.964115+00	2026-12-29 15:02:57.964115+00	2026-12-29 15:02:57.964115+00	2027-01-05 15:02:58.526202+00	1	f	accepted	no_effect			
2026-12-29 15:02:57.994723+00	2026-12-29 15:02:57.994723+00	2026-12-29 15:02:57.994723+00	2027-01-05 15:02:58.525642+00	1	f	half	no_effect			
2026-12-29 15:02:57.974442+00	2026-12-29 15:02:57.974442+00	2026-12-29 15:02:58.119854+00	2027-01-05 15:02:58.561144+00	15	f	payments	no_effect			
2026-12-29 15:02:57.983658+00	2026-12-29 15:02:57.983658+00	2026-12-29 15:02:57.983658+00	2027-01-05 15:02:58.552335+00	1	f	returning	no_effect			
2026-12-29 15:02:57.962491+00	2026-12-29 15:02:57.962491+00	2026-12-29 15:02:57.962491+00	2027-01-05 15:02:58.566671+00	1	f	undecided	no_effect			
2026-12-29 15:02:58.67656+00	2026-12-29 15:02:58.67656+00	2026-12-29 15:02:58.67656+00	2027-01-05 15:02:59.185698+00	1	f	refunds	no_effect	adyen		
2026-12-29 15:02:58.676555+00	2026-12-29 15:02:58.676555+00	2026-12-29 15:02:58.676555+00	2027-01-05 15:02:59.185698+00	1	f	refunds	refused	adyen		
2026-12-29 15:02:57.971862+00	2026-12-29 15:02:57.971862+00	2026-12-29 15:02:59.221401+00	2027-01-05 15:02:59.669564+00	2	f	shipping	no_effect			
2026-12-29 15:03:00.500398+00	2026-12-29 15:03:00.500398+00	2026-12-29 15:03:00.500398+00	2027-01-05 15:03:00.531887+00	1	f	reminders	no_effect			
2026-12-29 15:03:00.775971+00	2026-12-29 15:03:00.775971+00	2026-12-29 15:03:00.775971+00	2027-01-05 15:03:00.817293+00	1	t	notes	refused	github	status 405: use POST	
2026-12-29 15:03:00.842774+00	2026-12-29 15:03:00.842774+00	2026-12-29 15:03:00.842774+00	2027-01-05 15:03:00.876636+00	1	t	notes	no_effect		skipped, because the Mux has no route for the type: "posting"	
2026-12-29 15:03:00.840977+00	2026-12-29 15:03:00.840977+00	2026-12-29 15:03:00.840977+00	2027-01-05 15:03:00.876636+00	1	f	notes	untyped		skipped	
\.


--
-- Data for Name: activity_figures; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_figures (minute, keep_until, handled, duplicates, dead, failed, unrecorded, waiting, in_broker, consumer_id) FROM stdin;
2026-12-29 15:02:00+00	2027-01-05 15:02:47.299932+00	5	0	11	11	0	0	\N	135954490
2026-12-29 15:02:00+00	2027-01-05 15:02:54.732444+00	1	0	3	5	0	2	\N	525798623
2026-12-29 15:02:00+00	2027-01-05 15:02:56.170393+00	9	0	2	1	0	5	\N	-1261272509
2026-12-29 15:02:00+00	2027-01-05 15:02:57.823697+00	0	0	0	0	0	0	\N	1083454628
2026-12-29 15:02:00+00	2027-01-05 15:02:57.812594+00	1	0	0	0	0	0	\N	-1813131069
2026-12-29 15:02:00+00	2027-01-05 15:02:57.761089+00	1	0	0	0	0	0	\N	503588944
2026-12-29 15:02:00+00	2027-01-05 15:02:57.843645+00	15	0	0	0	0	15	\N	-31875926
2026-12-29 15:02:00+00	2027-01-05 15:02:57.83086+00	1	0	0	0	0	0	\N	-218874160
2026-12-29 15:02:00+00	2027-01-05 15:02:57.639412+00	1	0	0	0	0	0	\N	318096201
2026-12-29 15:02:00+00	2027-01-05 15:02:57.889129+00	0	0	0	0	0	0	\N	-1195553432
2026-12-29 15:03:00+00	2027-01-05 15:03:00.482325+00	1	0	1	1	0	2	\N	-1172642980
2026-12-29 15:03:00+00	2027-01-05 15:03:00.817293+00	2	0	0	0	0	1	\N	1670466515
\.


--
-- Data for Name: activity_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_messages (at, keep_until, message_id, process_id, consumer_id, attempt, outcome, message_text, message_type, key, correlation_id, error, id) FROM stdin;
2026-12-29 15:02:47.221548+00	2027-01-05 15:02:47.299932+00	7b40a81f-d824-8e68-9ada-46afc4593b59	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	1
2026-12-29 15:02:47.22765+00	2027-01-05 15:02:47.299932+00	9a3be080-6fec-85c5-a366-06f1f64b4920	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	replay_1	replay	\\x7265706c61795f31	\N	the ledger refuses it	2
2026-12-29 15:02:47.235851+00	2027-01-05 15:02:47.299932+00	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	skip_0	skip	\\x736b69705f30	\N	the ledger refuses it	3
2026-12-29 15:02:47.242099+00	2027-01-05 15:02:47.299932+00	0d1e230e-81b2-854f-a3e4-ff72041a5873	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	skip_1	skip	\\x736b69705f31	\N	the ledger refuses it	4
2026-12-29 15:02:47.2507+00	2027-01-05 15:02:47.299932+00	af502e59-50b2-8ff4-bb7d-8e46bca8e264	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	discard_0	discard	\\x646973636172645f30	\N	the ledger refuses it	5
2026-12-29 15:02:47.256048+00	2027-01-05 15:02:47.299932+00	0ed70c60-d91a-8693-9c33-9e607aa9eb05	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	discard_1	discard	\\x646973636172645f31	\N	the ledger refuses it	6
2026-12-29 15:02:47.266061+00	2027-01-05 15:02:47.299932+00	97607307-885b-8702-ae44-e9aba633c24d	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	assign_0	assign	\\x61737369676e5f30	\N	the ledger refuses it	7
2026-12-29 15:02:47.274191+00	2027-01-05 15:02:47.299932+00	f9984168-1a57-86f4-9116-060fd77d9c85	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	assign_1	assign	\\x61737369676e5f31	\N	the ledger refuses it	8
2026-12-29 15:02:47.283438+00	2027-01-05 15:02:47.299932+00	8da033dc-2014-8576-be1e-d951115d331f	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	9
2026-12-29 15:02:48.433492+00	2027-01-05 15:02:49.840104+00	8da033dc-2014-8576-be1e-d951115d331f	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	10
2026-12-29 15:02:48.460301+00	2027-01-05 15:02:49.840104+00	8da033dc-2014-8576-be1e-d951115d331f	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	dead	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	11
2026-12-29 15:02:49.488353+00	2027-01-05 15:02:49.840104+00	7b40a81f-d824-8e68-9ada-46afc4593b59	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	failed	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	12
2026-12-29 15:02:49.517833+00	2027-01-05 15:02:49.840104+00	7b40a81f-d824-8e68-9ada-46afc4593b59	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	1	dead	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	13
2026-12-29 15:02:50.407893+00	2027-01-05 15:02:51.49293+00	7b40a81f-d824-8e68-9ada-46afc4593b59	f0a793f4-cd27-40f4-a039-00d4c79096ed	135954490	0	processed	replay_0	replay	\\x7265706c61795f30	\N	\N	14
2026-12-29 15:02:50.410926+00	2027-01-05 15:02:51.49293+00	8da033dc-2014-8576-be1e-d951115d331f	f0a793f4-cd27-40f4-a039-00d4c79096ed	135954490	0	processed	edit_handled	edit	\\x656469745f68616e646c6564	\N	\N	15
2026-12-29 15:02:51.443756+00	2027-01-05 15:02:51.49293+00	9a3be080-6fec-85c5-a366-06f1f64b4920	f0a793f4-cd27-40f4-a039-00d4c79096ed	135954490	0	processed	replay_1	replay	\\x7265706c61795f31	\N	\N	16
2026-12-29 15:02:51.461084+00	2027-01-05 15:02:51.49293+00	0d1e230e-81b2-854f-a3e4-ff72041a5873	f0a793f4-cd27-40f4-a039-00d4c79096ed	135954490	0	skipped	skip_1	skip	\\x736b69705f31	\N	\N	17
2026-12-29 15:02:51.487949+00	2027-01-05 15:02:51.49293+00	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	f0a793f4-cd27-40f4-a039-00d4c79096ed	135954490	0	skipped	skip_0	skip	\\x736b69705f30	\N	\N	18
2026-12-29 15:02:54.677331+00	2027-01-05 15:02:54.732444+00	daef799e-2abe-85d8-838f-9eefd18955ef	efd57289-2071-4dde-9bb6-df6d6e4e25b7	525798623	1	failed	order_dead	posting	\\x6332	\N	the ledger refuses it	19
2026-12-29 15:02:54.819851+00	2027-01-05 15:02:54.962404+00	5a5a9885-be55-8918-b160-6c8a89fb2b9b	efd57289-2071-4dde-9bb6-df6d6e4e25b7	525798623	1	failed	order_resolved	posting	\\x6334	\N	call "charge" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b has an unknown outcome: the connection broke	20
2026-12-29 15:02:54.861995+00	2027-01-05 15:02:54.962404+00	5b6425ca-ddf6-85fb-9b91-baa292016cf0	efd57289-2071-4dde-9bb6-df6d6e4e25b7	525798623	1	failed	order_unknown	posting	\\x6333	\N	call "charge" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0 has an unknown outcome: the connection broke	21
2026-12-29 15:02:54.899491+00	2027-01-05 15:02:54.962404+00	5a5a9885-be55-8918-b160-6c8a89fb2b9b	efd57289-2071-4dde-9bb6-df6d6e4e25b7	525798623	2	failed	order_resolved	posting	\\x6334	\N	call "charge" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke	22
2026-12-29 15:02:54.927909+00	2027-01-05 15:02:54.962404+00	5b6425ca-ddf6-85fb-9b91-baa292016cf0	efd57289-2071-4dde-9bb6-df6d6e4e25b7	525798623	2	failed	order_unknown	posting	\\x6333	\N	call "charge" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke	23
2026-12-29 15:02:46.341759+00	2027-01-05 15:02:56.170393+00	0bda07f6-c102-8b01-8f6d-bb4338d00b00	56e9ac27-6cd0-47de-a4ec-adef7441a67b	-1261272509	1	failed	held_0	posting	\\x68656c64	talk_1	the ledger refuses it	24
2026-12-29 15:02:46.393541+00	2027-01-05 15:02:56.170393+00	38186f32-dbda-85d8-82fc-f4b9900cde8d	56e9ac27-6cd0-47de-a4ec-adef7441a67b	-1261272509	1	failed	delayed	posting	\\x64656c61796564	\N	the ledger is busy	25
2026-12-29 15:03:00.496282+00	2027-01-05 15:03:00.531887+00	08dfba3a-22fa-8b86-9b79-b087136e7d2b	e3056c62-ec0a-42c0-bbbd-d9de8cb83a00	-1172642980	1	failed	timer_dead	remind	\N	\N	the ledger refuses it	26
\.


--
-- Data for Name: activity_outbox; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_outbox (minute, keep_until, waiting, aggregatetype) FROM stdin;
2026-12-29 15:02:00+00	2027-01-05 15:02:46.790493+00	9	account
\.


--
-- Data for Name: activity_pauses; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_pauses (began_at, ended_at, keep_until, number, process_id, cause, dependency, error) FROM stdin;
2026-12-29 15:02:49.940953+00	2026-12-29 15:02:50.382702+00	2027-01-05 15:02:51.49293+00	1	f0a793f4-cd27-40f4-a039-00d4c79096ed	gate	bank	the bank is unavailable
2026-12-29 15:02:59.222217+00	2026-12-29 15:02:59.623757+00	2027-01-05 15:02:59.682464+00	1	57333a38-7de9-47d5-b208-b4baeaf63a21	lost_commits		the database has lost commits since 2026-12-29T15:02:58Z
2026-12-29 15:02:59.191777+00	2026-12-29 15:02:59.647951+00	2027-01-05 15:02:59.696186+00	1	e3f445d0-e434-4fa0-b911-ab9e2f485541	lost_commits		the database has lost commits since 2026-12-29T15:02:58Z
2026-12-29 15:02:59.005549+00	2026-12-29 15:02:59.674329+00	2027-01-05 15:02:59.700582+00	1	a65bb569-1491-4c6d-82c4-c1a5e3b50b82	operator		paused by an operator
2026-12-29 15:02:59.190837+00	2026-12-29 15:02:59.622869+00	2027-01-05 15:02:59.697336+00	1	5e25dbc5-b365-429c-b729-884ce3c2ee98	lost_commits		the database has lost commits since 2026-12-29T15:02:58Z
\.


--
-- Data for Name: activity_processes; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_processes (started_at, seen_at, stopped_at, keep_until, writes, id, consumer_id, on_demand, name, version, in_broker) FROM stdin;
2026-12-29 15:02:46.75526+00	2026-12-29 15:02:47.037109+00	2026-12-29 15:02:47.037109+00	2027-01-05 16:00:00+00	2	01a2c253-44e6-74cd-96f9-79f7cc9a7cb4	\N	f	relay		\N
2026-12-29 15:02:47.220791+00	2026-12-29 15:02:49.840104+00	2026-12-29 15:02:49.840104+00	2027-01-05 16:00:00+00	2	cbbd4b45-a7ba-4a1e-a054-53afad9c1a4c	135954490	f	host/1		\N
2026-12-29 15:02:49.930931+00	2026-12-29 15:02:51.49293+00	2026-12-29 15:02:51.49293+00	2027-01-05 16:00:00+00	2	f0a793f4-cd27-40f4-a039-00d4c79096ed	135954490	f	host/1		\N
2026-12-29 15:02:54.642948+00	2026-12-29 15:02:54.962404+00	2026-12-29 15:02:54.962404+00	2027-01-05 16:00:00+00	2	efd57289-2071-4dde-9bb6-df6d6e4e25b7	525798623	f	host/1		\N
2026-12-29 15:02:46.16986+00	2026-12-29 15:02:56.170393+00	\N	2027-01-05 16:00:00+00	1	56e9ac27-6cd0-47de-a4ec-adef7441a67b	-1261272509	t	host/1		\N
2026-12-29 15:02:58.68131+00	2026-12-29 15:02:59.700582+00	2026-12-29 15:02:59.700582+00	2027-01-05 16:00:00+00	2	a65bb569-1491-4c6d-82c4-c1a5e3b50b82	-1195553432	f	host/1		\N
2026-12-29 15:02:57.582307+00	2026-12-29 15:02:58.526202+00	2026-12-29 15:02:58.526202+00	2027-01-05 16:00:00+00	2	a43ddc93-ce20-4c03-af8e-abe07b407398	-1813131069	f	host/1		\N
2026-12-29 15:02:57.542067+00	2026-12-29 15:02:58.525642+00	2026-12-29 15:02:58.525642+00	2027-01-05 16:00:00+00	2	d99a88c8-ca7d-48fd-9233-da629a151d34	503588944	f	host/1		\N
2026-12-29 15:02:57.578995+00	2026-12-29 15:02:58.552549+00	2026-12-29 15:02:58.552549+00	2027-01-05 16:00:00+00	2	3ef6537b-2815-41a6-8336-b3f7ce19ed8e	-1195553432	f	host/1		\N
2026-12-29 15:02:57.575294+00	2026-12-29 15:02:58.552335+00	2026-12-29 15:02:58.552335+00	2027-01-05 16:00:00+00	2	8cbefdd1-5949-40af-a511-d439bae543bb	-218874160	f	host/1		\N
2026-12-29 15:02:57.579519+00	2026-12-29 15:02:58.557967+00	2026-12-29 15:02:58.557967+00	2027-01-05 16:00:00+00	2	6dffa727-49d9-4e12-8841-b10b9bcf1d00	1083454628	f	host/1		\N
2026-12-29 15:02:56.945994+00	2026-12-29 15:02:58.561144+00	2026-12-29 15:02:58.561144+00	2027-01-05 16:00:00+00	2	6e948a1d-6363-4c1f-bf8c-2fc8fdfdd160	-31875926	f	host/1		\N
2026-12-29 15:02:57.576593+00	2026-12-29 15:02:58.566671+00	2026-12-29 15:02:58.566671+00	2027-01-05 16:00:00+00	3	3be89393-f8f9-4d45-aaff-e241d925b9a4	318096201	f	host/1		\N
2026-12-29 15:02:58.983497+00	2026-12-29 15:02:59.671247+00	2026-12-29 15:02:59.671247+00	2027-01-05 16:00:00+00	2	5b4807b4-3c01-4c93-8c0e-71d75320f28f	503588944	f	host/1		\N
2026-12-29 15:02:58.979904+00	2026-12-29 15:02:59.682464+00	2026-12-29 15:02:59.682464+00	2027-01-05 16:00:00+00	2	57333a38-7de9-47d5-b208-b4baeaf63a21	318096201	f	host/1		\N
2026-12-29 15:02:58.97789+00	2026-12-29 15:02:59.696186+00	2026-12-29 15:02:59.696186+00	2027-01-05 16:00:00+00	2	e3f445d0-e434-4fa0-b911-ab9e2f485541	-1813131069	f	host/1		\N
2026-12-29 15:02:58.983684+00	2026-12-29 15:02:59.697272+00	2026-12-29 15:02:59.697272+00	2027-01-05 16:00:00+00	2	ca5b53f0-3df5-447a-8e04-a8778bb6ac56	1083454628	f	host/1		\N
2026-12-29 15:02:58.983759+00	2026-12-29 15:02:59.699976+00	2026-12-29 15:02:59.699976+00	2027-01-05 16:00:00+00	2	2152c5d3-ac2d-4afa-a3c0-09127bd498a9	-31875926	f	host/1		\N
2026-12-29 15:02:58.979662+00	2026-12-29 15:02:59.697336+00	2026-12-29 15:02:59.697336+00	2027-01-05 16:00:00+00	2	5e25dbc5-b365-429c-b729-884ce3c2ee98	-218874160	f	host/1		\N
2026-12-29 15:03:00.466537+00	2026-12-29 15:03:00.531887+00	2026-12-29 15:03:00.531887+00	2027-01-05 16:00:00+00	2	e3056c62-ec0a-42c0-bbbd-d9de8cb83a00	-1172642980	f	host/1		\N
2026-12-29 15:03:00.776107+00	2026-12-29 15:03:00.876636+00	2026-12-29 15:03:00.876636+00	2027-01-05 16:00:00+00	2	aeb0e19a-b428-4fdb-843a-01a2901d9291	1670466515	f	host/1		\N
\.


--
-- Data for Name: archive_batches; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.archive_batches (begun_at, archived_at, retain_until, verified_at, done_at, first_seq, last_seq, id, events, object, sha256, event_ids) FROM stdin;
2026-12-29 15:02:47.116201+00	2026-12-29 15:02:47.128552+00	2036-12-26 15:02:47.128552+00	2026-12-29 15:02:47.157678+00	2026-12-29 15:02:47.164373+00	2	2	01a2c253-464a-7c21-a5ca-0afe68500397	1	2026/12/29/events-2-2-01a2c253-464a-7c21-a5ca-0afe68500397.jsonl.gz	\\x3869620e056e207f2ee6de8043c422417e9f4c39bf3da76524a8f5574e4e9a23	\N
\.


--
-- Data for Name: attempt_journal; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.attempt_journal (started_at, message_id, consumer_id, attempts) FROM stdin;
2026-12-29 15:02:56.18178+00	d1a46a2c-6a32-869a-9c17-926300b268ce	1795333160	2
\.


--
-- Data for Name: calls; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.calls (created_at, updated_at, lease_until, deadline, sent_first_at, epoch, message_id, lease_owner, consumer_id, generation, attempts, state, step, message_text, idempotency_key, result, result_codec, error, resolved_by, error_body_at, error_body, error_body_codec) FROM stdin;
2026-12-29 15:02:54.606713+00	2026-12-29 15:02:54.613949+00	\N	2026-12-29 15:03:04.607712+00	2026-12-29 15:02:54.606712+00	1	9f80d3cd-4cf7-8338-9647-8535c0e82d2a	\N	525798623	1	1	2	charge	order_handled	341f3527-609c-893c-b16b-1dd0e3392c29	\\x63685f6f726465725f68616e646c6564	\N	\N	\N	\N	\N	\N
2026-12-29 15:02:54.655558+00	2026-12-29 15:02:54.670307+00	\N	2026-12-29 15:03:04.656557+00	2026-12-29 15:02:54.655557+00	1	daef799e-2abe-85d8-838f-9eefd18955ef	\N	525798623	1	1	2	charge	order_dead	ef68402c-1c28-83ca-8b50-d3829bf71910	\\x63685f6f726465725f64656164	\N	\N	\N	\N	\N	\N
2026-12-29 15:02:54.83355+00	2026-12-29 15:02:54.922871+00	\N	2026-12-29 15:02:55.334549+00	2026-12-29 15:02:54.833549+00	2	5b6425ca-ddf6-85fb-9b91-baa292016cf0	\N	525798623	1	1	4	charge	order_unknown	26046fbd-2c70-84e7-8e72-8263a31a6de6	\N	\N	the idempotency key is expired or unsupported, and WasItDone is not set; last error of the call: the connection broke	\N	\N	\N	\N
2026-12-29 15:02:54.804648+00	2026-12-29 15:02:55.360379+00	\N	2026-12-29 15:02:55.305647+00	2026-12-29 15:02:54.804647+00	3	5a5a9885-be55-8918-b160-6c8a89fb2b9b	\N	525798623	1	1	2	charge	order_resolved	b160a7d0-7b54-87a3-b0ff-c838b55ebd5d	\\x63685f6f726465725f7265736f6c766564	\N	\N	ann	\N	\N	\N
2026-12-29 15:02:55.460764+00	2026-12-29 15:02:55.472967+00	\N	2026-12-29 15:03:10.460763+00	2026-12-29 15:02:55.460763+00	1	4d1a110f-4985-80cc-9160-5753d0bb3064	\N	-1026329422	1	1	2	send	invoice_dead	7a841789-4b16-8705-b2f1-92c03f258b19	\\x37613834313738392d346231362d383730352d623266312d393263303366323538623139	\N	\N	\N	\N	\N	\N
2026-12-29 15:03:00.729054+00	2026-12-29 15:03:00.739762+00	\N	2026-12-29 15:03:15.729053+00	2026-12-29 15:03:00.729053+00	1	141ea576-6bf4-8d87-b214-da69b730ac97	\N	-22854359	1	1	3	pay	payout_plain	206ad5fc-87ad-8345-b303-2db86153b870	\N	\N	the provider refuses it	\N	2026-12-29 15:03:00.739762+00	\\x7b226572726f72223a226163636f756e745f636c6f736564227d	\N
2026-12-29 15:03:00.754614+00	2026-12-29 15:03:00.757954+00	\N	2026-12-29 15:03:15.754613+00	2026-12-29 15:03:00.754613+00	1	14592d7f-fd65-8dc4-bd63-d98f57085b8f	\N	-22854359	1	1	3	pay	payout_encoded	d9330f49-5090-88fd-b2bf-187958bde424	\N	\N	the provider refuses it	\N	2026-12-29 15:03:00.757955+00	\\x7d226465736f6c635f746e756f636361223a22726f727265227b	key_1
\.


--
-- Data for Name: consumers; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.consumers (id, name, created_at, purged_before, purging_at, settings, settings_at, provider_retention, paused_at, resumed_at, paused_by, pause_reason, ran_until, counted_at, counted_backlog, retired_at, bucket_first, bucket_last, bucket_count, purge_cutoff) FROM stdin;
-1261272509	ledger	2026-12-29 15:02:46.122165+00	\N	\N	{"pool_id": "670639c4edb8aec7", "too_old": "dead_letter", "workers": 2, "ordering": "strict", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14911, "retry_max_age": 86400, "retry_attempts": 58, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:46.141087+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1813131069	accepted	2026-12-29 15:02:57.429582+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:57.43388+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
135954490	imports	2026-12-29 15:02:47.21376+00	\N	\N	{"pool_id": "670639c4edb8aec7", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:53.637269+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
525798623	charges	2026-12-29 15:02:54.581063+00	\N	\N	{"pool_id": "670639c4edb8aec7", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:54.590426+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1026329422	invoices	2026-12-29 15:02:55.430988+00	\N	\N	{"pool_id": "670639c4edb8aec7", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:55.441886+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-218874160	returning	2026-12-29 15:02:57.484881+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:57.501571+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1795333160	reports	2026-12-29 15:02:52.20756+00	\N	\N	{"pool_id": "064318307cbccd44", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_max_age": 86400, "retry_attempts": 1, "handler_timeout": 30}	2026-12-29 15:02:56.139178+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
318096201	undecided	2026-12-29 15:02:57.564746+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:57.571268+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-22854359	payouts	2026-12-29 15:03:00.712097+00	\N	\N	{"pool_id": "670639c4edb8aec7", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:03:00.717194+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
855548666	shipping	2026-12-29 15:02:57.362498+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:57.366404+00	\N	\N	\N	\N	\N	2026-12-29 15:02:59.669564+00	\N	\N	2026-12-29 15:03:00.362134+00	0	0	0	\N
503588944	half	2026-12-29 15:02:57.298226+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:57.304282+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	2	3	4	\N
1083454628	renewals	2026-12-29 15:02:57.237687+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": 7948800, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:57.247473+00	2208:00:00	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1172642980	reminders	2026-12-29 15:03:00.389516+00	\N	\N	{"pool_id": "670639c4edb8aec7", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:03:00.464022+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-31875926	payments	2026-12-29 15:02:56.911992+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:56.93227+00	2208:00:00	\N	2026-12-29 15:02:58.615031+00	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1195553432	refunds	2026-12-29 15:02:57.172218+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:02:57.180748+00	768:00:00	2026-12-29 15:02:58.619898+00	\N	ann	the bank is migrating	\N	\N	\N	\N	0	0	0	\N
1670466515	notes	2026-12-29 15:03:00.799277+00	\N	\N	{"pool_id": "670639c4edb8aec7", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:03:00.803058+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
926922369	visits	2026-12-29 15:03:00.914054+00	\N	\N	{"pool_id": "670639c4edb8aec7", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": 1209600, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-29 15:03:00.925346+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	2026-12-15 15:03:00.948103+00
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
168	15
169	16
170	17
171	18
172	19
173	15
174	17
175	19
176	19
177	9
178	20
179	21
180	22
181	23
182	24
183	25
184	26
185	27
\.


--
-- Data for Name: dead_letter_edits; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_edits (dead_letter_id, id, edited_at, redacted, edited_by, key_id, payload) FROM stdin;
12	1	2026-12-29 15:02:47.359865+00	t	ann	\N	\N
12	2	2026-12-29 15:02:49.894393+00	t	ben	\N	\N
19	3	2026-12-29 15:02:54.462577+00	f	ann	key_1	\\x7d657572743a22646162227b
\.


--
-- Data for Name: dead_letter_entries; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_entries (id, kind_id, died_at, group_id) FROM stdin;
2	9059643629659522838	2026-12-29 15:02:46.343208+00	231627562086549
3	745413514706898785	2026-12-29 15:02:46.536695+00	\N
10	316448511280098181	2026-12-29 15:02:47.26617+00	162852140492416
11	316448511280098181	2026-12-29 15:02:47.274296+00	162852140492416
4	7873884040141259840	2026-12-29 15:02:49.493775+00	\N
12	-4998413392572377229	2026-12-29 15:02:48.447093+00	\N
5	7873884040141259840	2026-12-29 15:02:47.227756+00	\N
6	-2534608581892666707	2026-12-29 15:02:47.235957+00	\N
7	-2534608581892666707	2026-12-29 15:02:47.242208+00	\N
8	3514354355073099946	2026-12-29 15:02:47.250805+00	\N
9	3514354355073099946	2026-12-29 15:02:47.256158+00	\N
13	-3983546530223159970	2026-12-29 15:02:52.308245+00	30916725414689
14	-3983546530223159970	2026-12-29 15:02:52.352145+00	108122098384618
1	-2105698874563621894	2026-12-29 15:02:46.235836+00	110803547657956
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
1	5	\N	f	\N
1	4	\N	f	died_again
2	4	\N	f	handled
2	5	9a3be080-6fec-85c5-a366-06f1f64b4920	f	handled
3	7	0d1e230e-81b2-854f-a3e4-ff72041a5873	f	skipped
3	6	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	f	skipped
4	8	\N	f	\N
4	9	\N	f	\N
5	10	\N	f	\N
5	11	\N	f	\N
6	16	\N	f	\N
6	15	f9cd5410-5794-802e-8f86-7eb84213ba45	f	\N
7	18	\N	f	\N
7	17	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	f	\N
\.


--
-- Data for Name: dead_letter_jobs; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_jobs (id, action, state, cause, filter, filter_hash, selection_hash, decided_by, stopped_by, owner, rate, max_failures, accepted_failures, try, try_wait, trying, total, started, refused, handled, superseded, skipped, died_again, last_id, next_at, created_at, driven_at, ended_at) FROM stdin;
5	assign	done		{"Type": "assign", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x2aa18d02d8143a47d75a08bf9b44c7cadb7cc5b96d54328a31e25102d5d785e8	\\x88ff09b4c552391e04dca94a005978f589a5a0f3b6392846476b975add290a1a	ann		cleo	-1	10	0	0	00:01:00	f	2	2	0	0	0	0	0	11	2026-12-29 15:02:51.999011+00	2026-12-29 15:02:51.873075+00	2026-12-29 15:02:52.053513+00	2026-12-29 15:02:52.053513+00
2	replay	done		{"Type": "replay", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x5ca86f9f6c76577ae95bc5a2e58316f8cd8cbec31e5e0de25a04282bfa32e5b8	\\x82e479603260e82689d0d22fabed47439a253015e4eb401dc54764d478a031ca	ben			12.5	3	0	1	00:01:00	f	2	2	0	1	0	0	0	5	2026-12-29 15:02:50.518973+00	2026-12-29 15:02:49.937554+00	2026-12-29 15:02:50.589379+00	2026-12-29 15:02:50.589379+00
4	discard	done		{"Type": "discard", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xc3e21e4c37a311021440063ab268a5e08b7a550d398715e309c5034c3692c843	\\x4b155d317c34b87af09ae327b0f76617ac79aeddba72719a64877807e743c5a4	ann			-1	10	0	0	00:01:00	f	2	2	0	0	0	0	0	9	2026-12-29 15:02:51.771683+00	2026-12-29 15:02:51.652934+00	2026-12-29 15:02:51.818632+00	2026-12-29 15:02:51.818632+00
1	replay	stopped	try_failed	{"Type": "replay", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x5ca86f9f6c76577ae95bc5a2e58316f8cd8cbec31e5e0de25a04282bfa32e5b8	\\xca398a07aa851f244b889ba2c5c0ea2b22d455d84efec295d050242aed0a1fe4	ann			50	10	0	1	00:01:00	t	2	1	0	0	0	0	1	4	2026-12-29 15:02:48.561926+00	2026-12-29 15:02:48.541926+00	2026-12-29 15:02:49.825613+00	2026-12-29 15:02:49.825613+00
3	replay	done		{"Type": "skip", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xb35de50992cd9ee0e70df3bb3ac79a4403c26cdd027c33613a47e83486cca1c4	\\xa64e8b1a8d37189bfc7624a8d16bbeda242b7ce5a49b7d2a2fa93d56ea6a2335	ben			50	10	0	0	00:01:00	f	2	2	0	0	0	0	0	7	2026-12-29 15:02:50.71618+00	2026-12-29 15:02:50.67618+00	2026-12-29 15:02:50.74478+00	2026-12-29 15:02:50.74478+00
6	replay	running		{"Type": "running", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xdf43362a6d52bf2bc940a8137d2d3b9d9b8ca4dd83ce59a73122b663470e8459	\\xcb82b30ac528b3e0513955154a863744351a4163c4dadf46b0d55d5de323219e	ann			50	10	0	1	00:01:00	t	2	1	0	0	0	0	0	15	2026-12-29 15:02:53.794357+00	2026-12-29 15:02:53.774357+00	2026-12-29 15:02:54.081898+00	\N
7	replay	stopped	operator	{"Type": "stopped", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x624357954f8433d79bea54fa3585df9438ba9c1e6f855a81193088f7824882d7	\\xe59fbd5c24970d1a34715f5e6ec6f7fb826b0c4f3098764ab60f02f65ce1fa87	ann	ben		50	10	0	1	00:01:00	t	2	1	0	0	0	0	0	17	2026-12-29 15:02:54.132434+00	2026-12-29 15:02:54.112434+00	2026-12-29 15:02:54.391449+00	2026-12-29 15:02:54.406627+00
\.


--
-- Data for Name: dead_letter_kinds; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_kinds (id, count, consumer_id, reason, message_type, state, owner) FROM stdin;
-2105698874563621894	1	-1261272509	mismatch	posting	open	ben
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
108122098384618	2026-12-29 15:02:00+00	1
110803547657956	2026-12-29 15:02:00+00	1
231627562086549	2026-12-29 15:02:00+00	1
162852140492416	2026-12-29 15:02:00+00	2
30916725414689	2026-12-29 15:02:00+00	1
\.


--
-- Data for Name: dead_letters; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letters (id, consumer_id, message_id, fingerprint, reason, state, owner, count, attempts, first_failed_at, last_failed_at, errors, message_text, raw_id, message_type, key, message_version, correlation_id, causation_id, source, content_type, occurred_at, payload, header_names, header_values, header_tags, origin_transport, origin_topic, origin_partition, origin_offset, origin_position, origin_exchange, origin_routing_key, origin_time, origin_redelivered, altered, created_at, resolved_at, redacted_at, decided_by) FROM stdin;
2	-1261272509	0bda07f6-c102-8b01-8f6d-bb4338d00b00	5642174322349765646	permanent	open	ann	1	1	2026-12-29 15:02:46.343208+00	2026-12-29 15:02:46.343208+00	{"the ledger refuses it"}	held_0	\N	posting	\\x68656c64	7	talk_1	cause_1	shop	application/json	2026-01-02 03:04:05.000006+00	\\x7b22626164223a747275657d	{tenant,tenant,flag}	{"\\\\x6e6f727468","\\\\x00ff",NULL}	\N	kafka	postings	3	42	postings/3/42	\N	\N	2026-01-02 03:04:05.000006+00	f	\N	2026-12-29 15:02:46.348218+00	\N	\N	\N
3	-1261272509	0663aa27-3033-8908-accf-dfcf5c18cfe2	-5074368284703888845	removed	discarded	\N	1	0	2026-12-29 15:02:46.536695+00	2026-12-29 15:02:46.536695+00	{"an operator removed it from the inbox"}	removed	\N	posting	\\x72656d6f766564	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:46.536696+00	2026-12-29 15:02:46.536687+00	\N	ann
4	135954490	7b40a81f-d824-8e68-9ada-46afc4593b59	831156235376689922	permanent	resolved	\N	1	2	2026-12-29 15:02:47.221649+00	2026-12-29 15:02:49.493775+00	{"the ledger refuses it"}	replay_0	\N	replay	\\x7265706c61795f30	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.222513+00	2026-12-29 15:02:50.398695+00	2026-12-29 15:02:51.561729+00	ben
12	135954490	8da033dc-2014-8576-be1e-d951115d331f	-1378578074468738813	permanent	resolved	\N	1	2	2026-12-29 15:02:47.283544+00	2026-12-29 15:02:48.447093+00	{"the ledger refuses it"}	edit_handled	\N	edit	\\x656469745f68616e646c6564	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.287888+00	2026-12-29 15:02:50.40369+00	2026-12-29 15:02:51.561873+00	ben
5	135954490	9a3be080-6fec-85c5-a366-06f1f64b4920	831156235376689922	permanent	resolved	\N	1	1	2026-12-29 15:02:47.227756+00	2026-12-29 15:02:47.227756+00	{"the ledger refuses it"}	replay_1	\N	replay	\\x7265706c61795f31	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.231193+00	2026-12-29 15:02:51.432767+00	2026-12-29 15:02:51.561884+00	ben
6	135954490	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	3574617239563931479	permanent	resolved	\N	1	1	2026-12-29 15:02:47.235957+00	2026-12-29 15:02:47.235957+00	{"the ledger refuses it"}	skip_0	\N	skip	\\x736b69705f30	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.239995+00	2026-12-29 15:02:51.456872+00	2026-12-29 15:02:51.561891+00	ben
7	135954490	0d1e230e-81b2-854f-a3e4-ff72041a5873	3574617239563931479	permanent	resolved	\N	1	1	2026-12-29 15:02:47.242208+00	2026-12-29 15:02:47.242208+00	{"the ledger refuses it"}	skip_1	\N	skip	\\x736b69705f31	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.242985+00	2026-12-29 15:02:51.457534+00	2026-12-29 15:02:51.561897+00	ben
8	135954490	af502e59-50b2-8ff4-bb7d-8e46bca8e264	3314680094381028098	permanent	discarded	\N	1	1	2026-12-29 15:02:47.250805+00	2026-12-29 15:02:47.250805+00	{"the ledger refuses it"}	discard_0	\N	discard	\\x646973636172645f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.252416+00	2026-12-29 15:02:51.765488+00	\N	ann
10	135954490	97607307-885b-8702-ae44-e9aba633c24d	6227897117177291413	permanent	open	cleo	1	1	2026-12-29 15:02:47.26617+00	2026-12-29 15:02:47.26617+00	{"the ledger refuses it"}	assign_0	\N	assign	\\x61737369676e5f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.267431+00	\N	\N	\N
11	135954490	f9984168-1a57-86f4-9116-060fd77d9c85	6227897117177291413	permanent	open	cleo	1	1	2026-12-29 15:02:47.274296+00	2026-12-29 15:02:47.274296+00	{"the ledger refuses it"}	assign_1	\N	assign	\\x61737369676e5f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.275651+00	\N	\N	\N
13	1795333160	d263a1ae-4b22-895f-bc10-8637262f82ef	-5074368284703888845	exhausted	open	\N	1	1	2026-12-29 15:02:52.308245+00	2026-12-29 15:02:52.308245+00	{"handler panicked: the report is empty","goroutine 49 [running]:\nruntime/debug.Stack()\n\truntime/debug/stack.go:26 +0x5e\ngithub.com/semel-go/semel/inbox.(*call).runUserCode.func1()\n\tgithub.com/semel-go/semel/inbox/shield.go:163 +0x47\npanic({0x1062020?, 0x1373a70?})\n\truntime/panic.go:860 +0x13a\nmain.parseReport(...)\n\t./failures.go:36\nmain.newReports.func1({0x26552caeab0?, 0x1?}, {0x471514?, 0x12a9878?}, 0x18?)\n\t./failures.go:24 +0x79\ngithub.com/semel-go/semel/inbox.Config.forAttempts.withoutSpringQuotes.func2({0x1388990, 0x26552ad8328}, {0x1397c90, 0x26552ad82c0}, 0x26552ad80a0)\n\tgithub.com/semel-go/semel/inbox/spring.go:18 +0xfe\ngithub.com/semel-go/semel/inbox.Config.forAttempts.FailAfterContext.func3({0x1388990, 0x26552ad8328}, {0x1397c90?, 0x26552ad82c0?}, 0x9517e5?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/attempt.go:221 +0x33\ngithub.com/semel-go/semel/inbox/internal/attempt.New.allowingSteps.func1({0x1388990, 0x26552ad8328}, {0x1397c90?, 0x26552ad82c0?}, 0x26552a8d638?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/prepared.go:30 +0x64\ngithub.com/semel-go/semel/inbox/internal/attempt.New.sealing.func2({0x1387fe0?, 0x26552aa61c0?}, {0x1397c90, 0x26552ad82c0}, 0x26552ad80a0)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/txstate.go:74 +0xd1\ngithub.com/semel-go/semel/inbox.(*call).runUserCode(0x2cca2eedb99?, {0x1387fe0?, 0x26552aa61c0?}, 0x1066f60?, {0x1397c90?, 0x26552ad82c0?}, 0x26552aa6380?)\n\tgithub.com/semel-go/semel/inbox/shield.go:171 +0x105\ngithub.com/semel-go/semel/inbox.(*call).run(0x26552976e40)\n\tgithub.com/semel-go/semel/inbox/shield.go:137 +0x8c\ngithub.com/semel-go/semel/inbox.(*crew).serve(0x26552bd0da0, 0x26552bd1620)\n\tgithub.com/semel-go/semel/inbox/shield.go:263 +0x4f\ncreated by github.com/semel-go/semel/inbox.(*crew).do in goroutine 1\n\tgithub.com/semel-go/semel/inbox/shield.go:256 +0x7c\n"}	parse_0	\N	posting	\\x7061727365	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:52.320341+00	\N	\N	\N
14	1795333160	ff837af0-e777-8dd0-a822-a54bf61333e0	-5074368284703888845	exhausted	open	\N	1	1	2026-12-29 15:02:52.352145+00	2026-12-29 15:02:52.352145+00	{"handler panicked: the report is empty","goroutine 49 [running]:\nruntime/debug.Stack()\n\truntime/debug/stack.go:26 +0x5e\ngithub.com/semel-go/semel/inbox.(*call).runUserCode.func1()\n\tgithub.com/semel-go/semel/inbox/shield.go:163 +0x47\npanic({0x1062020?, 0x1373a70?})\n\truntime/panic.go:860 +0x13a\nmain.printReport(...)\n\t./failures.go:37\nmain.newReports.func1({0x26552caf140?, 0x1?}, {0x471514?, 0x12a9878?}, 0x18?)\n\t./failures.go:26 +0x65\ngithub.com/semel-go/semel/inbox.Config.forAttempts.withoutSpringQuotes.func2({0x1388990, 0x265529f0328}, {0x1397c90, 0x265529f02c0}, 0x265529f00a0)\n\tgithub.com/semel-go/semel/inbox/spring.go:18 +0xfe\ngithub.com/semel-go/semel/inbox.Config.forAttempts.FailAfterContext.func3({0x1388990, 0x265529f0328}, {0x1397c90?, 0x265529f02c0?}, 0x26552ab7dc0?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/attempt.go:221 +0x33\ngithub.com/semel-go/semel/inbox/internal/attempt.New.allowingSteps.func1({0x1388990, 0x265529f0328}, {0x1397c90?, 0x265529f02c0?}, 0x467730?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/prepared.go:30 +0x64\ngithub.com/semel-go/semel/inbox/internal/attempt.New.sealing.func2({0x1387fe0?, 0x26552aa67e0?}, {0x1397c90, 0x265529f02c0}, 0x265529f00a0)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/txstate.go:74 +0xd1\ngithub.com/semel-go/semel/inbox.(*call).runUserCode(0x26552b1bcb8?, {0x1387fe0?, 0x26552aa67e0?}, 0x265529814a0?, {0x1397c90?, 0x265529f02c0?}, 0x26552aa6310?)\n\tgithub.com/semel-go/semel/inbox/shield.go:171 +0x105\ngithub.com/semel-go/semel/inbox.(*call).run(0x26552976e40)\n\tgithub.com/semel-go/semel/inbox/shield.go:137 +0x8c\ngithub.com/semel-go/semel/inbox.(*crew).serve(0x26552bd0da0, 0x26552bd1620)\n\tgithub.com/semel-go/semel/inbox/shield.go:263 +0x4f\ncreated by github.com/semel-go/semel/inbox.(*crew).do in goroutine 1\n\tgithub.com/semel-go/semel/inbox/shield.go:256 +0x7c\n"}	print_0	\N	posting	\\x7072696e74	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:52.354028+00	\N	\N	\N
9	135954490	0ed70c60-d91a-8693-9c33-9e607aa9eb05	3314680094381028098	permanent	replaying	\N	1	1	2026-12-29 15:02:47.256158+00	2026-12-29 15:02:47.256158+00	{"the ledger refuses it"}	discard_1	\N	discard	\\x646973636172645f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:47.256788+00	\N	\N	ben
22	525798623	5b6425ca-ddf6-85fb-9b91-baa292016cf0	-5074368284703888845	call_unknown	open	\N	1	2	2026-12-29 15:02:54.862034+00	2026-12-29 15:02:54.927943+00	{"call \\"charge\\" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"charge\\" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","the idempotency key is expired or unsupported, and WasItDone is not set"}	order_unknown	\N	posting	\\x6333	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:54.931366+00	\N	\N	\N
23	-1026329422	4d1a110f-4985-80cc-9160-5753d0bb3064	5642174322349765646	permanent	open	\N	1	1	2026-12-29 15:02:55.529185+00	2026-12-29 15:02:55.529185+00	{"the ledger refuses it"}	invoice_dead	\N	posting	\\x6931	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:55.530015+00	\N	\N	\N
24	-1026329422	2176a1a1-8a34-8d4c-9a92-77bb9f0043e8	1649019105145397460	permanent	open	\N	1	1	2026-12-29 15:02:55.55798+00	2026-12-29 15:02:55.55798+00	{"payload is invalid: n is negative","payload is invalid","n is negative"}	invoice_invalid	\N	posting	\\x6932	\N	\N	\N	\N	\N	\N	\\x7b226e223a2d317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:55.570874+00	\N	\N	\N
25	-1172642980	08dfba3a-22fa-8b86-9b79-b087136e7d2b	-7293890683613915428	permanent	open	\N	1	1	2026-12-29 15:03:00.49633+00	2026-12-29 15:03:00.49633+00	{"the ledger refuses it"}	timer_dead	\N	remind	\N	\N	\N	\N	\N	\N	2026-12-29 15:03:00.404884+00	\\x7d657572743a22646162227b	{semel-key-id}	{"\\\\x6b65795f31"}	*	timer	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:03:00.500768+00	\N	\N	\N
26	-22854359	141ea576-6bf4-8d87-b214-da69b730ac97	-5074368284703888845	permanent	open	\N	1	1	2026-12-29 15:03:00.74039+00	2026-12-29 15:03:00.74039+00	{"the provider refuses it"}	payout_plain	\N	posting	\\x7061796f75745f706c61696e	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:03:00.744029+00	\N	\N	\N
27	-22854359	14592d7f-fd65-8dc4-bd63-d98f57085b8f	-5074368284703888845	permanent	open	\N	1	1	2026-12-29 15:03:00.766161+00	2026-12-29 15:03:00.766161+00	{"the provider refuses it"}	payout_encoded	\N	posting	\\x7061796f75745f656e636f646564	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:03:00.767161+00	\N	\N	\N
1	-1261272509	eb912de4-5a95-87ba-99e3-5eb776c9f23b	-2199505902618877846	mismatch	open	ann	1	0	2026-12-29 15:02:46.235836+00	2026-12-29 15:02:46.235836+00	{"message id was seen before with another payload (fingerprint -2199505902618877846)"}	published	\N	posting	\\x7075626c6973686564	\N	\N	\N	\N	\N	\N	\\x7b226e223a22616e6f74686572227d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:46.251696+00	\N	\N	\N
16	135954490	9699c75e-36be-8038-903c-76570dec8cf4	-5818115298454004885	permanent	open	\N	1	1	2026-12-29 15:02:53.662183+00	2026-12-29 15:02:53.662183+00	{"the ledger refuses it"}	running_1	\N	running	\\x72756e6e696e675f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:53.662866+00	\N	\N	\N
18	135954490	8fd21ce6-5150-8f44-897b-94708c7b0f59	9218338219958577974	permanent	open	\N	1	1	2026-12-29 15:02:53.704573+00	2026-12-29 15:02:53.704573+00	{"the ledger refuses it"}	stopped_1	\N	stopped	\\x73746f707065645f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:53.705469+00	\N	\N	\N
15	135954490	f9cd5410-5794-802e-8f86-7eb84213ba45	-5818115298454004885	permanent	replaying	\N	1	1	2026-12-29 15:02:53.644431+00	2026-12-29 15:02:53.644431+00	{"the ledger refuses it"}	running_0	\N	running	\\x72756e6e696e675f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:53.645155+00	\N	\N	ann
17	135954490	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	9218338219958577974	permanent	replaying	\N	1	1	2026-12-29 15:02:53.678287+00	2026-12-29 15:02:53.678287+00	{"the ledger refuses it"}	stopped_0	\N	stopped	\\x73746f707065645f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:53.683249+00	\N	\N	ann
19	135954490	c4279981-b79b-8b63-a60a-d3c1cbad88fc	-1378578074468738813	permanent	replaying	\N	1	1	2026-12-29 15:02:53.724908+00	2026-12-29 15:02:53.724908+00	{"the ledger refuses it"}	edit_queued	\N	edit	\\x656469745f717565756564	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646574696465227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:53.730898+00	\N	\N	ann
20	525798623	daef799e-2abe-85d8-838f-9eefd18955ef	5642174322349765646	permanent	open	\N	1	1	2026-12-29 15:02:54.679489+00	2026-12-29 15:02:54.679489+00	{"the ledger refuses it"}	order_dead	\N	posting	\\x6332	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:54.680152+00	\N	\N	\N
21	525798623	5a5a9885-be55-8918-b160-6c8a89fb2b9b	-5074368284703888845	call_unknown	open	\N	1	2	2026-12-29 15:02:54.819888+00	2026-12-29 15:02:54.899525+00	{"call \\"charge\\" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"charge\\" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","the idempotency key is expired or unsupported, and WasItDone is not set"}	order_resolved	\N	posting	\\x6334	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-29 15:02:54.911027+00	\N	\N	\N
\.


--
-- Data for Name: decisions; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.decisions (id, decided_at, dead_letter_id, message_id, event_id, consumer_id, action, decided_by, db_role, detail) FROM stdin;
1	2026-12-29 15:02:46.537189+00	3	0663aa27-3033-8908-accf-dfcf5c18cfe2	\N	-1261272509	discard	ann	semel	\N
2	2026-12-29 15:02:46.598217+00	2	0bda07f6-c102-8b01-8f6d-bb4338d00b00	\N	-1261272509	look	cleo	semel	payload
3	2026-12-29 15:02:46.601446+00	\N	\N	\N	-1261272509	run_now	cleo	semel	delayed
4	2026-12-29 15:02:47.061645+00	\N	\N	01a2c253-42b5-709b-8334-83a90c12f9af	\N	discard_event	ann	semel	\N
5	2026-12-29 15:02:47.070371+00	\N	\N	01a2c253-42ba-7e06-b53d-100f522ff0d1	\N	retry_event	ann	semel	\N
6	2026-12-29 15:02:47.35982+00	12	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	edit	ann	semel	\N
7	2026-12-29 15:02:47.375634+00	12	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	replay	ann	semel	\N
8	2026-12-29 15:02:48.629867+00	4	7b40a81f-d824-8e68-9ada-46afc4593b59	\N	135954490	replay	ann	semel	\N
9	2026-12-29 15:02:49.894295+00	12	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	edit	ben	semel	\N
10	2026-12-29 15:02:49.898372+00	12	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	replay	ben	semel	\N
11	2026-12-29 15:02:50.024879+00	4	7b40a81f-d824-8e68-9ada-46afc4593b59	\N	135954490	replay	ben	semel	\N
12	2026-12-29 15:02:50.521803+00	5	9a3be080-6fec-85c5-a366-06f1f64b4920	\N	135954490	replay	ben	semel	\N
13	2026-12-29 15:02:50.727369+00	6	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	\N	135954490	replay	ben	semel	\N
14	2026-12-29 15:02:50.727435+00	7	0d1e230e-81b2-854f-a3e4-ff72041a5873	\N	135954490	replay	ben	semel	\N
15	2026-12-29 15:02:51.766045+00	8	af502e59-50b2-8ff4-bb7d-8e46bca8e264	\N	135954490	discard	ann	semel	\N
16	2026-12-29 15:02:51.766281+00	9	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	discard	ann	semel	\N
17	2026-12-29 15:02:51.996374+00	10	97607307-885b-8702-ae44-e9aba633c24d	\N	135954490	assign	ann	semel	cleo
18	2026-12-29 15:02:51.996454+00	11	f9984168-1a57-86f4-9116-060fd77d9c85	\N	135954490	assign	ann	semel	cleo
19	2026-12-29 15:02:53.834611+00	15	f9cd5410-5794-802e-8f86-7eb84213ba45	\N	135954490	replay	ann	semel	\N
20	2026-12-29 15:02:54.163577+00	17	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	\N	135954490	replay	ann	semel	\N
21	2026-12-29 15:02:54.462496+00	19	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	edit	ann	semel	\N
22	2026-12-29 15:02:54.463386+00	19	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	replay	ann	semel	\N
23	2026-12-29 15:02:54.516182+00	9	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	reopen	ben	semel	\N
24	2026-12-29 15:02:55.372595+00	21	5a5a9885-be55-8918-b160-6c8a89fb2b9b	\N	525798623	resolve_call	ann	semel	charge: done
25	2026-12-29 15:02:58.608526+00	\N	\N	\N	-31875926	pause	ann	semel	a test
26	2026-12-29 15:02:58.616189+00	\N	\N	\N	-31875926	resume	ben	semel	\N
27	2026-12-29 15:02:58.62145+00	\N	\N	\N	-1195553432	pause	ann	semel	the bank is migrating
28	2026-12-29 15:02:59.805479+00	\N	\N	\N	-1813131069	accept_loss	ann	semel	group accepted, topic accepted, partition 0, offsets 1-1
29	2026-12-29 15:02:59.915101+00	\N	\N	\N	-218874160	go_back	ben	semel	group returning, topic returning, partition 0, offsets 1-1
30	2026-12-29 15:03:00.368079+00	\N	\N	\N	855548666	retire	cleo	semel	\N
31	2026-12-29 15:03:00.384612+00	\N	\N	\N	503588944	split	ann	semel	buckets 2-3/4, of 0-3/4
\.


--
-- Data for Name: inbox_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.inbox_messages (seq, stored_at, ready_at, parked_at, first_failed_at, last_failed_at, occurred_at, origin_time, key_hash, fingerprint, dead_letter_id, message_version, origin_offset, message_id, lease_owner, consumer_id, attempts, place, origin_partition, origin_redelivered, message_text, raw_id, message_type, key, correlation_id, causation_id, source, content_type, payload, header_names, header_values, header_tags, origin_transport, origin_topic, origin_position, origin_exchange, origin_routing_key, altered, errors) FROM stdin;
1	2026-12-29 15:02:46.356859+00	\N	2026-12-29 15:02:46.356832+00	2026-12-29 15:02:46.349845+00	2026-12-29 15:02:46.356824+00	\N	\N	-4320179313143478731	5642174322349765646	2	\N	\N	0bda07f6-c102-8b01-8f6d-bb4338d00b00	\N	-1261272509	1	1	\N	f	\N	\N	\N	\\x68656c64	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
2	2026-12-29 15:02:46.371065+00	\N	\N	\N	\N	\N	\N	-4320179313143478731	-5074368284703888845	\N	\N	\N	56fc4b5d-fea0-8ea6-adf1-45704bfcd9b3	\N	-1261272509	0	2	\N	f	held_1	\N	posting	\\x68656c64	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N
3	2026-12-29 15:02:46.375971+00	\N	\N	\N	\N	\N	\N	-4320179313143478731	-5074368284703888845	\N	\N	\N	9df23dd6-1d7e-8665-9aaa-a7d89de3960c	\N	-1261272509	0	3	\N	f	held_2	\N	posting	\\x68656c64	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N
4	2026-12-29 15:02:46.40029+00	2026-12-29 16:02:46.400282+00	\N	2026-12-29 15:02:46.40013+00	2026-12-29 15:02:46.400282+00	\N	\N	6525933763844739024	-8948212245192329177	\N	\N	\N	38186f32-dbda-85d8-82fc-f4b9900cde8d	\N	-1261272509	1	1	\N	f	delayed	\N	posting	\\x64656c61796564	\N	\N	\N	\N	\\x7b2262757379223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	{"the ledger is busy"}
5	2026-12-29 15:02:46.427362+00	2026-12-29 15:02:46.427353+00	\N	\N	\N	2026-01-02 03:04:05.000006+00	2026-01-02 03:04:05.000006+00	-6194889022742231217	-5074368284703888845	\N	7	42	0193c000-0000-7000-8000-000000000001	\N	-1261272509	0	1	3	f	0193c000-0000-7000-8000-000000000001	\N	posting	\\x73746f726564	talk_1	cause_1	shop	application/json	\\x7b226e223a317d	{tenant,tenant,flag}	{"\\\\x6e6f727468","\\\\x00ff",NULL}	\N	kafka	postings	postings/3/42	\N	\N	\N	\N
14	2026-12-29 15:02:53.83401+00	2026-12-29 15:02:53.833966+00	\N	\N	\N	\N	\N	7034848519409077623	\N	15	\N	\N	f9cd5410-5794-802e-8f86-7eb84213ba45	\N	135954490	0	1	\N	f	\N	\N	\N	\\x72756e6e696e675f30	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
15	2026-12-29 15:02:54.163015+00	2026-12-29 15:02:54.162994+00	\N	\N	\N	\N	\N	1624198861561628468	\N	17	\N	\N	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	\N	135954490	0	1	\N	f	\N	\N	\N	\\x73746f707065645f30	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
16	2026-12-29 15:02:54.447325+00	2026-12-29 15:02:54.447303+00	\N	\N	\N	\N	\N	8198609036502074339	\N	19	\N	\N	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	0	1	\N	f	\N	\N	\N	\\x656469745f717565756564	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
17	2026-12-29 15:02:54.515601+00	2026-12-29 15:02:54.515579+00	\N	\N	\N	\N	\N	2305595395365833103	\N	9	\N	\N	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	0	1	\N	f	\N	\N	\N	\\x646973636172645f31	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
35	2026-12-29 15:02:58.674743+00	2026-12-29 15:02:58.674734+00	\N	\N	\N	2023-11-14 22:13:20+00	\N	8644693664028200549	-7046661399617834787	\N	\N	\N	ff84f563-7958-89cd-a6bb-a77adc9d2ddc	\N	-1195553432	0	\N	\N	f	adyen:Shop:PSP2:REFUND:true	\N	REFUND	\\x50535031	\N	\N	adyen	application/json	\\x7b226164646974696f6e616c44617461223a7b22686d61635369676e6174757265223a2256717631764f70337262474552704b783432494f6c5855646232546e67654f6232735274416458646f39513d227d2c22616d6f756e74223a7b2263757272656e6379223a22455552222c2276616c7565223a313030307d2c226576656e74436f6465223a22524546554e44222c226576656e7444617465223a22323032332d31312d31345432323a31333a32305a222c226d65726368616e744163636f756e74436f6465223a2253686f70222c226d65726368616e745265666572656e6365223a226f726465725f31222c226f726967696e616c5265666572656e6365223a2250535031222c227073705265666572656e6365223a2250535032222c2273756363657373223a2274727565227d	\N	\N	\N	webhook	adyen	\N	\N	\N	\N	\N
\.


--
-- Data for Name: key_versions; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.key_versions (version, previous, known_from, gaps, updated_at, message_id, key_id, consumer_id, kind, key) FROM stdin;
2	\N	1	0	2026-12-29 15:02:46.275122+00	6d9430e1-849a-82da-b605-f467609b57fa	106ce137-15dc-8022-b417-3250378151f4	-1261272509		\\x76657273696f6e6564
\.


--
-- Data for Name: losses; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.losses (id, lost_since, lost_until, noticed_at, decided_at, from_offset, to_offset, consumer_id, partition, source, topic, topic_id, decision, decided_by) FROM stdin;
f08ef95e-eed2-420c-894d-ca9e5280a003	2026-12-29 15:02:58.091425+00	2026-12-29 15:02:59.195807+00	2026-12-29 15:02:59.213287+00	\N	1	2	318096201	0	undecided	undecided	CtR88DE2JRPsuWExgh9IGg	\N	\N
05517182-78da-4b84-badd-92177872bb6a	2026-12-29 15:02:58.120133+00	2026-12-29 15:02:59.12494+00	2026-12-29 15:02:59.17189+00	2026-12-29 15:02:59.794265+00	1	2	-1813131069	0	accepted	accepted	uwOyRI_KkVOPsqOycI7HVQ	accept	ann
a5412407-a387-4ef2-96b1-170af5734d1e	2026-12-29 15:02:58.120984+00	2026-12-29 15:02:59.149467+00	2026-12-29 15:02:59.160954+00	2026-12-29 15:02:59.912008+00	1	2	-218874160	0	returning	returning	3OnarPtL0DUB1YRCDQSKIQ	go_back	ben
6206fc4d-3627-4420-84a7-aaa31a91d68f	2026-12-29 14:57:59.930055+00	2026-12-29 15:02:59.930055+00	2026-12-29 15:02:59.930396+00	\N	\N	\N	-31875926	\N		\N	\N	\N	\N
\.


--
-- Data for Name: objects; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.objects (name, data) FROM stdin;
2026/12/29/events-2-2-01a2c253-464a-7c21-a5ca-0afe68500397.jsonl.gz	\\x1f8b08000000000000ff6c8ecd6eea301085f7f731ce3abeb207f2e7a7e8a2ab0a094dc6438894626a3b5511e2ddaba02ea0ea72e67c3ae7bb22eb073c5598023cac6312aa37664bbd98b6efd974edb63514daeed035ce3603a1028f63d2918b96cb59e1c122713995c7e45ec7498ed3a70654f8215f622ef75b9272d1b0e7020fb2d4184786fa57577b4b7edbfc772d759bfe0d15cecb304ff9f80c3be31ee0beb175ed5658624a3a7399e269ffdb4178c97f27392e4956bf59c3a8691de5cb1c39c05f51f46bddbdee70dac1bb1b6e15b8147d3f970c6f2bccca59f74f2f49b221596db56e0ec36071fbf71d0000ffff6b99ca476c010000
2026/12/29/events-2-2-01a2c253-464a-7c21-a5ca-0afe68500397.manifest.json	\\x7b22666f726d6174223a312c226f626a656374223a22323032362f31322f32392f6576656e74732d322d322d30316132633235332d343634612d376332312d613563612d3061666536383530303339372e6a736f6e6c2e677a222c226576656e7473223a312c22736861323536223a2233383639363230653035366532303766326565366465383034336334323234313765396634633339626633646137363532346138663535373465346539613233222c226f626a6563745f736861323536223a2232666334616537326566303636383331363338396431343739353830646464623466313031643062366334346165376566326435336662653832353034323635222c2266697273745f736571223a322c226c6173745f736571223a322c2266697273745f6174223a22323032362d31312d31395431353a30323a34362e3936303535315a222c226c6173745f6174223a22323032362d31312d31395431353a30323a34362e3936303535315a222c2261726368697665645f6174223a22323032362d31322d32395431353a30323a34372e3132383535325a222c2272657461696e5f756e74696c223a22323033362d31322d32365431353a30323a34372e3132383535325a222c22637263333263223a223037356566376662227d0a
\.


--
-- Data for Name: outbox; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.outbox (seq, created_at, published_at, next_attempt_at, quarantined_at, discarded_at, first_failed_at, occurred_at, version, lease_epoch, id, attempts, lease_attempts, aggregatetype, aggregateid, type, payload, content_type, correlation_id, causation_id, source, header_names, header_values, header_tags, last_error) FROM stdin;
1	2026-12-29 15:02:46.162805+00	2026-12-29 15:02:46.960439+00	\N	\N	\N	\N	\N	\N	\N	01a2c253-4292-724d-8a29-777a8c5a1c93	0	0	account	published	Posted	\\x7b226e223a317d	\N	published	published	ledger	\N	\N	\N	\N
6	2026-12-29 15:02:46.264329+00	2026-12-29 15:02:46.960562+00	\N	\N	\N	\N	\N	\N	\N	01a2c253-42f8-71da-a1f7-61eed0ed18a4	0	0	account	variant	Posted	\\x7b226e223a317d	\N	variant_0	variant_0	ledger	\N	\N	\N	\N
7	2026-12-29 15:02:46.287904+00	2026-12-29 15:02:46.96057+00	\N	\N	\N	\N	\N	\N	\N	01a2c253-430b-7cf7-8553-313068f9e31b	0	0	account	versioned	Posted	\\x7b226e223a317d	\N	version_2	version_2	ledger	\N	\N	\N	\N
8	2026-12-29 15:02:46.306363+00	2026-12-29 15:02:46.960577+00	\N	\N	\N	\N	\N	\N	\N	01a2c253-4322-7305-8ffb-bc90e4f7f565	0	0	account	positioned	Posted	\\x7b226e223a317d	\N	87ad15d9-81b4-895d-8b65-716463f405ad	87ad15d9-81b4-895d-8b65-716463f405ad	ledger	\N	\N	\N	\N
9	2026-12-29 15:02:46.331666+00	2026-12-29 15:02:46.960584+00	\N	\N	\N	\N	\N	\N	\N	01a2c253-433b-77c9-a1ec-2ed6e0135c2a	0	0	account	two_ids	Posted	\\x7b226e223a317d	\N	property_id	property_id	ledger	\N	\N	\N	\N
3	2026-12-29 15:02:46.189191+00	\N	\N	2026-12-29 15:02:46.994202+00	\N	2026-12-29 15:02:46.994203+00	\N	\N	1	01a2c253-42ac-7e85-99e7-97f3b4a3197d	1	1	account	quarantined	Posted	\\x7b226e223a317d	\N	quarantined	quarantined	ledger	\N	\N	\N	the broker refuses it
4	2026-12-29 15:02:46.197254+00	\N	\N	2026-12-29 15:02:46.979324+00	2026-12-29 15:02:47.051626+00	2026-12-29 15:02:46.979324+00	\N	\N	1	01a2c253-42b5-709b-8334-83a90c12f9af	1	1	account	discarded	Posted	\\x7b226e223a317d	\N	discarded	discarded	ledger	\N	\N	\N	the broker refuses it
5	2026-12-29 15:02:46.203114+00	\N	2026-12-29 15:02:47.054357+00	\N	\N	\N	\N	\N	1	01a2c253-42ba-7e06-b53d-100f522ff0d1	1	0	account	retried	Posted	\\x7b226e223a317d	\N	retried	retried	ledger	\N	\N	\N	the broker refuses it
10	2026-12-29 15:02:47.074377+00	\N	\N	\N	\N	\N	2026-01-02 03:04:05.000006+00	7	\N	01a2c253-4620-7a36-9a09-50f433490a32	0	0	account	encoded	Opened	\\x7d313a226e227b	application/json	talk_1	cause_1	shop	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N
11	2026-12-29 15:02:50.396206+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-5318-75a3-89db-d5a6a1b15ff4	0	0	account	replay_0	Posted	\\x7b22626164223a747275657d	\N	replay_0	replay_0	imports	\N	\N	\N	\N
12	2026-12-29 15:02:50.402608+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-531e-76af-a8a8-daee3595fee4	0	0	account	edit_handled	Posted	\\x7b22656469746564223a747275657d	\N	edit_handled	edit_handled	imports	\N	\N	\N	\N
13	2026-12-29 15:02:51.42813+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-5723-7d19-b0d0-c27d49af5178	0	0	account	replay_1	Posted	\\x7b22626164223a747275657d	\N	replay_1	replay_1	imports	\N	\N	\N	\N
14	2026-12-29 15:02:54.635863+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-63aa-7a72-8eca-959b311557f3	0	0	account	c1	Posted	\\x7b226e223a317d	\N	order_handled	order_handled	charges	\N	\N	\N	\N
15	2026-12-29 15:02:57.945362+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7092-7ba5-b336-5a7e771c85d2	0	0	account	accepted	Posted	\\x7b226e223a317d	\N	accepted_0	accepted_0	accepted	\N	\N	\N	\N
16	2026-12-29 15:02:57.950479+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7097-782e-8ea7-26889a05d4ed	0	0	account	undecided	Posted	\\x7b226e223a317d	\N	undecided_0	undecided_0	undecided	\N	\N	\N	\N
17	2026-12-29 15:02:57.968507+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70b0-73ab-a1ce-edf7f88626e0	0	0	account	shipping	Posted	\\x7b226e223a317d	\N	shipping_0	shipping_0	shipping	\N	\N	\N	\N
18	2026-12-29 15:02:57.969271+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70b0-74f8-85ba-3faf3965502f	0	0	account	PSP1	Posted	\\x7b2274797065223a22415554484f5249534154494f4e222c226b6579223a2250535031227d	\N	adyen:Shop:PSP1:AUTHORISATION:true	adyen:Shop:PSP1:AUTHORISATION:true	payments	\N	\N	\N	\N
19	2026-12-29 15:02:57.974821+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70b5-778c-a7a6-5e387875730b	0	0	account	returning	Posted	\\x7b226e223a317d	\N	returning_0	returning_0	returning	\N	\N	\N	\N
20	2026-12-29 15:02:57.981323+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70b9-7689-a486-0a084c7740f4	0	0	account	TR1	Posted	\\x7b2274797065223a2262616c616e6365506c6174666f726d2e7472616e736665722e63726561746564222c226b6579223a22545231227d	\N	adyen-platform:balancePlatform.transfer.created:TR1:1	adyen-platform:balancePlatform.transfer.created:TR1:1	payments	\N	\N	\N	\N
21	2026-12-29 15:02:57.991176+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70c5-79d3-a3a8-4816604378a0	0	0	account	half	Posted	\\x7b226e223a317d	\N	half_0	half_0	half	\N	\N	\N	\N
22	2026-12-29 15:02:57.992569+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70c8-7517-85d3-098c2333b304	0	0	account	TOKEN1	Posted	\\x7b2274797065223a22726563757272696e672e746f6b656e2e63726561746564222c226b6579223a22544f4b454e31227d	\N	adyen-platform:recurring.token.created:E1	adyen-platform:recurring.token.created:E1	payments	\N	\N	\N	\N
23	2026-12-29 15:02:58.004338+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70d3-7261-83f6-3279646db80a	0	0	account	pay_1	Posted	\\x7b2274797065223a227061796d656e745f6361707475726564222c226b6579223a227061795f31227d	\N	checkout:evt_1	checkout:evt_1	payments	\N	\N	\N	\N
24	2026-12-29 15:02:58.018147+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70de-7b4e-ad2d-e2af36413348	0	0	account	ann/shop	Posted	\\x7b2274797065223a2273706f6e736f7273686970222c226b6579223a22616e6e2f73686f70227d	\N	github:delivery_1	github:delivery_1	payments	\N	\N	\N	\N
25	2026-12-29 15:02:58.025733+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-70e8-79e1-8fd4-42751b96d318	0	0	account	PM1	Posted	\\x7b2274797065223a227061796d656e74732e636f6e6669726d6564222c226b6579223a22504d31227d	\N	gocardless:EV1	gocardless:EV1	payments	\N	\N	\N	\N
26	2026-12-29 15:02:58.050759+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7102-788f-b834-1c2e3be7b2d5	0	0	account	tr_1	Posted	\\x7b2274797065223a227061796d656e742e70616964222c226b6579223a2274725f31227d	\N	mollie:event_1	mollie:event_1	payments	\N	\N	\N	\N
27	2026-12-29 15:02:58.05817+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7109-73c3-b95d-43ffd4a08c97	0	0	account	txn_1	Posted	\\x7b2274797065223a227472616e73616374696f6e2e70616964222c226b6579223a2274786e5f31227d	\N	paddle:evt_1	paddle:evt_1	payments	\N	\N	\N	\N
28	2026-12-29 15:02:58.06661+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7112-76e8-ab7b-eac024ea4acb	0	0	account	CAPTURE1	Posted	\\x7b2274797065223a225041594d454e542e434150545552452e434f4d504c45544544222c226b6579223a224341505455524531227d	\N	paypal:WH-1	paypal:WH-1	payments	\N	\N	\N	\N
29	2026-12-29 15:02:58.079159+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-711a-7e62-b619-cbf88b1847cf	0	0	account	pay_2	Posted	\\x7b2274797065223a227061796d656e742e6361707475726564222c226b6579223a227061795f32227d	\N	razorpay:Event1	razorpay:Event1	payments	\N	\N	\N	\N
30	2026-12-29 15:02:58.086721+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7125-7a6c-a61d-416d94cc993c	0	0	account	shop.example/orders/42	Posted	\\x7b2274797065223a226f72646572732f70616964222c226b6579223a2273686f702e6578616d706c652f6f72646572732f3432227d	\N	shopify:hook_1	shopify:hook_1	payments	\N	\N	\N	\N
31	2026-12-29 15:02:58.093455+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-712c-7504-8109-3ed9dba99628	0	0	account	PAY1	Posted	\\x7b2274797065223a227061796d656e742e75706461746564222c226b6579223a2250415931227d	\N	square:event_1	square:event_1	payments	\N	\N	\N	\N
32	2026-12-29 15:02:58.097812+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7131-73b2-a4d6-68783d3044ee	0	0	account	inv_1	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22696e765f31227d	\N	standard:msg_1	standard:msg_1	payments	\N	\N	\N	\N
33	2026-12-29 15:02:58.102067+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7135-79b0-9c12-e50e43e557c4	0	0	account	in_1	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22696e5f31227d	\N	stripe:evt_1	stripe:evt_1	payments	\N	\N	\N	\N
34	2026-12-29 15:02:58.109241+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-713d-70c4-b07c-0f0317a4904d	0	0	account	acct_1:in_2	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22616363745f313a696e5f32227d	\N	stripe:evt_2	stripe:evt_2	payments	\N	\N	\N	\N
35	2026-12-29 15:02:59.218697+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7591-7125-b3c9-217c0929b032	0	0	account	shipping	Posted	\\x7b226e223a317d	\N	shipping_1	shipping_1	shipping	\N	\N	\N	\N
36	2026-12-29 15:03:00.491511+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7a8b-7418-8e3c-dd89a4dcf799	0	0	account	timer_handled	Posted	\\x7b226e223a317d	\N	timer_handled	timer_handled	reminders	\N	\N	\N	\N
37	2026-12-29 15:03:00.625501+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7b0e-79c0-a056-843f7467fe33	0	0	account	ann	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
38	2026-12-29 15:03:00.637751+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7b1d-781f-a3a8-8edf33dda125	0	0	account	ben	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
39	2026-12-29 15:03:00.648798+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2c253-7b28-7499-a61a-db561af503f1	0	0	account	cleo	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: partition_offsets; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.partition_offsets (written_at, first_offset, next_offset, consumer_id, partition, source, topic, topic_id) FROM stdin;
2026-12-29 15:02:58.120984+00	0	1	-218874160	0	returning	returning	3OnarPtL0DUB1YRCDQSKIQ
2026-12-29 15:02:58.091425+00	0	1	318096201	0	undecided	undecided	CtR88DE2JRPsuWExgh9IGg
2026-12-29 15:02:59.554195+00	0	2	855548666	0	shipping	shipping	npqs7_aOZwx0wb3Vt2aQ0Q
2026-12-29 15:02:59.565954+00	0	2	503588944	0	half.2-3of4	half	fdD65_hRGxxgsWYGYS1-wA
2026-12-29 15:02:59.794441+00	0	2	-1813131069	0	accepted	accepted	uwOyRI_KkVOPsqOycI7HVQ
\.


--
-- Data for Name: postings; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.postings (seq, id, key, payload) FROM stdin;
1	published	published	{"n":1}
2	archived	archived	{"n":1}
3	quarantined	quarantined	{"n":1}
4	discarded	discarded	{"n":1}
5	retried	retried	{"n":1}
6	variant_0	variant	{"n":1}
7	version_2	versioned	{"n":1}
8		positioned	{"n":1}
9	property_id	two_ids	{"n":1}
10	replay_0	replay_0	{"bad":true}
11	edit_handled	edit_handled	{"edited":true}
12	replay_1	replay_1	{"bad":true}
13	order_handled	c1	{"n":1}
14	accepted_0	accepted	{"n":1}
15	undecided_0	undecided	{"n":1}
16	adyen:Shop:PSP1:AUTHORISATION:true	PSP1	{"type":"AUTHORISATION","key":"PSP1"}
17	shipping_0	shipping	{"n":1}
18	returning_0	returning	{"n":1}
19	adyen-platform:balancePlatform.transfer.created:TR1:1	TR1	{"type":"balancePlatform.transfer.created","key":"TR1"}
20	half_0	half	{"n":1}
21	adyen-platform:recurring.token.created:E1	TOKEN1	{"type":"recurring.token.created","key":"TOKEN1"}
22	checkout:evt_1	pay_1	{"type":"payment_captured","key":"pay_1"}
23	github:delivery_1	ann/shop	{"type":"sponsorship","key":"ann/shop"}
24	gocardless:EV1	PM1	{"type":"payments.confirmed","key":"PM1"}
25	mollie:event_1	tr_1	{"type":"payment.paid","key":"tr_1"}
26	paddle:evt_1	txn_1	{"type":"transaction.paid","key":"txn_1"}
27	paypal:WH-1	CAPTURE1	{"type":"PAYMENT.CAPTURE.COMPLETED","key":"CAPTURE1"}
28	razorpay:Event1	pay_2	{"type":"payment.captured","key":"pay_2"}
29	shopify:hook_1	shop.example/orders/42	{"type":"orders/paid","key":"shop.example/orders/42"}
30	square:event_1	PAY1	{"type":"payment.updated","key":"PAY1"}
31	standard:msg_1	inv_1	{"type":"invoice.paid","key":"inv_1"}
32	stripe:evt_1	in_1	{"type":"invoice.paid","key":"in_1"}
33	stripe:evt_2	acct_1:in_2	{"type":"invoice.paid","key":"acct_1:in_2"}
34	shipping_1	shipping	{"n":1}
35	timer_handled	timer_handled	{"n":1}
36	request_ann	ann	{"n":1}
37	request_ben	ben	{"n":1}
38	request_cleo	cleo	{"n":1}
\.


--
-- Data for Name: processed_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.processed_messages (processed_at, fingerprint, message_id, consumer_id, outcome, message_text, variant) FROM stdin;
2026-12-29 15:02:46.154297+00	-5074368284703888845	eb912de4-5a95-87ba-99e3-5eb776c9f23b	-1261272509	1	published	\N
2026-12-29 15:02:46.170364+00	-5074368284703888845	5fd2a239-54db-8285-8600-3fe5c1dbba68	-1261272509	1	archived	\N
2026-12-29 15:02:46.188139+00	-5074368284703888845	bacccbbb-4dcd-881e-84db-637a49cdcac7	-1261272509	1	quarantined	\N
2026-12-29 15:02:46.193293+00	-5074368284703888845	b466965c-51f0-8adc-981e-9570dfc1724d	-1261272509	1	discarded	\N
2026-12-29 15:02:46.202267+00	-5074368284703888845	1d7b8117-3f86-8f53-b079-3d2bb0e42c62	-1261272509	1	retried	\N
2026-12-29 15:02:46.262538+00	-5074368284703888845	32520c1d-4326-8be9-87f0-da727488465a	-1261272509	1	variant_0	2025
2026-12-29 15:02:46.2676+00	-5074368284703888845	6d9430e1-849a-82da-b605-f467609b57fa	-1261272509	1	version_2	\N
2026-12-29 15:02:46.305777+00	-5074368284703888845	87ad15d9-81b4-895d-8b65-716463f405ad	-1261272509	1	kafka AAECAwQFBgcICQoLDA0ODw/3/43	\N
2026-12-29 15:02:46.326317+00	-5074368284703888845	c990b02b-731d-8e90-a91d-f7a2cdf89351	-1261272509	1	property_id	\N
2026-12-29 15:02:46.328643+00	-5074368284703888845	39e5fb56-ec7c-8046-b837-1e1ec77c51b4	-1261272509	2	alias of property_id	\N
2026-12-29 15:02:46.329041+00	-5074368284703888845	9796665d-2ffe-8edd-8a60-207c8ed4daa4	-1261272509	2	alias of property_id	\N
2026-12-29 15:02:46.343403+00	5642174322349765646	0bda07f6-c102-8b01-8f6d-bb4338d00b00	-1261272509	5	held_0	\N
2026-12-29 15:02:46.37013+00	-5074368284703888845	56fc4b5d-fea0-8ea6-adf1-45704bfcd9b3	-1261272509	4	held_1	\N
2026-12-29 15:02:46.375235+00	-5074368284703888845	9df23dd6-1d7e-8665-9aaa-a7d89de3960c	-1261272509	4	held_2	\N
2026-12-29 15:02:46.395422+00	-8948212245192329177	38186f32-dbda-85d8-82fc-f4b9900cde8d	-1261272509	4	delayed	\N
2026-12-29 15:02:46.426712+00	-5074368284703888845	0193c000-0000-7000-8000-000000000001	-1261272509	4	\N	\N
2026-12-29 15:02:46.520619+00	-5074368284703888845	0663aa27-3033-8908-accf-dfcf5c18cfe2	-1261272509	3	removed	\N
2026-12-29 15:02:47.266328+00	6227897117177291413	97607307-885b-8702-ae44-e9aba633c24d	135954490	5	assign_0	\N
2026-12-29 15:02:47.274441+00	6227897117177291413	f9984168-1a57-86f4-9116-060fd77d9c85	135954490	5	assign_1	\N
2026-12-29 15:02:57.936383+00	-550852980076375650	7ae3fd23-1a55-832c-a383-a7932d0e05a3	-1813131069	1	accepted_0	\N
2026-12-29 15:02:57.965591+00	-7898581425346947263	ae080926-de08-8287-98e9-75b1443291f5	-31875926	1	adyen:Shop:PSP1:AUTHORISATION:true	\N
2026-12-29 15:02:57.975494+00	-6281778476199012201	02f59b09-6608-8a61-880c-ceab9621fdf6	-31875926	1	adyen-platform:balancePlatform.transfer.created:TR1:1	\N
2026-12-29 15:02:57.989158+00	4707827849557330398	95a6deb2-f09f-8546-8e37-666f1cce3bb3	-31875926	1	adyen-platform:recurring.token.created:E1	\N
2026-12-29 15:02:50.385672+00	831156235376689922	7b40a81f-d824-8e68-9ada-46afc4593b59	135954490	1	replay_0	\N
2026-12-29 15:02:50.39072+00	-1378578074468738813	8da033dc-2014-8576-be1e-d951115d331f	135954490	1	edit_handled	\N
2026-12-29 15:02:51.424926+00	831156235376689922	9a3be080-6fec-85c5-a366-06f1f64b4920	135954490	1	replay_1	\N
2026-12-29 15:02:58.002033+00	1162015823957139850	9e58f075-ec04-8cea-a78a-fcd9a8151f73	-31875926	1	checkout:evt_1	\N
2026-12-29 15:02:58.01358+00	3358602455342917376	e438e863-2249-86bd-9fc0-6f2b3ecb9ea6	-31875926	1	github:delivery_1	\N
2026-12-29 15:02:51.44177+00	3574617239563931479	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	135954490	3	skip_0	\N
2026-12-29 15:02:51.447764+00	3574617239563931479	0d1e230e-81b2-854f-a3e4-ff72041a5873	135954490	3	skip_1	\N
2026-12-29 15:02:58.024206+00	7937669063278248999	fb4a6c13-8058-807a-b354-aa375a56cd06	-31875926	1	gocardless:EV1	\N
2026-12-29 15:02:51.752253+00	3314680094381028098	af502e59-50b2-8ff4-bb7d-8e46bca8e264	135954490	3	discard_0	\N
2026-12-29 15:02:52.308568+00	-5074368284703888845	d263a1ae-4b22-895f-bc10-8637262f82ef	1795333160	5	parse_0	\N
2026-12-29 15:02:52.35357+00	-5074368284703888845	ff837af0-e777-8dd0-a822-a54bf61333e0	1795333160	5	print_0	\N
2026-12-29 15:02:53.644729+00	-5818115298454004885	f9cd5410-5794-802e-8f86-7eb84213ba45	135954490	5	running_0	\N
2026-12-29 15:02:53.662448+00	-5818115298454004885	9699c75e-36be-8038-903c-76570dec8cf4	135954490	5	running_1	\N
2026-12-29 15:02:53.678859+00	9218338219958577974	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	135954490	5	stopped_0	\N
2026-12-29 15:02:53.704916+00	9218338219958577974	8fd21ce6-5150-8f44-897b-94708c7b0f59	135954490	5	stopped_1	\N
2026-12-29 15:02:53.725157+00	-1378578074468738813	c4279981-b79b-8b63-a60a-d3c1cbad88fc	135954490	5	edit_queued	\N
2026-12-29 15:02:54.490495+00	3314680094381028098	0ed70c60-d91a-8693-9c33-9e607aa9eb05	135954490	4	discard_1	\N
2026-12-29 15:02:54.632659+00	-5074368284703888845	9f80d3cd-4cf7-8338-9647-8535c0e82d2a	525798623	1	order_handled	\N
2026-12-29 15:02:54.679691+00	5642174322349765646	daef799e-2abe-85d8-838f-9eefd18955ef	525798623	5	order_dead	\N
2026-12-29 15:02:54.900646+00	-5074368284703888845	5a5a9885-be55-8918-b160-6c8a89fb2b9b	525798623	5	order_resolved	\N
2026-12-29 15:02:54.928324+00	-5074368284703888845	5b6425ca-ddf6-85fb-9b91-baa292016cf0	525798623	5	order_unknown	\N
2026-12-29 15:02:55.529484+00	5642174322349765646	4d1a110f-4985-80cc-9160-5753d0bb3064	-1026329422	5	invoice_dead	\N
2026-12-29 15:02:55.559954+00	1649019105145397460	2176a1a1-8a34-8d4c-9a92-77bb9f0043e8	-1026329422	5	invoice_invalid	\N
2026-12-29 15:02:58.048184+00	-8638836719810882625	4afb0b33-abd9-8bd5-a7eb-7db297e888fb	-31875926	1	mollie:event_1	\N
2026-12-29 15:02:58.05593+00	-4480329457046574843	d43af4bd-7f4f-8275-816d-a2d203ad7d31	-31875926	1	paddle:evt_1	\N
2026-12-29 15:02:58.064977+00	453556376477458357	de2d0b7e-ef9e-8f32-bb0f-d39e3dfe1ebc	-31875926	1	paypal:WH-1	\N
2026-12-29 15:02:58.074471+00	-5329509985654055926	8556d651-7e6c-817e-a888-60f627f6619e	-31875926	1	razorpay:Event1	\N
2026-12-29 15:02:58.084159+00	5665134451238828768	83112757-9443-84f1-9d8c-36886e5e132a	-31875926	1	shopify:hook_1	\N
2026-12-29 15:02:58.092017+00	3203746246470399855	e52c3a59-254a-8da6-b356-8cb963b1b182	-31875926	1	square:event_1	\N
2026-12-29 15:02:58.096021+00	-724917572548209876	b3e920dc-153f-8711-9f3a-5ffed858249c	-31875926	1	standard:msg_1	\N
2026-12-29 15:02:58.100899+00	-2983336752818070886	fe14fb4b-0c53-8d12-9bbc-e4f1635ee8de	-31875926	1	stripe:evt_1	2025-03-31
2026-12-29 15:02:58.105235+00	3641075007759296678	7c8c2f39-69cf-854d-8796-e930d52cc811	-31875926	1	stripe:evt_2	\N
2026-12-29 15:02:58.674673+00	-7046661399617834787	ff84f563-7958-89cd-a6bb-a77adc9d2ddc	-1195553432	4	adyen:Shop:PSP2:REFUND:true	\N
2026-12-29 15:03:00.482937+00	7056254654356173686	880a1261-63cb-8ae0-86ba-c320512b7b88	-1172642980	1	timer_handled	\N
2026-12-29 15:03:00.496725+00	-7293890683613915428	08dfba3a-22fa-8b86-9b79-b087136e7d2b	-1172642980	5	timer_dead	\N
2026-12-14 15:03:00.935192+00	-5074368284703888845	deb05e41-bfa1-82da-8ddd-3a1f6d5a2247	926922369	3	expired	\N
2026-12-29 15:02:57.93869+00	-550852980076375650	56394c2b-5f0f-8067-b69c-50d3f99d7d1b	318096201	1	undecided_0	\N
2026-12-29 15:02:57.967722+00	-550852980076375650	7bc5a100-a40c-81ad-a1bd-f0a1652d74fc	855548666	1	shipping_0	\N
2026-12-29 15:02:57.972793+00	-550852980076375650	ac65fcd0-6b64-8cee-b29b-ecc28f45d5d3	-218874160	1	returning_0	\N
2026-12-29 15:02:57.987054+00	-550852980076375650	8d652d9e-c1f3-8fbb-8082-b0c91819553e	503588944	1	half_0	\N
2026-12-29 15:02:59.213627+00	-550852980076375650	a7f07437-bdb1-843d-a4d3-f022b68c19c6	855548666	1	shipping_1	\N
2026-12-29 15:03:00.548139+00	7056254654356173686	a9c36b65-1a7a-8451-94fd-5d479a24fea2	-1172642980	4	timer_due	\N
2026-12-29 15:03:00.571566+00	7056254654356173686	3e650d46-f90e-8dab-b836-da29b9d2eea7	-1172642980	4	timer_to_cancel	\N
2026-12-29 15:03:00.586634+00	7056254654356173686	f4fe4d9a-025d-8ae3-b3d1-06c915ad5d68	-1172642980	4	timer_to_move	\N
2026-12-29 15:03:00.600908+00	-5074368284703888845	e1599ddf-fd07-8fba-b47e-b0b09e90c72f	-1172642980	1	sets_timer	\N
2026-12-29 15:03:00.605384+00	1891691111406525791	e25137e0-9b05-8e1e-9041-4bca9cf800a6	-1172642980	4	timer_encoded	\N
2026-12-29 15:03:00.740993+00	-5074368284703888845	141ea576-6bf4-8d87-b214-da69b730ac97	-22854359	5	payout_plain	\N
2026-12-29 15:03:00.766373+00	-5074368284703888845	14592d7f-fd65-8dc4-bd63-d98f57085b8f	-22854359	5	payout_encoded	\N
2026-12-29 15:03:00.832154+00	-550852980076375650	981f7e79-86b1-85d0-a416-88b9b64d2d9b	1670466515	3	untyped	\N
2026-12-29 15:03:00.834835+00	-5074368284703888845	fc65358b-557a-8b0a-b6ac-466cb8fe897b	1670466515	3	unrouted	\N
\.


--
-- Data for Name: relay_leases; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.relay_leases (expires_at, epoch, owner, lo, hi, purging_at) FROM stdin;
-infinity	1	\N	0	3	2026-12-29 15:02:43.711112+00
-infinity	1	\N	4	7	2026-12-29 15:02:43.711112+00
-infinity	1	\N	8	11	2026-12-29 15:02:43.711112+00
-infinity	1	\N	12	15	2026-12-29 15:02:43.711112+00
-infinity	1	\N	16	19	2026-12-29 15:02:43.711112+00
-infinity	1	\N	20	23	2026-12-29 15:02:43.711112+00
-infinity	1	\N	24	27	2026-12-29 15:02:43.711112+00
-infinity	1	\N	28	31	2026-12-29 15:02:43.711112+00
-infinity	1	\N	32	35	2026-12-29 15:02:43.711112+00
-infinity	1	\N	36	39	2026-12-29 15:02:43.711112+00
-infinity	1	\N	40	43	2026-12-29 15:02:43.711112+00
-infinity	1	\N	44	47	2026-12-29 15:02:43.711112+00
-infinity	1	\N	48	51	2026-12-29 15:02:43.711112+00
-infinity	1	\N	52	55	2026-12-29 15:02:43.711112+00
-infinity	1	\N	56	59	2026-12-29 15:02:43.711112+00
-infinity	1	\N	60	63	2026-12-29 15:02:43.711112+00
-infinity	1	\N	64	67	2026-12-29 15:02:43.711112+00
-infinity	1	\N	68	71	2026-12-29 15:02:43.711112+00
-infinity	1	\N	72	75	2026-12-29 15:02:43.711112+00
-infinity	1	\N	76	79	2026-12-29 15:02:43.711112+00
-infinity	1	\N	80	83	2026-12-29 15:02:43.711112+00
-infinity	1	\N	84	87	2026-12-29 15:02:43.711112+00
-infinity	1	\N	88	91	2026-12-29 15:02:43.711112+00
-infinity	1	\N	92	95	2026-12-29 15:02:43.711112+00
-infinity	1	\N	96	99	2026-12-29 15:02:43.711112+00
-infinity	1	\N	100	103	2026-12-29 15:02:43.711112+00
-infinity	1	\N	104	107	2026-12-29 15:02:43.711112+00
-infinity	1	\N	108	111	2026-12-29 15:02:43.711112+00
-infinity	1	\N	112	115	2026-12-29 15:02:43.711112+00
-infinity	1	\N	116	119	2026-12-29 15:02:43.711112+00
-infinity	1	\N	120	123	2026-12-29 15:02:43.711112+00
-infinity	1	\N	124	127	2026-12-29 15:02:43.711112+00
-infinity	1	\N	128	131	2026-12-29 15:02:43.711112+00
-infinity	1	\N	132	135	2026-12-29 15:02:43.711112+00
-infinity	1	\N	136	139	2026-12-29 15:02:43.711112+00
-infinity	1	\N	140	143	2026-12-29 15:02:43.711112+00
-infinity	1	\N	144	147	2026-12-29 15:02:43.711112+00
-infinity	1	\N	148	151	2026-12-29 15:02:43.711112+00
-infinity	1	\N	152	155	2026-12-29 15:02:43.711112+00
-infinity	1	\N	156	159	2026-12-29 15:02:43.711112+00
-infinity	1	\N	160	163	2026-12-29 15:02:43.711112+00
-infinity	1	\N	164	167	2026-12-29 15:02:43.711112+00
-infinity	1	\N	168	171	2026-12-29 15:02:43.711112+00
-infinity	1	\N	172	175	2026-12-29 15:02:43.711112+00
-infinity	1	\N	176	179	2026-12-29 15:02:43.711112+00
-infinity	1	\N	180	183	2026-12-29 15:02:43.711112+00
-infinity	1	\N	184	187	2026-12-29 15:02:43.711112+00
-infinity	1	\N	188	191	2026-12-29 15:02:43.711112+00
-infinity	1	\N	192	195	2026-12-29 15:02:43.711112+00
-infinity	1	\N	196	199	2026-12-29 15:02:43.711112+00
-infinity	1	\N	200	203	2026-12-29 15:02:43.711112+00
-infinity	1	\N	204	207	2026-12-29 15:02:43.711112+00
-infinity	1	\N	208	211	2026-12-29 15:02:43.711112+00
-infinity	1	\N	212	215	2026-12-29 15:02:43.711112+00
-infinity	1	\N	216	219	2026-12-29 15:02:43.711112+00
-infinity	1	\N	220	223	2026-12-29 15:02:43.711112+00
-infinity	1	\N	224	227	2026-12-29 15:02:43.711112+00
-infinity	1	\N	228	231	2026-12-29 15:02:43.711112+00
-infinity	1	\N	232	235	2026-12-29 15:02:43.711112+00
-infinity	1	\N	236	239	2026-12-29 15:02:43.711112+00
-infinity	1	\N	240	243	2026-12-29 15:02:43.711112+00
-infinity	1	\N	244	247	2026-12-29 15:02:43.711112+00
-infinity	1	\N	248	251	2026-12-29 15:02:43.711112+00
-infinity	1	\N	252	255	2026-12-29 15:02:43.711112+00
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
2026-12-29 15:03:00.617882+00	2116-12-07 15:03:00.617881+00	009b24a0-e291-8316-9cb0-8c26eb960446	201	request_1	\\x616e6e	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a7b2262223a20322c202261223a20317d	\N
2026-12-29 15:03:00.633752+00	2116-12-07 15:03:00.633751+00	359f8bac-3f51-8555-a8e8-4dcad8bc8298	201	request_1	\\x62656e	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a623d25333226613d31	\N
2026-12-29 15:03:00.647873+00	2116-12-07 15:03:00.647872+00	20c0439a-2b41-8099-8b99-02644174fe7b	201	request_1	\\x636c656f	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a2d2d780d0a436f6e74656e742d446973706f736974696f6e3a20666f726d2d646174613b206e616d653d610d0a0d0a310d0a2d2d782d2d0d0a	\N
2026-12-29 15:03:00.656194+00	2116-12-07 15:03:00.656194+00	4dedf69e-3f4c-8d09-a8e4-0dad4742283e	402	request_1	\\x616e6e	cards	POST /cards	\\x7d313a226e227b0a0a22646e6f63657322202274737269662220226b6e694c22	key_1
\.


--
-- Data for Name: schema_migrations; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.schema_migrations (version, name, oldest_binary, applied_at) FROM stdin;
1	create_tables	1	2026-12-29 15:02:43.601715+00
2	create_outbox	1	2026-12-29 15:02:43.70156+00
3	add_purge_turns	1	2026-12-29 15:02:43.721329+00
4	create_inbox	1	2026-12-29 15:02:43.841472+00
5	create_calls	1	2026-12-29 15:02:43.929557+00
6	add_outbox_functions	1	2026-12-29 15:02:43.959633+00
7	create_archive_batches	1	2026-12-29 15:02:43.976883+00
8	add_variant	1	2026-12-29 15:02:43.984266+00
9	add_checks	1	2026-12-29 15:02:44.010732+00
10	validate_checks	1	2026-12-29 15:02:44.041415+00
11	create_activity	1	2026-12-29 15:02:44.887699+00
12	group_dead_letters	1	2026-12-29 15:02:45.077527+00
13	record_decisions	1	2026-12-29 15:02:45.243996+00
14	notice_losses	1	2026-12-29 15:02:45.339964+00
15	add_provider_retention	1	2026-12-29 15:02:45.371729+00
16	pause_consumers	1	2026-12-29 15:02:45.394272+00
17	watch_consumers	1	2026-12-29 15:02:45.41674+00
18	keep_causes_and_results	1	2026-12-29 15:02:45.480192+00
19	create_alarms	1	2026-12-29 15:02:45.505934+00
20	keep_error_bodies	1	2026-12-29 15:02:45.519897+00
21	create_responses	1	2026-12-29 15:02:45.55942+00
22	create_timers	1	2026-12-29 15:02:45.632192+00
23	index_waiting_messages	1	2026-12-29 15:02:45.660073+00
24	add_buckets	1	2026-12-29 15:02:45.686736+00
25	share_purges	1	2026-12-29 15:02:45.709872+00
\.


--
-- Data for Name: timers; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.timers (seq, due_at, set_at, fingerprint, message_id, consumer_id, message_text, message_type, correlation_id, causation_id, key_id, payload) FROM stdin;
1000000000000003	2026-12-29 15:03:00.547256+00	2026-12-29 15:03:00.548407+00	7056254654356173686	a9c36b65-1a7a-8451-94fd-5d479a24fea2	-1172642980	timer_due	remind	\N	\N	\N	\\x7b226e223a317d
1000000000000005	2116-12-07 15:03:00.571161+00	2026-12-29 15:03:00.571625+00	7056254654356173686	3e650d46-f90e-8dab-b836-da29b9d2eea7	-1172642980	timer_to_cancel	remind	\N	\N	\N	\\x7b226e223a317d
1000000000000006	2116-12-07 15:03:00.586235+00	2026-12-29 15:03:00.586692+00	7056254654356173686	f4fe4d9a-025d-8ae3-b3d1-06c915ad5d68	-1172642980	timer_to_move	remind	\N	\N	\N	\\x7b226e223a317d
1000000000000007	2116-12-07 15:03:00.605014+00	2026-12-29 15:03:00.605439+00	1891691111406525791	e25137e0-9b05-8e1e-9041-4bca9cf800a6	-1172642980	timer_encoded	remind	talk_1	sets_timer	key_1	\\x7d313a226e227b
\.


--
-- Name: activity_messages_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.activity_messages_id_seq', 26, true);


--
-- Name: dead_letter_changes_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_changes_seq_seq', 185, true);


--
-- Name: dead_letter_edits_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_edits_id_seq', 3, true);


--
-- Name: dead_letter_jobs_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_jobs_id_seq', 7, true);


--
-- Name: dead_letters_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letters_id_seq', 27, true);


--
-- Name: decisions_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.decisions_id_seq', 31, true);


--
-- Name: inbox_messages_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.inbox_messages_seq_seq', 39, true);


--
-- Name: outbox_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.outbox_seq_seq', 39, true);


--
-- Name: postings_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.postings_seq_seq', 38, true);


--
-- Name: timers_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.timers_seq_seq', 1000000000000007, true);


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
    ADD CONSTRAINT losses_gap_key UNIQUE (consumer_id, source, topic, topic_id, partition, to_offset);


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
-- Name: timers_consumer_id_due_at_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX timers_consumer_id_due_at_idx ON semel.timers USING btree (consumer_id, due_at) WHERE isfinite(due_at);


--
-- Name: timers_correlation_id_seq_idx; Type: INDEX; Schema: semel; Owner: -
--

CREATE INDEX timers_correlation_id_seq_idx ON semel.timers USING btree ("left"(correlation_id, 255) COLLATE "C", seq) WHERE (correlation_id IS NOT NULL);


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

CREATE TRIGGER dead_letters_bodies_redacted AFTER UPDATE OF redacted_at ON semel.dead_letters FOR EACH ROW WHEN (((new.redacted_at IS NOT NULL) AND (new.reason <> 'mismatch'::text))) EXECUTE FUNCTION semel.error_bodies_purged();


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
-- PostgreSQL database dump complete
--


