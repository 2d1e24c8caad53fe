-- made by 'released seed' at schema28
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
    topic_id text NOT NULL,
    cluster_id text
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
2026-12-31 07:26:06.541853+00	2026-12-31 07:26:06.541853+00	2026-12-31 07:26:07.554824+00	2027-01-07 07:26:07.568926+00	3	f	imports	no_effect			
2026-12-31 07:26:08.756971+00	2026-12-31 07:26:08.756971+00	2026-12-31 07:26:08.756971+00	2027-01-07 07:26:08.785864+00	1	f	charges	no_effect			
2026-12-31 07:26:10.578656+00	2026-12-31 07:26:10.578656+00	2026-12-31 07:26:10.578656+00	2027-01-07 07:26:11.003173+00	1	f	payments	no_effect	adyen		
2026-12-31 07:26:10.580616+00	2026-12-31 07:26:10.580616+00	2026-12-31 07:26:10.621931+00	2027-01-07 07:26:11.003173+00	3	f	payments	no_effect	adyen-platform		
2026-12-31 07:26:10.585696+00	2026-12-31 07:26:10.585696+00	2026-12-31 07:26:10.623388+00	2027-01-07 07:26:11.003173+00	2	f	payments	no_effect	checkout		
2026-12-31 07:26:10.588308+00	2026-12-31 07:26:10.588308+00	2026-12-31 07:26:10.624995+00	2027-01-07 07:26:11.003173+00	2	f	payments	no_effect	github		
2026-12-31 07:26:10.592132+00	2026-12-31 07:26:10.592132+00	2026-12-31 07:26:10.592132+00	2027-01-07 07:26:11.003173+00	1	f	payments	no_effect	gocardless		
2026-12-31 07:26:10.593275+00	2026-12-31 07:26:10.593275+00	2026-12-31 07:26:10.593275+00	2027-01-07 07:26:11.003173+00	1	f	payments	no_effect	mollie		
2026-12-31 07:26:10.594377+00	2026-12-31 07:26:10.594377+00	2026-12-31 07:26:10.594377+00	2027-01-07 07:26:11.003173+00	1	f	payments	no_effect	paddle		
2026-12-31 07:26:10.604553+00	2026-12-31 07:26:10.604553+00	2026-12-31 07:26:10.630709+00	2027-01-07 07:26:11.003173+00	2	f	payments	no_effect	paypal		
2026-12-31 07:26:10.606239+00	2026-12-31 07:26:10.606239+00	2026-12-31 07:26:10.633481+00	2027-01-07 07:26:11.003173+00	2	f	payments	no_effect	razorpay		
2026-12-31 07:26:10.607305+00	2026-12-31 07:26:10.607305+00	2026-12-31 07:26:10.638431+00	2027-01-07 07:26:11.003173+00	2	f	payments	no_effect	shopify		
2026-12-31 07:26:10.608298+00	2026-12-31 07:26:10.608298+00	2026-12-31 07:26:10.608298+00	2027-01-07 07:26:11.003173+00	1	f	payments	no_effect	square		
2026-12-31 07:26:10.609664+00	2026-12-31 07:26:10.609664+00	2026-12-31 07:26:10.609664+00	2027-01-07 07:26:11.003173+00	1	f	payments	no_effect	standard		
2026-12-31 07:26:10.618559+00	2026-12-31 07:26:10.618559+00	2026-12-31 07:26:10.654617+00	2027-01-07 07:26:11.003173+00	4	f	payments	no_effect	stripe		
2026-12-31 07:26:10.578651+00	2026-12-31 07:26:10.578651+00	2026-12-31 07:26:10.578651+00	2027-01-07 07:26:11.003173+00	1	f	payments	refused	adyen		
2026-12-31 07:26:10.580614+00	2026-12-31 07:26:10.580614+00	2026-12-31 07:26:10.621929+00	2027-01-07 07:26:11.003173+00	3	f	payments	refused	adyen-platform		
2026-12-31 07:26:10.585694+00	2026-12-31 07:26:10.585694+00	2026-12-31 07:26:10.623386+00	2027-01-07 07:26:11.003173+00	2	f	payments	refused	checkout		
2026-12-31 07:26:10.588306+00	2026-12-31 07:26:10.588306+00	2026-12-31 07:26:10.624994+00	2027-01-07 07:26:11.003173+00	2	f	payments	refused	github		
2026-12-31 07:26:10.592122+00	2026-12-31 07:26:10.592122+00	2026-12-31 07:26:10.592122+00	2027-01-07 07:26:11.003173+00	1	f	payments	refused	gocardless		
2026-12-31 07:26:10.593272+00	2026-12-31 07:26:10.593272+00	2026-12-31 07:26:10.593272+00	2027-01-07 07:26:11.003173+00	1	f	payments	refused	mollie		
2026-12-31 07:26:10.594374+00	2026-12-31 07:26:10.594374+00	2026-12-31 07:26:10.594374+00	2027-01-07 07:26:11.003173+00	1	f	payments	refused	paddle		
2026-12-31 07:26:10.604531+00	2026-12-31 07:26:10.604531+00	2026-12-31 07:26:10.630598+00	2027-01-07 07:26:11.003173+00	2	f	payments	refused	paypal		
2026-12-31 07:26:10.606215+00	2026-12-31 07:26:10.606215+00	2026-12-31 07:26:10.633479+00	2027-01-07 07:26:11.003173+00	2	f	payments	refused	razorpay		
2026-12-31 07:26:10.607303+00	2026-12-31 07:26:10.607303+00	2026-12-31 07:26:10.638429+00	2027-01-07 07:26:11.003173+00	2	f	payments	refused	shopify		
2026-12-31 07:26:10.608296+00	2026-12-31 07:26:10.608296+00	2026-12-31 07:26:10.608296+00	2027-01-07 07:26:11.003173+00	1	f	payments	refused	square		
2026-12-31 07:26:10.609662+00	2026-12-31 07:26:10.609662+00	2026-12-31 07:26:10.609662+00	2027-01-07 07:26:11.003173+00	1	f	payments	refused	standard		
2026-12-31 07:26:10.618554+00	2026-12-31 07:26:10.618554+00	2026-12-31 07:26:10.654615+00	2027-01-07 07:26:11.003173+00	4	f	payments	refused	stripe		
2026-12-31 07:26:11.090006+00	2026-12-31 07:26:11.090006+00	2026-12-31 07:26:11.090006+00	2027-01-07 07:26:11.519366+00	1	f	half	no_effect			
2026-12-31 07:26:11.080785+00	2026-12-31 07:26:11.080785+00	2026-12-31 07:26:11.080785+00	2027-01-07 07:26:11.519249+00	1	f	returning	no_effect			
2026-12-31 07:26:11.096414+00	2026-12-31 07:26:11.096414+00	2026-12-31 07:26:11.096414+00	2027-01-07 07:26:11.524642+00	1	f	accepted	no_effect			
2026-12-31 07:26:11.095054+00	2026-12-31 07:26:11.095054+00	2026-12-31 07:26:11.198586+00	2027-01-07 07:26:11.537579+00	23	f	payments	no_effect			
2026-12-31 07:26:11.093961+00	2026-12-31 07:26:11.093961+00	2026-12-31 07:26:11.093961+00	2027-01-07 07:26:11.533523+00	1	f	undecided	no_effect			
2026-12-31 07:26:11.620636+00	2026-12-31 07:26:11.620636+00	2026-12-31 07:26:11.620636+00	2027-01-07 07:26:11.892338+00	1	f	refunds	no_effect	adyen		
2026-12-31 07:26:11.620631+00	2026-12-31 07:26:11.620631+00	2026-12-31 07:26:11.620631+00	2027-01-07 07:26:11.892338+00	1	f	refunds	refused	adyen		
2026-12-31 07:26:11.084551+00	2026-12-31 07:26:11.084551+00	2026-12-31 07:26:11.986599+00	2027-01-07 07:26:12.45309+00	2	f	shipping	no_effect			
2026-12-31 07:26:13.023383+00	2026-12-31 07:26:13.023383+00	2026-12-31 07:26:13.023383+00	2027-01-07 07:26:13.034345+00	1	f	reminders	no_effect			
2026-12-31 07:26:13.585298+00	2026-12-31 07:26:13.585298+00	2026-12-31 07:26:13.585298+00	2027-01-07 07:26:13.598758+00	1	f	plans	no_effect			
2026-12-31 07:26:04.072328+00	2026-12-31 07:26:04.072328+00	2026-12-31 07:26:04.1208+00	2027-01-07 07:26:14.07645+00	9	f	ledger	no_effect			
2026-12-31 07:26:04.072373+00	2026-12-31 07:26:04.072373+00	2026-12-31 07:26:04.120805+00	2027-01-07 07:26:14.07645+00	9	f	ledger	unordered			
2026-12-31 07:26:04.286957+00	2026-12-31 07:26:04.286957+00	2026-12-31 07:26:04.286957+00	2027-01-07 07:26:14.298561+00	1	f	profiles	no_effect			
2026-12-31 07:26:13.756309+00	2026-12-31 07:26:13.756309+00	2026-12-31 07:26:14.302591+00	2027-01-07 07:26:14.799743+00	2	f	trimmed	no_effect			
2026-12-31 07:26:14.975301+00	2026-12-31 07:26:14.975301+00	2026-12-31 07:26:14.975301+00	2027-01-07 07:26:15.008524+00	1	t	notes	refused	github	status 405: use POST	
2026-12-31 07:26:15.027509+00	2026-12-31 07:26:15.027509+00	2026-12-31 07:26:15.027509+00	2027-01-07 07:26:15.035757+00	1	t	notes	no_effect		skipped, because the Mux has no route for the type: "posting"	
2026-12-31 07:26:15.027314+00	2026-12-31 07:26:15.027314+00	2026-12-31 07:26:15.027314+00	2027-01-07 07:26:15.035757+00	1	f	notes	untyped		skipped	
\.


--
-- Data for Name: activity_figures; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_figures (minute, keep_until, handled, duplicates, dead, failed, unrecorded, waiting, in_broker, consumer_id) FROM stdin;
2026-12-31 07:26:00+00	2027-01-07 07:26:04.738502+00	5	0	11	11	0	0	\N	135954490
2026-12-31 07:26:00+00	2027-01-07 07:26:08.785864+00	1	0	3	5	0	2	\N	525798623
2026-12-31 07:26:00+00	2027-01-07 07:26:10.987119+00	0	0	0	0	0	0	\N	1083454628
2026-12-31 07:26:00+00	2027-01-07 07:26:10.998869+00	1	0	0	0	0	0	\N	503588944
2026-12-31 07:26:00+00	2027-01-07 07:26:10.925318+00	1	0	0	0	0	0	\N	-218874160
2026-12-31 07:26:00+00	2027-01-07 07:26:10.953778+00	1	0	0	0	0	0	\N	-1813131069
2026-12-31 07:26:00+00	2027-01-07 07:26:10.937249+00	1	0	0	0	0	0	\N	318096201
2026-12-31 07:26:00+00	2027-01-07 07:26:11.003173+00	23	0	0	0	0	23	\N	-31875926
2026-12-31 07:26:00+00	2027-01-07 07:26:11.001539+00	0	0	0	0	0	0	\N	-1195553432
2026-12-31 07:26:00+00	2027-01-07 07:26:13.006738+00	1	0	1	1	0	2	\N	-1172642980
2026-12-31 07:26:00+00	2027-01-07 07:26:13.287768+00	0	0	0	0	0	4	\N	831631907
2026-12-31 07:26:00+00	2027-01-07 07:26:13.561765+00	1	0	1	1	0	0	\N	-371988206
2026-12-31 07:26:00+00	2027-01-07 07:26:14.07645+00	9	0	2	1	0	5	\N	-1261272509
2026-12-31 07:26:00+00	2027-01-07 07:26:14.298561+00	1	0	1	1	0	0	\N	660686353
2026-12-31 07:26:00+00	2027-01-07 07:26:13.729892+00	2	0	0	0	0	0	\N	1518271546
2026-12-31 07:26:00+00	2027-01-07 07:26:15.008524+00	2	0	0	0	0	2	\N	1670466515
\.


--
-- Data for Name: activity_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_messages (at, keep_until, message_id, process_id, consumer_id, attempt, outcome, message_text, message_type, key, correlation_id, error, id) FROM stdin;
2026-12-31 07:26:04.617559+00	2027-01-07 07:26:04.738502+00	7b40a81f-d824-8e68-9ada-46afc4593b59	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	1
2026-12-31 07:26:04.638937+00	2027-01-07 07:26:04.738502+00	9a3be080-6fec-85c5-a366-06f1f64b4920	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	replay_1	replay	\\x7265706c61795f31	\N	the ledger refuses it	2
2026-12-31 07:26:04.650902+00	2027-01-07 07:26:04.738502+00	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	skip_0	skip	\\x736b69705f30	\N	the ledger refuses it	3
2026-12-31 07:26:04.66993+00	2027-01-07 07:26:04.738502+00	0d1e230e-81b2-854f-a3e4-ff72041a5873	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	skip_1	skip	\\x736b69705f31	\N	the ledger refuses it	4
2026-12-31 07:26:04.686543+00	2027-01-07 07:26:04.738502+00	af502e59-50b2-8ff4-bb7d-8e46bca8e264	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	discard_0	discard	\\x646973636172645f30	\N	the ledger refuses it	5
2026-12-31 07:26:04.702447+00	2027-01-07 07:26:04.738502+00	0ed70c60-d91a-8693-9c33-9e607aa9eb05	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	discard_1	discard	\\x646973636172645f31	\N	the ledger refuses it	6
2026-12-31 07:26:04.714907+00	2027-01-07 07:26:04.738502+00	97607307-885b-8702-ae44-e9aba633c24d	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	assign_0	assign	\\x61737369676e5f30	\N	the ledger refuses it	7
2026-12-31 07:26:04.720133+00	2027-01-07 07:26:04.738502+00	f9984168-1a57-86f4-9116-060fd77d9c85	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	assign_1	assign	\\x61737369676e5f31	\N	the ledger refuses it	8
2026-12-31 07:26:04.734515+00	2027-01-07 07:26:04.738502+00	8da033dc-2014-8576-be1e-d951115d331f	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	9
2026-12-31 07:26:04.823081+00	2027-01-07 07:26:05.999453+00	8da033dc-2014-8576-be1e-d951115d331f	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	10
2026-12-31 07:26:04.831596+00	2027-01-07 07:26:05.999453+00	8da033dc-2014-8576-be1e-d951115d331f	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	dead	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	11
2026-12-31 07:26:05.817485+00	2027-01-07 07:26:05.999453+00	7b40a81f-d824-8e68-9ada-46afc4593b59	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	failed	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	12
2026-12-31 07:26:05.822608+00	2027-01-07 07:26:05.999453+00	7b40a81f-d824-8e68-9ada-46afc4593b59	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	1	dead	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	13
2026-12-31 07:26:06.541853+00	2027-01-07 07:26:07.568926+00	8da033dc-2014-8576-be1e-d951115d331f	e4f7ccba-bc0e-44ac-beca-8b221c919240	135954490	0	processed	edit_handled	edit	\\x656469745f68616e646c6564	\N	\N	14
2026-12-31 07:26:06.54394+00	2027-01-07 07:26:07.568926+00	7b40a81f-d824-8e68-9ada-46afc4593b59	e4f7ccba-bc0e-44ac-beca-8b221c919240	135954490	0	processed	replay_0	replay	\\x7265706c61795f30	\N	\N	15
2026-12-31 07:26:07.554824+00	2027-01-07 07:26:07.568926+00	9a3be080-6fec-85c5-a366-06f1f64b4920	e4f7ccba-bc0e-44ac-beca-8b221c919240	135954490	0	processed	replay_1	replay	\\x7265706c61795f31	\N	\N	16
2026-12-31 07:26:07.555074+00	2027-01-07 07:26:07.568926+00	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	e4f7ccba-bc0e-44ac-beca-8b221c919240	135954490	0	skipped	skip_0	skip	\\x736b69705f30	\N	\N	17
2026-12-31 07:26:07.562592+00	2027-01-07 07:26:07.568926+00	0d1e230e-81b2-854f-a3e4-ff72041a5873	e4f7ccba-bc0e-44ac-beca-8b221c919240	135954490	0	skipped	skip_1	skip	\\x736b69705f31	\N	\N	18
2026-12-31 07:26:08.774584+00	2027-01-07 07:26:08.785864+00	daef799e-2abe-85d8-838f-9eefd18955ef	2146e34b-69ed-400f-840c-fd654619f42a	525798623	1	failed	order_dead	posting	\\x6332	\N	the ledger refuses it	19
2026-12-31 07:26:08.809453+00	2027-01-07 07:26:08.878819+00	5a5a9885-be55-8918-b160-6c8a89fb2b9b	2146e34b-69ed-400f-840c-fd654619f42a	525798623	1	failed	order_resolved	posting	\\x6334	\N	call "charge" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b has an unknown outcome: the connection broke	20
2026-12-31 07:26:08.82665+00	2027-01-07 07:26:08.878819+00	5b6425ca-ddf6-85fb-9b91-baa292016cf0	2146e34b-69ed-400f-840c-fd654619f42a	525798623	1	failed	order_unknown	posting	\\x6333	\N	call "charge" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0 has an unknown outcome: the connection broke	21
2026-12-31 07:26:08.853736+00	2027-01-07 07:26:08.878819+00	5b6425ca-ddf6-85fb-9b91-baa292016cf0	2146e34b-69ed-400f-840c-fd654619f42a	525798623	2	failed	order_unknown	posting	\\x6333	\N	call "charge" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke	22
2026-12-31 07:26:08.854979+00	2027-01-07 07:26:08.878819+00	5a5a9885-be55-8918-b160-6c8a89fb2b9b	2146e34b-69ed-400f-840c-fd654619f42a	525798623	2	failed	order_resolved	posting	\\x6334	\N	call "charge" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke	23
2026-12-31 07:26:13.023453+00	2027-01-07 07:26:13.034345+00	08dfba3a-22fa-8b86-9b79-b087136e7d2b	5903666f-c69c-43e8-8a1c-ea87ee62494d	-1172642980	1	failed	timer_dead	remind	\N	\N	the ledger refuses it	24
2026-12-31 07:26:13.58729+00	2027-01-07 07:26:13.598758+00	19e54976-94b4-8140-b0e2-87f362f82a4d	337b5b62-8379-4832-95b4-c434fb9b8ddc	-371988206	1	failed	plan_1_dead#af37fd6f6b257e6c	renew	\\x706c616e	subscribed	the ledger refuses it	25
2026-12-31 07:26:04.122495+00	2027-01-07 07:26:14.07645+00	0bda07f6-c102-8b01-8f6d-bb4338d00b00	c758ff0f-a82a-4c99-bab1-76ffeb13a44c	-1261272509	1	failed	held_0	posting	\\x68656c64	talk_1	the ledger refuses it	26
2026-12-31 07:26:04.149295+00	2027-01-07 07:26:14.07645+00	38186f32-dbda-85d8-82fc-f4b9900cde8d	c758ff0f-a82a-4c99-bab1-76ffeb13a44c	-1261272509	1	failed	delayed	posting	\\x64656c61796564	\N	the ledger is busy	27
2026-12-31 07:26:04.288068+00	2027-01-07 07:26:14.298561+00	95295df0-1f4f-8e68-a2b8-30da5af04d88	81dffc98-289e-41a0-9068-ca5ca1e8a053	660686353	1	failed	\N	posting	\N	\N	\N	28
\.


--
-- Data for Name: activity_outbox; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_outbox (minute, keep_until, waiting, aggregatetype) FROM stdin;
2026-12-31 07:26:00+00	2027-01-07 07:26:04.379921+00	10	account
\.


--
-- Data for Name: activity_pauses; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_pauses (began_at, ended_at, keep_until, number, process_id, cause, dependency, error) FROM stdin;
2026-12-31 07:26:06.05662+00	2026-12-31 07:26:06.52701+00	2027-01-07 07:26:07.568926+00	1	e4f7ccba-bc0e-44ac-beca-8b221c919240	gate	bank	the bank is unavailable
2026-12-31 07:26:11.990692+00	2026-12-31 07:26:12.404934+00	2027-01-07 07:26:12.441934+00	1	16cdfa7c-7c6c-4e79-8299-a26ac375de1c	lost_commits		the database has lost commits since 2026-12-31T07:26:11Z
2026-12-31 07:26:11.979199+00	2026-12-31 07:26:12.387865+00	2027-01-07 07:26:12.441829+00	1	43e04156-235b-4f52-908e-c89bdbca21c7	lost_commits		the database has lost commits since 2026-12-31T07:26:11Z
2026-12-31 07:26:11.976684+00	2026-12-31 07:26:12.41383+00	2027-01-07 07:26:12.44873+00	1	b9d4f4e9-15a2-417f-beae-3ae7c01cf237	lost_commits		the database has lost commits since 2026-12-31T07:26:11Z
2026-12-31 07:26:11.823672+00	2026-12-31 07:26:12.447206+00	2027-01-07 07:26:12.462841+00	1	c51ab84b-5571-4f6b-a42c-545da3d2e0fa	operator		paused by an operator
2026-12-31 07:26:13.324302+00	2026-12-31 07:26:13.360191+00	2027-01-07 07:26:13.363081+00	1	8bc6947b-8682-4e6a-a151-7326b0f382ca	dependency	down	the account is unavailable
\.


--
-- Data for Name: activity_processes; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_processes (started_at, seen_at, stopped_at, keep_until, writes, id, consumer_id, on_demand, name, version, in_broker) FROM stdin;
2026-12-31 07:26:04.371432+00	2026-12-31 07:26:04.461841+00	2026-12-31 07:26:04.461841+00	2027-01-07 08:00:00+00	2	01a2cafd-dc53-7a25-a4a5-732d5b9b816b	\N	f	relay		\N
2026-12-31 07:26:04.617276+00	2026-12-31 07:26:05.999453+00	2026-12-31 07:26:05.999453+00	2027-01-07 08:00:00+00	2	aff644d3-4386-493a-a325-94366ee7ef9b	135954490	f	host/1		\N
2026-12-31 07:26:06.05425+00	2026-12-31 07:26:07.568926+00	2026-12-31 07:26:07.568926+00	2027-01-07 08:00:00+00	2	e4f7ccba-bc0e-44ac-beca-8b221c919240	135954490	f	host/1		\N
2026-12-31 07:26:08.757062+00	2026-12-31 07:26:08.878819+00	2026-12-31 07:26:08.878819+00	2027-01-07 08:00:00+00	2	2146e34b-69ed-400f-840c-fd654619f42a	525798623	f	host/1		\N
2026-12-31 07:26:10.873072+00	2026-12-31 07:26:11.519507+00	2026-12-31 07:26:11.519507+00	2027-01-07 08:00:00+00	2	5bef0207-7ebb-4c26-a4c5-ec39a2d3fb4c	1083454628	f	host/1		\N
2026-12-31 07:26:10.861218+00	2026-12-31 07:26:11.519249+00	2026-12-31 07:26:11.519249+00	2027-01-07 08:00:00+00	2	ae1eb64e-05bf-4a4e-8d3a-ea6e28e9b83e	-218874160	f	host/1		\N
2026-12-31 07:26:10.866907+00	2026-12-31 07:26:11.519366+00	2026-12-31 07:26:11.519366+00	2027-01-07 08:00:00+00	2	b526088d-6490-4fcf-8781-428ad61bc608	503588944	f	host/1		\N
2026-12-31 07:26:10.861056+00	2026-12-31 07:26:11.524642+00	2026-12-31 07:26:11.524642+00	2027-01-07 08:00:00+00	2	ff68904d-846c-4a03-8d49-22ceb36a95ec	-1813131069	f	host/1		\N
2026-12-31 07:26:10.868592+00	2026-12-31 07:26:11.532917+00	2026-12-31 07:26:11.532917+00	2027-01-07 08:00:00+00	2	76c42dc5-0914-4c58-82a0-53b25999a3d8	-1195553432	f	host/1		\N
2026-12-31 07:26:10.868355+00	2026-12-31 07:26:11.533523+00	2026-12-31 07:26:11.533523+00	2027-01-07 08:00:00+00	2	0baf3f59-c070-4c70-b388-5616e6aec610	318096201	f	host/1		\N
2026-12-31 07:26:10.578539+00	2026-12-31 07:26:11.537579+00	2026-12-31 07:26:11.537579+00	2027-01-07 08:00:00+00	2	54fd6f42-b5ad-48bc-8710-0386ef31587d	-31875926	f	host/1		\N
2026-12-31 07:26:11.81736+00	2026-12-31 07:26:12.441934+00	2026-12-31 07:26:12.441934+00	2027-01-07 08:00:00+00	2	16cdfa7c-7c6c-4e79-8299-a26ac375de1c	-1813131069	f	host/1		\N
2026-12-31 07:26:11.81691+00	2026-12-31 07:26:12.441829+00	2026-12-31 07:26:12.441829+00	2027-01-07 08:00:00+00	2	43e04156-235b-4f52-908e-c89bdbca21c7	-218874160	f	host/1		\N
2026-12-31 07:26:11.817173+00	2026-12-31 07:26:12.44873+00	2026-12-31 07:26:12.44873+00	2027-01-07 08:00:00+00	2	b9d4f4e9-15a2-417f-beae-3ae7c01cf237	318096201	f	host/1		\N
2026-12-31 07:26:11.81742+00	2026-12-31 07:26:12.452156+00	2026-12-31 07:26:12.452156+00	2027-01-07 08:00:00+00	2	32f941a4-aeb9-4aab-8fea-756569d73a3a	1083454628	f	host/1		\N
2026-12-31 07:26:11.811535+00	2026-12-31 07:26:12.448483+00	2026-12-31 07:26:12.448483+00	2027-01-07 08:00:00+00	2	7c27bc7e-9b0c-451c-a9d5-89291c45b387	-31875926	f	host/1		\N
2026-12-31 07:26:11.816286+00	2026-12-31 07:26:12.455194+00	2026-12-31 07:26:12.455194+00	2027-01-07 08:00:00+00	2	7aea9260-786b-4d01-8d57-450173b17208	503588944	f	host/1		\N
2026-12-31 07:26:11.622332+00	2026-12-31 07:26:12.462841+00	2026-12-31 07:26:12.462841+00	2027-01-07 08:00:00+00	2	c51ab84b-5571-4f6b-a42c-545da3d2e0fa	-1195553432	f	host/1		\N
2026-12-31 07:26:12.976934+00	2026-12-31 07:26:13.034345+00	2026-12-31 07:26:13.034345+00	2027-01-07 08:00:00+00	2	5903666f-c69c-43e8-8a1c-ea87ee62494d	-1172642980	f	host/1		\N
2026-12-31 07:26:13.267942+00	2026-12-31 07:26:13.363081+00	2026-12-31 07:26:13.363081+00	2027-01-07 08:00:00+00	2	8bc6947b-8682-4e6a-a151-7326b0f382ca	831631907	f	host/1		\N
2026-12-31 07:26:13.548728+00	2026-12-31 07:26:13.598758+00	2026-12-31 07:26:13.598758+00	2027-01-07 08:00:00+00	2	337b5b62-8379-4832-95b4-c434fb9b8ddc	-371988206	f	host/1		\N
2026-12-31 07:26:04.073051+00	2026-12-31 07:26:14.07645+00	\N	2027-01-07 08:00:00+00	1	c758ff0f-a82a-4c99-bab1-76ffeb13a44c	-1261272509	t	host/1		\N
2026-12-31 07:26:13.71522+00	2026-12-31 07:26:14.234486+00	2026-12-31 07:26:14.234486+00	2027-01-07 08:00:00+00	2	fa13218b-74d2-477b-98c9-8a9a5e9fe145	1518271546	f	host/1		\N
2026-12-31 07:26:04.286942+00	2026-12-31 07:26:14.298561+00	\N	2027-01-07 08:00:00+00	1	81dffc98-289e-41a0-9068-ca5ca1e8a053	660686353	t	host/1		\N
2026-12-31 07:26:14.249047+00	2026-12-31 07:26:14.799743+00	2026-12-31 07:26:14.799743+00	2027-01-07 08:00:00+00	2	0ce60985-b6b3-4999-9e82-cd6e6fc047b7	1518271546	f	host/1		\N
2026-12-31 07:26:14.975035+00	2026-12-31 07:26:15.035757+00	2026-12-31 07:26:15.035757+00	2027-01-07 08:00:00+00	2	3e030e2c-36f2-4781-bba0-e6922b076857	1670466515	f	host/1		\N
\.


--
-- Data for Name: archive_batches; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.archive_batches (begun_at, archived_at, retain_until, verified_at, done_at, first_seq, last_seq, id, events, object, sha256, event_ids) FROM stdin;
2026-12-31 07:26:04.514882+00	2026-12-31 07:26:04.520161+00	2036-12-28 07:26:04.520161+00	2026-12-31 07:26:04.538695+00	2026-12-31 07:26:04.541326+00	2	2	01a2cafd-dcd9-7375-a5b9-29dd3cc770dd	1	2026/12/31/events-2-2-01a2cafd-dcd9-7375-a5b9-29dd3cc770dd.jsonl.gz	\\x8148c25d107a8973dc66709dde4f447c4a4a3d76350d786b3f9755045ba078e0	\N
\.


--
-- Data for Name: attempt_journal; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.attempt_journal (started_at, message_id, consumer_id, attempts) FROM stdin;
2026-12-31 07:26:09.68729+00	d1a46a2c-6a32-869a-9c17-926300b268ce	1795333160	2
\.


--
-- Data for Name: calls; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.calls (created_at, updated_at, lease_until, deadline, sent_first_at, epoch, message_id, lease_owner, consumer_id, generation, attempts, state, step, message_text, idempotency_key, result, result_codec, error, resolved_by, error_body_at, error_body, error_body_codec) FROM stdin;
2026-12-31 07:26:08.74555+00	2026-12-31 07:26:08.747986+00	\N	2026-12-31 07:26:18.746548+00	2026-12-31 07:26:08.745548+00	1	9f80d3cd-4cf7-8338-9647-8535c0e82d2a	\N	525798623	1	1	2	charge	order_handled	341f3527-609c-893c-b16b-1dd0e3392c29	\\x63685f6f726465725f68616e646c6564	\N	\N	\N	\N	\N	\N
2026-12-31 07:26:08.758573+00	2026-12-31 07:26:08.76746+00	\N	2026-12-31 07:26:18.759571+00	2026-12-31 07:26:08.758571+00	1	daef799e-2abe-85d8-838f-9eefd18955ef	\N	525798623	1	1	2	charge	order_dead	ef68402c-1c28-83ca-8b50-d3829bf71910	\\x63685f6f726465725f64656164	\N	\N	\N	\N	\N	\N
2026-12-31 07:26:08.817975+00	2026-12-31 07:26:08.852833+00	\N	2026-12-31 07:26:09.318973+00	2026-12-31 07:26:08.817973+00	2	5b6425ca-ddf6-85fb-9b91-baa292016cf0	\N	525798623	1	1	4	charge	order_unknown	26046fbd-2c70-84e7-8e72-8263a31a6de6	\N	\N	the idempotency key is expired or unsupported, and WasItDone is not set; last error of the call: the connection broke	\N	\N	\N	\N
2026-12-31 07:26:08.807047+00	2026-12-31 07:26:09.339991+00	\N	2026-12-31 07:26:09.308045+00	2026-12-31 07:26:08.807045+00	3	5a5a9885-be55-8918-b160-6c8a89fb2b9b	\N	525798623	1	1	2	charge	order_resolved	b160a7d0-7b54-87a3-b0ff-c838b55ebd5d	\\x63685f6f726465725f7265736f6c766564	\N	\N	ann	\N	\N	\N
2026-12-31 07:26:09.396935+00	2026-12-31 07:26:09.401611+00	\N	2026-12-31 07:26:24.396933+00	2026-12-31 07:26:09.396933+00	1	4d1a110f-4985-80cc-9160-5753d0bb3064	\N	-1026329422	1	1	2	send	invoice_dead	7a841789-4b16-8705-b2f1-92c03f258b19	\\x37613834313738392d346231362d383730352d623266312d393263303366323538623139	\N	\N	\N	\N	\N	\N
2026-12-31 07:26:13.164452+00	2026-12-31 07:26:13.167297+00	\N	2026-12-31 07:26:28.16445+00	2026-12-31 07:26:13.16445+00	1	141ea576-6bf4-8d87-b214-da69b730ac97	\N	-22854359	1	1	3	pay	payout_plain	206ad5fc-87ad-8345-b303-2db86153b870	\N	\N	the provider refuses it	\N	2026-12-31 07:26:13.167297+00	\\x7b226572726f72223a226163636f756e745f636c6f736564227d	\N
2026-12-31 07:26:13.175186+00	2026-12-31 07:26:13.183356+00	\N	2026-12-31 07:26:28.175185+00	2026-12-31 07:26:13.175185+00	1	14592d7f-fd65-8dc4-bd63-d98f57085b8f	\N	-22854359	1	1	3	pay	payout_encoded	d9330f49-5090-88fd-b2bf-187958bde424	\N	\N	the provider refuses it	\N	2026-12-31 07:26:13.183357+00	\\x7d226465736f6c635f746e756f636361223a22726f727265227b	key_1
2026-12-31 07:26:13.320562+00	2026-12-31 07:26:13.327885+00	\N	2026-12-31 07:26:28.320561+00	2026-12-31 07:26:13.320561+00	1	3b0ebae6-1eb7-868f-a842-e9490afb45eb	\N	831631907	1	1	1	transfer	limited_0	5ca691fa-b15a-867e-889c-920e23bf0eb6	\N	\N	POST bank.example/transfers: status 429 Too Many Requests	\N	\N	\N	\N
2026-12-31 07:26:04.23573+00	2026-12-31 07:26:04.250303+00	\N	2026-12-31 07:26:19.235729+00	2026-12-31 07:26:04.235729+00	1	9298b4c2-3f3e-8a4c-b1c3-278665db02ca	\N	660686353	1	1	2	register	\N	d529b8ad-a6f3-83fa-be9c-cb029bf732b0	\N	\N	erased	\N	\N	\N	\N
\.


--
-- Data for Name: consumers; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.consumers (id, name, created_at, purged_before, purging_at, settings, settings_at, provider_retention, paused_at, resumed_at, paused_by, pause_reason, ran_until, counted_at, counted_backlog, retired_at, bucket_first, bucket_last, bucket_count, purge_cutoff) FROM stdin;
-1261272509	ledger	2026-12-31 07:26:04.057876+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "strict", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14911, "retry_max_age": 86400, "retry_attempts": 58, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:04.064111+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
660686353	profiles	2026-12-31 07:26:04.280571+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:04.282721+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
855548666	shipping	2026-12-31 07:26:10.771947+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:10.773667+00	\N	\N	\N	\N	\N	2026-12-31 07:26:12.45309+00	\N	\N	2026-12-31 07:26:12.876027+00	0	0	0	\N
135954490	imports	2026-12-31 07:26:04.592093+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:08.167251+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
525798623	charges	2026-12-31 07:26:08.725016+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:08.73973+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1026329422	invoices	2026-12-31 07:26:09.38269+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:09.391226+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1813131069	accepted	2026-12-31 07:26:10.795769+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:10.803056+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1795333160	reports	2026-12-31 07:26:07.705441+00	\N	\N	{"pool_id": "cd6e397d9fc6db04", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_max_age": 86400, "retry_attempts": 1, "handler_timeout": 30}	2026-12-31 07:26:09.664784+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-218874160	returning	2026-12-31 07:26:10.832011+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:10.835534+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1195553432	refunds	2026-12-31 07:26:10.67997+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:10.69153+00	768:00:00	2026-12-31 07:26:11.573214+00	\N	ann	the bank is migrating	\N	\N	\N	\N	0	0	0	\N
1083454628	renewals	2026-12-31 07:26:10.716078+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": 7948800, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:10.720338+00	2208:00:00	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-31875926	payments	2026-12-31 07:26:10.546879+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:10.561155+00	2208:00:00	\N	2026-12-31 07:26:11.569644+00	\N	\N	\N	\N	\N	\N	0	0	0	\N
318096201	undecided	2026-12-31 07:26:10.856887+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 10, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:10.85956+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
503588944	half	2026-12-31 07:26:10.743092+00	\N	\N	{"too_old": "dead_letter", "workers": 1, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:10.747711+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	2	3	4	\N
-1172642980	reminders	2026-12-31 07:26:12.89521+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:12.971266+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-22854359	payouts	2026-12-31 07:26:13.150654+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:13.154935+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
831631907	transfers	2026-12-31 07:26:13.235132+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:13.255089+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-1848439642	customers	2026-12-31 07:26:13.433417+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "strict", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:13.447384+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
-371988206	plans	2026-12-31 07:26:13.496206+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "via_inbox", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:13.54681+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1518271546	trimmed	2026-12-31 07:26:13.711472+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:13.714304+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
1670466515	notes	2026-12-31 07:26:14.99596+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:14.999564+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	\N
926922369	visits	2026-12-31 07:26:15.053641+00	\N	\N	{"pool_id": "9b40ec7a02667335", "too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": 1209600, "max_payload": 26214400, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-31 07:26:15.063613+00	\N	\N	\N	\N	\N	\N	\N	\N	\N	0	0	0	2026-12-17 07:26:15.067345+00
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
190	4
\.


--
-- Data for Name: dead_letter_edits; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_edits (dead_letter_id, id, edited_at, redacted, edited_by, key_id, payload) FROM stdin;
13	1	2026-12-31 07:26:04.772748+00	t	ann	\N	\N
13	2	2026-12-31 07:26:06.032563+00	t	ben	\N	\N
20	3	2026-12-31 07:26:08.694815+00	f	ann	key_1	\\x7d657572743a22646162227b
\.


--
-- Data for Name: dead_letter_entries; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_entries (id, kind_id, died_at, group_id) FROM stdin;
1	-2105698874563621894	2026-12-31 07:26:04.104526+00	110803547657956
2	9059643629659522838	2026-12-31 07:26:04.125413+00	231627562086549
3	745413514706898785	2026-12-31 07:26:04.20156+00	\N
4	7680145761289208701	2026-12-31 07:26:04.288404+00	\N
11	316448511280098181	2026-12-31 07:26:04.714982+00	162852140492416
12	316448511280098181	2026-12-31 07:26:04.720217+00	162852140492416
13	-4998413392572377229	2026-12-31 07:26:04.825048+00	\N
5	7873884040141259840	2026-12-31 07:26:05.81868+00	\N
6	7873884040141259840	2026-12-31 07:26:04.639008+00	\N
9	3514354355073099946	2026-12-31 07:26:04.68661+00	\N
10	3514354355073099946	2026-12-31 07:26:04.702439+00	\N
7	-2534608581892666707	2026-12-31 07:26:04.650981+00	\N
8	-2534608581892666707	2026-12-31 07:26:04.669998+00	\N
14	-3983546530223159970	2026-12-31 07:26:07.710345+00	30916725414689
15	-3983546530223159970	2026-12-31 07:26:07.714486+00	108122098384618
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
\.


--
-- Data for Name: dead_letter_jobs; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_jobs (id, action, state, cause, filter, filter_hash, selection_hash, decided_by, stopped_by, owner, rate, max_failures, accepted_failures, try, try_wait, trying, total, started, refused, handled, superseded, skipped, died_again, last_id, next_at, created_at, driven_at, ended_at) FROM stdin;
6	replay	running		{"Type": "running", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xdf43362a6d52bf2bc940a8137d2d3b9d9b8ca4dd83ce59a73122b663470e8459	\\x003b876719bc5e1c9772eee0faa0eb4253634c6c8f81f73514e9c9a155074cf8	ann			50	10	0	1	00:01:00	t	2	1	0	0	0	0	0	16	2026-12-31 07:26:08.220965+00	2026-12-31 07:26:08.200965+00	2026-12-31 07:26:08.432708+00	\N
3	replay	done		{"Type": "skip", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xb35de50992cd9ee0e70df3bb3ac79a4403c26cdd027c33613a47e83486cca1c4	\\x1f4327c131e26d0e1e9d4107edc5268f4e808ef0ddebd0b2152ad173035064c9	ben			50	10	0	0	00:01:00	f	2	2	0	0	0	0	0	8	2026-12-31 07:26:06.783488+00	2026-12-31 07:26:06.743488+00	2026-12-31 07:26:06.783782+00	2026-12-31 07:26:06.783782+00
5	assign	done		{"Type": "assign", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x2aa18d02d8143a47d75a08bf9b44c7cadb7cc5b96d54328a31e25102d5d785e8	\\xe6d6d23254b756301ae6b19d1b132885f8e4e95cb9c06c3b0a7cf05b02d59cf5	ann		cleo	-1	10	0	0	00:01:00	f	2	2	0	0	0	0	0	12	2026-12-31 07:26:07.661275+00	2026-12-31 07:26:07.6489+00	2026-12-31 07:26:07.663701+00	2026-12-31 07:26:07.663701+00
7	replay	stopped	operator	{"Type": "stopped", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x624357954f8433d79bea54fa3585df9438ba9c1e6f855a81193088f7824882d7	\\xce1198c91818d419ac37c70e83bf432e430e36e8901c8459b75279f4c15a705e	ann	ben		50	10	0	1	00:01:00	t	2	1	0	0	0	0	0	18	2026-12-31 07:26:08.467204+00	2026-12-31 07:26:08.447204+00	2026-12-31 07:26:08.680723+00	2026-12-31 07:26:08.683182+00
2	replay	done		{"Type": "replay", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x5ca86f9f6c76577ae95bc5a2e58316f8cd8cbec31e5e0de25a04282bfa32e5b8	\\xa6e7ba11b1d45475133a14e16ab4d33553b4e48e7efd7df18869a8cc0d655268	ben			12.5	3	0	1	00:01:00	f	2	2	0	1	0	0	0	6	2026-12-31 07:26:06.689202+00	2026-12-31 07:26:06.045347+00	2026-12-31 07:26:06.724173+00	2026-12-31 07:26:06.724173+00
1	replay	stopped	try_failed	{"Type": "replay", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x5ca86f9f6c76577ae95bc5a2e58316f8cd8cbec31e5e0de25a04282bfa32e5b8	\\x3b0ab8836fe23c7837c3106f76d1b91141011225b9698b90e67605f85761e14e	ann			50	10	0	1	00:01:00	t	2	1	0	0	0	0	1	5	2026-12-31 07:26:04.88544+00	2026-12-31 07:26:04.86544+00	2026-12-31 07:26:05.99776+00	2026-12-31 07:26:05.997761+00
4	discard	done		{"Type": "discard", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xc3e21e4c37a311021440063ab268a5e08b7a550d398715e309c5034c3692c843	\\x9d41c3a3c7aa7878adf2c2119f698dba72c5e6fb4aeafc447c92ebad9d2ffefd	ann			-1	10	0	0	00:01:00	f	2	2	0	0	0	0	0	10	2026-12-31 07:26:07.637796+00	2026-12-31 07:26:07.605262+00	2026-12-31 07:26:07.640363+00	2026-12-31 07:26:07.640364+00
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
162852140492416	2026-12-31 07:26:00+00	2
30916725414689	2026-12-31 07:26:00+00	1
231627562086549	2026-12-31 07:26:00+00	1
108122098384618	2026-12-31 07:26:00+00	1
110803547657956	2026-12-31 07:26:00+00	1
\.


--
-- Data for Name: dead_letters; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letters (id, consumer_id, message_id, fingerprint, reason, state, owner, count, attempts, first_failed_at, last_failed_at, errors, message_text, raw_id, message_type, key, message_version, correlation_id, causation_id, source, content_type, occurred_at, payload, header_names, header_values, header_tags, origin_transport, origin_topic, origin_partition, origin_offset, origin_position, origin_exchange, origin_routing_key, origin_time, origin_redelivered, altered, created_at, resolved_at, redacted_at, decided_by) FROM stdin;
2	-1261272509	0bda07f6-c102-8b01-8f6d-bb4338d00b00	5642174322349765646	permanent	open	ann	1	1	2026-12-31 07:26:04.125413+00	2026-12-31 07:26:04.125413+00	{"the ledger refuses it"}	held_0	\N	posting	\\x68656c64	7	talk_1	cause_1	shop	application/json	2026-01-02 03:04:05.000006+00	\\x7b22626164223a747275657d	{tenant,tenant,flag}	{"\\\\x6e6f727468","\\\\x00ff",NULL}	\N	kafka	postings	3	42	postings/3/42	\N	\N	2026-01-02 03:04:05.000006+00	f	\N	2026-12-31 07:26:04.129821+00	\N	\N	\N
3	-1261272509	0663aa27-3033-8908-accf-dfcf5c18cfe2	-5074368284703888845	removed	discarded	\N	1	0	2026-12-31 07:26:04.20156+00	2026-12-31 07:26:04.20156+00	{"an operator removed it from the inbox"}	removed	\N	posting	\\x72656d6f766564	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.201561+00	2026-12-31 07:26:04.201551+00	\N	ann
13	135954490	8da033dc-2014-8576-be1e-d951115d331f	-1378578074468738813	permanent	resolved	\N	1	2	2026-12-31 07:26:04.734585+00	2026-12-31 07:26:04.825048+00	{"the ledger refuses it"}	edit_handled	\N	edit	\\x656469745f68616e646c6564	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.736563+00	2026-12-31 07:26:06.535929+00	2026-12-31 07:26:07.58321+00	ben
5	135954490	7b40a81f-d824-8e68-9ada-46afc4593b59	831156235376689922	permanent	resolved	\N	1	2	2026-12-31 07:26:04.617627+00	2026-12-31 07:26:05.81868+00	{"the ledger refuses it"}	replay_0	\N	replay	\\x7265706c61795f30	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.619826+00	2026-12-31 07:26:06.536497+00	2026-12-31 07:26:07.583351+00	ben
6	135954490	9a3be080-6fec-85c5-a366-06f1f64b4920	831156235376689922	permanent	resolved	\N	1	1	2026-12-31 07:26:04.639008+00	2026-12-31 07:26:04.639008+00	{"the ledger refuses it"}	replay_1	\N	replay	\\x7265706c61795f31	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.640326+00	2026-12-31 07:26:07.54828+00	2026-12-31 07:26:07.583364+00	ben
9	135954490	af502e59-50b2-8ff4-bb7d-8e46bca8e264	3314680094381028098	permanent	discarded	\N	1	1	2026-12-31 07:26:04.68661+00	2026-12-31 07:26:04.68661+00	{"the ledger refuses it"}	discard_0	\N	discard	\\x646973636172645f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.687622+00	2026-12-31 07:26:07.636693+00	\N	ann
11	135954490	97607307-885b-8702-ae44-e9aba633c24d	6227897117177291413	permanent	open	cleo	1	1	2026-12-31 07:26:04.714982+00	2026-12-31 07:26:04.714982+00	{"the ledger refuses it"}	assign_0	\N	assign	\\x61737369676e5f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.718183+00	\N	\N	\N
12	135954490	f9984168-1a57-86f4-9116-060fd77d9c85	6227897117177291413	permanent	open	cleo	1	1	2026-12-31 07:26:04.720217+00	2026-12-31 07:26:04.720217+00	{"the ledger refuses it"}	assign_1	\N	assign	\\x61737369676e5f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.722889+00	\N	\N	\N
1	-1261272509	eb912de4-5a95-87ba-99e3-5eb776c9f23b	-2199505902618877846	mismatch	open	ann	1	0	2026-12-31 07:26:04.104526+00	2026-12-31 07:26:04.104526+00	{"message id was seen before with another payload (fingerprint -2199505902618877846)"}	published	\N	posting	\\x7075626c6973686564	\N	\N	\N	\N	\N	\N	\\x7b226e223a22616e6f74686572227d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.10588+00	\N	\N	\N
10	135954490	0ed70c60-d91a-8693-9c33-9e607aa9eb05	3314680094381028098	permanent	replaying	\N	1	1	2026-12-31 07:26:04.702439+00	2026-12-31 07:26:04.702439+00	{"the ledger refuses it"}	discard_1	\N	discard	\\x646973636172645f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.703547+00	\N	\N	ben
22	525798623	5a5a9885-be55-8918-b160-6c8a89fb2b9b	-5074368284703888845	call_unknown	open	\N	1	2	2026-12-31 07:26:08.809496+00	2026-12-31 07:26:08.855038+00	{"call \\"charge\\" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"charge\\" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","the idempotency key is expired or unsupported, and WasItDone is not set"}	order_resolved	\N	posting	\\x6334	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:08.862685+00	\N	\N	\N
26	-1172642980	08dfba3a-22fa-8b86-9b79-b087136e7d2b	-7293890683613915428	permanent	open	\N	1	1	2026-12-31 07:26:13.023523+00	2026-12-31 07:26:13.023523+00	{"the ledger refuses it"}	timer_dead	\N	remind	\N	\N	\N	\N	\N	\N	2026-12-31 07:26:12.916149+00	\\x7d657572743a22646162227b	{semel-key-id}	{"\\\\x6b65795f31"}	*	timer	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:13.024735+00	\N	\N	\N
27	-22854359	141ea576-6bf4-8d87-b214-da69b730ac97	-5074368284703888845	permanent	open	\N	1	1	2026-12-31 07:26:13.17073+00	2026-12-31 07:26:13.17073+00	{"the provider refuses it"}	payout_plain	\N	posting	\\x7061796f75745f706c61696e	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:13.17161+00	\N	\N	\N
28	-22854359	14592d7f-fd65-8dc4-bd63-d98f57085b8f	-5074368284703888845	permanent	open	\N	1	1	2026-12-31 07:26:13.186793+00	2026-12-31 07:26:13.186793+00	{"the provider refuses it"}	payout_encoded	\N	posting	\\x7061796f75745f656e636f646564	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:13.187632+00	\N	\N	\N
30	-371988206	19e54976-94b4-8140-b0e2-87f362f82a4d	-2279699873362279414	permanent	open	\N	1	1	2026-12-31 07:26:13.587317+00	2026-12-31 07:26:13.587317+00	{"the ledger refuses it"}	plan_1_dead#af37fd6f6b257e6c	\N	renew	\\x706c616e	\N	subscribed	subscribed	\N	\N	\N	\\x7d657572743a22646162227b	{traceparent,tracestate,semel-key-id}	{"\\\\x30302d30616637363531393136636434336464383434386562323131633830333139632d623761643662373136393230333333312d3031","\\\\x73686f703d31","\\\\x6b65795f31"}	++*	timer	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:13.588198+00	\N	\N	\N
4	660686353	95295df0-1f4f-8e68-a2b8-30da5af04d88	8054959332748621659	permanent	discarded	\N	1	1	2026-12-31 07:26:04.288404+00	2026-12-31 07:26:04.288404+00	{}	\N	\N	posting	\N	3	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.289173+00	2026-12-31 07:26:04.303349+00	2026-12-31 07:26:14.925769+00	ann
7	135954490	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	3574617239563931479	permanent	resolved	\N	1	1	2026-12-31 07:26:04.650981+00	2026-12-31 07:26:04.650981+00	{"the ledger refuses it"}	skip_0	\N	skip	\\x736b69705f30	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.651993+00	2026-12-31 07:26:07.552346+00	2026-12-31 07:26:07.583376+00	ben
8	135954490	0d1e230e-81b2-854f-a3e4-ff72041a5873	3574617239563931479	permanent	resolved	\N	1	1	2026-12-31 07:26:04.669998+00	2026-12-31 07:26:04.669998+00	{"the ledger refuses it"}	skip_1	\N	skip	\\x736b69705f31	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:04.673644+00	2026-12-31 07:26:07.559696+00	2026-12-31 07:26:07.583695+00	ben
14	1795333160	d263a1ae-4b22-895f-bc10-8637262f82ef	-5074368284703888845	exhausted	open	\N	1	1	2026-12-31 07:26:07.710345+00	2026-12-31 07:26:07.710345+00	{"handler panicked: the report is empty","goroutine 62 [running]:\nruntime/debug.Stack()\n\truntime/debug/stack.go:26 +0x5e\ngithub.com/semel-go/semel/inbox.(*call).runUserCode.func1()\n\tgithub.com/semel-go/semel/inbox/shield.go:166 +0x47\npanic({0x10e4960?, 0x141abf0?})\n\truntime/panic.go:860 +0x13a\nmain.parseReport(...)\n\t./failures.go:36\nmain.newReports.func1({0x1365e593bda0?, 0x1?}, {0x0?, 0x133c452?}, 0x18?)\n\t./failures.go:24 +0x79\ngithub.com/semel-go/semel/inbox.Config.forAttempts.withoutSpringQuotes.func2({0x1430430, 0x1365e5945ec8}, {0x143fa10, 0x1365e5945e60}, 0x1365e5945c40)\n\tgithub.com/semel-go/semel/inbox/spring.go:18 +0xfe\ngithub.com/semel-go/semel/inbox.Config.forAttempts.FailAfterContext.func3({0x1430430, 0x1365e5945ec8}, {0x143fa10?, 0x1365e5945e60?}, 0x1365e5944588?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/attempt.go:229 +0x33\ngithub.com/semel-go/semel/inbox/internal/attempt.New.allowingSteps.func1({0x1430430, 0x1365e5945ec8}, {0x143fa10?, 0x1365e5945e60?}, 0x1365e5512638?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/prepared.go:30 +0x64\ngithub.com/semel-go/semel/inbox/internal/attempt.New.sealing.func2({0x142f960?, 0x1365e5958a10?}, {0x143fa10, 0x1365e5945e60}, 0x1365e5945c40)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/txstate.go:74 +0xd1\ngithub.com/semel-go/semel/inbox.(*call).runUserCode(0x2a892d9bc1c?, {0x142f960?, 0x1365e5958a10?}, 0x10e99a0?, {0x143fa10?, 0x1365e5945e60?}, 0x1365e5958bd0?)\n\tgithub.com/semel-go/semel/inbox/shield.go:174 +0x105\ngithub.com/semel-go/semel/inbox.(*call).run(0x1365e57ae900)\n\tgithub.com/semel-go/semel/inbox/shield.go:140 +0x8c\ngithub.com/semel-go/semel/inbox.(*goroutinePool).serve(0x1365e59c4a70, 0x1365e5952b50)\n\tgithub.com/semel-go/semel/inbox/shield.go:266 +0x4f\ncreated by github.com/semel-go/semel/inbox.(*goroutinePool).do in goroutine 1\n\tgithub.com/semel-go/semel/inbox/shield.go:259 +0x7c\n"}	parse_0	\N	posting	\\x7061727365	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:07.711993+00	\N	\N	\N
15	1795333160	ff837af0-e777-8dd0-a822-a54bf61333e0	-5074368284703888845	exhausted	open	\N	1	1	2026-12-31 07:26:07.714486+00	2026-12-31 07:26:07.714486+00	{"handler panicked: the report is empty","goroutine 62 [running]:\nruntime/debug.Stack()\n\truntime/debug/stack.go:26 +0x5e\ngithub.com/semel-go/semel/inbox.(*call).runUserCode.func1()\n\tgithub.com/semel-go/semel/inbox/shield.go:166 +0x47\npanic({0x10e4960?, 0x141abf0?})\n\truntime/panic.go:860 +0x13a\nmain.printReport(...)\n\t./failures.go:37\nmain.newReports.func1({0x1365e596a540?, 0x1?}, {0x0?, 0x133c452?}, 0x18?)\n\t./failures.go:26 +0x65\ngithub.com/semel-go/semel/inbox.Config.forAttempts.withoutSpringQuotes.func2({0x1430430, 0x1365e5946f48}, {0x143fa10, 0x1365e5946ee0}, 0x1365e5946cc0)\n\tgithub.com/semel-go/semel/inbox/spring.go:18 +0xfe\ngithub.com/semel-go/semel/inbox.Config.forAttempts.FailAfterContext.func3({0x1430430, 0x1365e5946f48}, {0x143fa10?, 0x1365e5946ee0?}, 0x1365e4eb7dc0?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/attempt.go:229 +0x33\ngithub.com/semel-go/semel/inbox/internal/attempt.New.allowingSteps.func1({0x1430430, 0x1365e5946f48}, {0x143fa10?, 0x1365e5946ee0?}, 0x467730?)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/prepared.go:30 +0x64\ngithub.com/semel-go/semel/inbox/internal/attempt.New.sealing.func2({0x142f960?, 0x1365e59590a0?}, {0x143fa10, 0x1365e5946ee0}, 0x1365e5946cc0)\n\tgithub.com/semel-go/semel/inbox/internal/attempt/txstate.go:74 +0xd1\ngithub.com/semel-go/semel/inbox.(*call).runUserCode(0x1365e5296198?, {0x142f960?, 0x1365e59590a0?}, 0x1365e4f012c0?, {0x143fa10?, 0x1365e5946ee0?}, 0x1365e5958b60?)\n\tgithub.com/semel-go/semel/inbox/shield.go:174 +0x105\ngithub.com/semel-go/semel/inbox.(*call).run(0x1365e57ae900)\n\tgithub.com/semel-go/semel/inbox/shield.go:140 +0x8c\ngithub.com/semel-go/semel/inbox.(*goroutinePool).serve(0x1365e59c4a70, 0x1365e5952b50)\n\tgithub.com/semel-go/semel/inbox/shield.go:266 +0x4f\ncreated by github.com/semel-go/semel/inbox.(*goroutinePool).do in goroutine 1\n\tgithub.com/semel-go/semel/inbox/shield.go:259 +0x7c\n"}	print_0	\N	posting	\\x7072696e74	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:07.7153+00	\N	\N	\N
17	135954490	9699c75e-36be-8038-903c-76570dec8cf4	-5818115298454004885	permanent	open	\N	1	1	2026-12-31 07:26:08.179151+00	2026-12-31 07:26:08.179151+00	{"the ledger refuses it"}	running_1	\N	running	\\x72756e6e696e675f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:08.179749+00	\N	\N	\N
19	135954490	8fd21ce6-5150-8f44-897b-94708c7b0f59	9218338219958577974	permanent	open	\N	1	1	2026-12-31 07:26:08.18632+00	2026-12-31 07:26:08.18632+00	{"the ledger refuses it"}	stopped_1	\N	stopped	\\x73746f707065645f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:08.186964+00	\N	\N	\N
16	135954490	f9cd5410-5794-802e-8f86-7eb84213ba45	-5818115298454004885	permanent	replaying	\N	1	1	2026-12-31 07:26:08.175576+00	2026-12-31 07:26:08.175576+00	{"the ledger refuses it"}	running_0	\N	running	\\x72756e6e696e675f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:08.176559+00	\N	\N	ann
18	135954490	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	9218338219958577974	permanent	replaying	\N	1	1	2026-12-31 07:26:08.183158+00	2026-12-31 07:26:08.183158+00	{"the ledger refuses it"}	stopped_0	\N	stopped	\\x73746f707065645f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:08.183736+00	\N	\N	ann
29	-1848439642	a7689f89-8d3d-8c51-b737-2fae8a104a65	7885975250515378268	permanent	open	\N	1	1	2026-12-31 07:26:13.469069+00	2026-12-31 07:26:13.469069+00	{"the ledger refuses it"}	derived_1	\N	posting	\\x637573746f6d6572	5	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{semel-received-key,semel-derived-key,tenant}	{"\\\\x636172745f62","\\\\x637573746f6d6572","\\\\x6e6f727468"}	++-	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:13.469975+00	\N	\N	\N
20	135954490	c4279981-b79b-8b63-a60a-d3c1cbad88fc	-1378578074468738813	permanent	replaying	\N	1	1	2026-12-31 07:26:08.191172+00	2026-12-31 07:26:08.191172+00	{"the ledger refuses it"}	edit_queued	\N	edit	\\x656469745f717565756564	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646574696465227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:08.191619+00	\N	\N	ann
21	525798623	daef799e-2abe-85d8-838f-9eefd18955ef	5642174322349765646	permanent	open	\N	1	1	2026-12-31 07:26:08.77486+00	2026-12-31 07:26:08.77486+00	{"the ledger refuses it"}	order_dead	\N	posting	\\x6332	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:08.775523+00	\N	\N	\N
23	525798623	5b6425ca-ddf6-85fb-9b91-baa292016cf0	-5074368284703888845	call_unknown	open	\N	1	2	2026-12-31 07:26:08.826705+00	2026-12-31 07:26:08.853793+00	{"call \\"charge\\" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve; last error of the call: the connection broke","call \\"charge\\" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","the idempotency key is expired or unsupported, and WasItDone is not set"}	order_unknown	\N	posting	\\x6333	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:08.865839+00	\N	\N	\N
24	-1026329422	4d1a110f-4985-80cc-9160-5753d0bb3064	5642174322349765646	permanent	open	\N	1	1	2026-12-31 07:26:09.406017+00	2026-12-31 07:26:09.406017+00	{"the ledger refuses it"}	invoice_dead	\N	posting	\\x6931	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:09.406993+00	\N	\N	\N
25	-1026329422	2176a1a1-8a34-8d4c-9a92-77bb9f0043e8	1649019105145397460	permanent	open	\N	1	1	2026-12-31 07:26:09.419829+00	2026-12-31 07:26:09.419829+00	{"payload is invalid: n is negative","payload is invalid","n is negative"}	invoice_invalid	\N	posting	\\x6932	\N	\N	\N	\N	\N	\N	\\x7b226e223a2d317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-31 07:26:09.420799+00	\N	\N	\N
\.


--
-- Data for Name: decisions; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.decisions (id, decided_at, dead_letter_id, message_id, event_id, consumer_id, action, decided_by, db_role, detail) FROM stdin;
1	2026-12-31 07:26:04.202352+00	3	0663aa27-3033-8908-accf-dfcf5c18cfe2	\N	-1261272509	discard	ann	semel	\N
2	2026-12-31 07:26:04.227889+00	2	0bda07f6-c102-8b01-8f6d-bb4338d00b00	\N	-1261272509	look	cleo	semel	payload
3	2026-12-31 07:26:04.22922+00	\N	\N	\N	-1261272509	run_now	cleo	semel	delayed
4	2026-12-31 07:26:04.303949+00	4	95295df0-1f4f-8e68-a2b8-30da5af04d88	\N	660686353	discard	ann	semel	\N
5	2026-12-31 07:26:04.482273+00	\N	\N	01a2cafd-db35-75fb-8c6f-0c46ee640a7b	\N	discard_event	ann	semel	\N
6	2026-12-31 07:26:04.483574+00	\N	\N	01a2cafd-db37-7c0a-881b-69c014a352ed	\N	retry_event	ann	semel	\N
7	2026-12-31 07:26:04.772666+00	13	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	edit	ann	semel	\N
8	2026-12-31 07:26:04.781142+00	13	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	replay	ann	semel	\N
9	2026-12-31 07:26:04.92312+00	5	7b40a81f-d824-8e68-9ada-46afc4593b59	\N	135954490	replay	ann	semel	\N
10	2026-12-31 07:26:06.032466+00	13	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	edit	ben	semel	\N
11	2026-12-31 07:26:06.033688+00	13	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	replay	ben	semel	\N
12	2026-12-31 07:26:06.058094+00	5	7b40a81f-d824-8e68-9ada-46afc4593b59	\N	135954490	replay	ben	semel	\N
13	2026-12-31 07:26:06.707495+00	6	9a3be080-6fec-85c5-a366-06f1f64b4920	\N	135954490	replay	ben	semel	\N
14	2026-12-31 07:26:06.777378+00	7	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	\N	135954490	replay	ben	semel	\N
15	2026-12-31 07:26:06.777512+00	8	0d1e230e-81b2-854f-a3e4-ff72041a5873	\N	135954490	replay	ben	semel	\N
16	2026-12-31 07:26:07.637031+00	9	af502e59-50b2-8ff4-bb7d-8e46bca8e264	\N	135954490	discard	ann	semel	\N
17	2026-12-31 07:26:07.637125+00	10	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	discard	ann	semel	\N
18	2026-12-31 07:26:07.660588+00	11	97607307-885b-8702-ae44-e9aba633c24d	\N	135954490	assign	ann	semel	cleo
19	2026-12-31 07:26:07.660637+00	12	f9984168-1a57-86f4-9116-060fd77d9c85	\N	135954490	assign	ann	semel	cleo
20	2026-12-31 07:26:08.21603+00	16	f9cd5410-5794-802e-8f86-7eb84213ba45	\N	135954490	replay	ann	semel	\N
21	2026-12-31 07:26:08.473248+00	18	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	\N	135954490	replay	ann	semel	\N
22	2026-12-31 07:26:08.694772+00	20	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	edit	ann	semel	\N
23	2026-12-31 07:26:08.695658+00	20	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	replay	ann	semel	\N
24	2026-12-31 07:26:08.708912+00	10	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	reopen	ben	semel	\N
25	2026-12-31 07:26:09.343155+00	22	5a5a9885-be55-8918-b160-6c8a89fb2b9b	\N	525798623	resolve_call	ann	semel	charge: done
26	2026-12-31 07:26:11.564625+00	\N	\N	\N	-31875926	pause	ann	semel	a test
27	2026-12-31 07:26:11.570423+00	\N	\N	\N	-31875926	resume	ben	semel	\N
28	2026-12-31 07:26:11.573778+00	\N	\N	\N	-1195553432	pause	ann	semel	the bank is migrating
29	2026-12-31 07:26:12.538371+00	\N	\N	\N	-1813131069	accept_loss	ann	semel	group accepted, topic accepted, partition 0, offsets 1-1
30	2026-12-31 07:26:12.633049+00	\N	\N	\N	-218874160	go_back	ben	semel	group returning, topic returning, partition 0, offsets 1-1
31	2026-12-31 07:26:12.879864+00	\N	\N	\N	855548666	retire	cleo	semel	\N
32	2026-12-31 07:26:12.893226+00	\N	\N	\N	503588944	split	ann	semel	buckets 2-3/4, of 0-3/4
33	2026-12-31 07:26:14.815561+00	\N	\N	\N	\N	erase	cleo	semel	begun
34	2026-12-31 07:26:14.971382+00	\N	\N	\N	\N	erase	cleo	semel	ended: 8 blanked, 0 unfinished, 0 unsearched, 0 kept
\.


--
-- Data for Name: inbox_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.inbox_messages (seq, stored_at, ready_at, parked_at, first_failed_at, last_failed_at, occurred_at, origin_time, key_hash, fingerprint, dead_letter_id, message_version, origin_offset, message_id, lease_owner, consumer_id, attempts, place, origin_partition, origin_redelivered, message_text, raw_id, message_type, key, correlation_id, causation_id, source, content_type, payload, header_names, header_values, header_tags, origin_transport, origin_topic, origin_position, origin_exchange, origin_routing_key, altered, errors, waits_for, waits_since, waits_until, refused_for, needs_repeat, is_suspect) FROM stdin;
1	2026-12-31 07:26:04.133311+00	\N	2026-12-31 07:26:04.133279+00	2026-12-31 07:26:04.127899+00	2026-12-31 07:26:04.133269+00	\N	\N	-4320179313143478731	5642174322349765646	2	\N	\N	0bda07f6-c102-8b01-8f6d-bb4338d00b00	\N	-1261272509	1	1	\N	f	\N	\N	\N	\\x68656c64	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
2	2026-12-31 07:26:04.14082+00	\N	\N	\N	\N	\N	\N	-4320179313143478731	-5074368284703888845	\N	\N	\N	56fc4b5d-fea0-8ea6-adf1-45704bfcd9b3	\N	-1261272509	0	2	\N	f	held_1	\N	posting	\\x68656c64	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
3	2026-12-31 07:26:04.148976+00	\N	\N	\N	\N	\N	\N	-4320179313143478731	-5074368284703888845	\N	\N	\N	9df23dd6-1d7e-8665-9aaa-a7d89de3960c	\N	-1261272509	0	3	\N	f	held_2	\N	posting	\\x68656c64	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
4	2026-12-31 07:26:04.153661+00	2026-12-31 08:26:04.153651+00	\N	2026-12-31 07:26:04.153518+00	2026-12-31 07:26:04.153651+00	\N	\N	6525933763844739024	-8948212245192329177	\N	\N	\N	38186f32-dbda-85d8-82fc-f4b9900cde8d	\N	-1261272509	1	1	\N	f	delayed	\N	posting	\\x64656c61796564	\N	\N	\N	\N	\\x7b2262757379223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	{"the ledger is busy"}	\N	\N	\N	\N	\N	\N
5	2026-12-31 07:26:04.165073+00	2026-12-31 07:26:04.165061+00	\N	\N	\N	2026-01-02 03:04:05.000006+00	2026-01-02 03:04:05.000006+00	-6194889022742231217	-5074368284703888845	\N	7	42	0193c000-0000-7000-8000-000000000001	\N	-1261272509	0	1	3	f	0193c000-0000-7000-8000-000000000001	\N	posting	\\x73746f726564	talk_1	cause_1	shop	application/json	\\x7b226e223a317d	{tenant,tenant,flag}	{"\\\\x6e6f727468","\\\\x00ff",NULL}	\N	kafka	postings	postings/3/42	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
14	2026-12-31 07:26:08.215318+00	2026-12-31 07:26:08.215299+00	\N	\N	\N	\N	\N	7034848519409077623	\N	16	\N	\N	f9cd5410-5794-802e-8f86-7eb84213ba45	\N	135954490	0	1	\N	f	\N	\N	\N	\\x72756e6e696e675f30	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
15	2026-12-31 07:26:08.472328+00	2026-12-31 07:26:08.472305+00	\N	\N	\N	\N	\N	1624198861561628468	\N	18	\N	\N	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	\N	135954490	0	1	\N	f	\N	\N	\N	\\x73746f707065645f30	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
16	2026-12-31 07:26:08.69251+00	2026-12-31 07:26:08.692488+00	\N	\N	\N	\N	\N	8198609036502074339	\N	20	\N	\N	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	0	1	\N	f	\N	\N	\N	\\x656469745f717565756564	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
17	2026-12-31 07:26:08.708259+00	2026-12-31 07:26:08.708238+00	\N	\N	\N	\N	\N	2305595395365833103	\N	10	\N	\N	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	0	1	\N	f	\N	\N	\N	\\x646973636172645f31	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
43	2026-12-31 07:26:11.619566+00	2026-12-31 07:26:11.619557+00	\N	\N	\N	2023-11-14 22:13:20+00	\N	8644693664028200549	-7046661399617834787	\N	\N	\N	ff84f563-7958-89cd-a6bb-a77adc9d2ddc	\N	-1195553432	0	\N	\N	f	adyen:Shop:PSP2:REFUND:true	\N	REFUND	\\x50535031	\N	\N	adyen	application/json	\\x7b226164646974696f6e616c44617461223a7b22686d61635369676e6174757265223a2256717631764f70337262474552704b783432494f6c5855646232546e67654f6232735274416458646f39513d227d2c22616d6f756e74223a7b2263757272656e6379223a22455552222c2276616c7565223a313030307d2c226576656e74436f6465223a22524546554e44222c226576656e7444617465223a22323032332d31312d31345432323a31333a32305a222c226d65726368616e744163636f756e74436f6465223a2253686f70222c226d65726368616e745265666572656e6365223a226f726465725f31222c226f726967696e616c5265666572656e6365223a2250535031222c227073705265666572656e6365223a2250535032222c2273756363657373223a2274727565227d	\N	\N	\N	webhook	adyen	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
46	2026-12-31 07:26:13.263991+00	2026-12-31 08:26:13.323979+00	\N	\N	\N	\N	\N	-5856821288272821344	-5074368284703888845	\N	\N	\N	3aae7eb6-94ac-877e-a978-5615672e461e	\N	831631907	0	\N	\N	f	down_0	\N	posting	\\x646f776e	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	down	2026-12-31 07:26:13.32398+00	\N	00:00:00	f	f
47	2026-12-31 07:26:13.272193+00	\N	\N	\N	\N	\N	\N	-5856821288272821344	-5074368284703888845	\N	\N	\N	4aaf6d73-bce2-8254-9aa2-8230139b55a0	\N	831631907	0	\N	\N	f	down_1	\N	posting	\\x646f776e	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	down	2026-12-31 07:26:13.334977+00	\N	00:00:00	f	f
48	2026-12-31 07:26:13.274636+00	2026-12-31 08:28:13.338785+00	\N	\N	\N	\N	\N	2381508301238275616	-5074368284703888845	\N	\N	\N	3b0ebae6-1eb7-868f-a842-e9490afb45eb	\N	831631907	0	\N	\N	f	limited_0	\N	posting	\\x6c696d69746564	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	limited	2026-12-31 07:26:13.338785+00	2026-12-31 07:28:13.338786+00	00:02:00	t	f
49	2026-12-31 07:26:13.277007+00	\N	\N	\N	\N	\N	\N	2381508301238275616	-5074368284703888845	\N	\N	\N	1a45dbdd-dc8c-8f65-858d-e7875698f651	\N	831631907	0	\N	\N	f	limited_1	\N	posting	\\x6c696d69746564	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	limited	2026-12-31 07:26:13.351124+00	\N	00:00:00	f	f
50	2026-12-31 07:26:13.479501+00	\N	2026-12-31 07:26:13.479491+00	2026-12-31 07:26:13.473988+00	2026-12-31 07:26:13.479477+00	\N	\N	-8709212358118309211	7885975250515378268	29	\N	\N	a7689f89-8d3d-8c51-b737-2fae8a104a65	\N	-1848439642	1	1	\N	f	\N	\N	\N	\\x637573746f6d6572	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
51	2026-12-31 07:26:13.483208+00	\N	\N	\N	\N	\N	\N	-8709212358118309211	-1750317144474699951	\N	1	\N	9f9465f9-9a8f-8e39-bf3a-27dbc115ec58	\N	-1848439642	0	2	\N	f	derived_2	\N	posting	\\x637573746f6d6572	\N	\N	\N	\N	\\x7b226e223a317d	{semel-received-key,semel-derived-key,tenant}	{"\\\\x636172745f61","\\\\x637573746f6d6572","\\\\x6e6f727468"}	++-	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
52	2026-12-31 07:26:13.493247+00	\N	\N	\N	\N	\N	\N	-8709212358118309211	8615678896598754879	\N	1	\N	d62984d0-3e1f-86af-84d8-ff36e4aa20e1	\N	-1848439642	0	3	\N	f	derived_3	\N	posting	\\x637573746f6d6572	\N	\N	\N	\N	\\x7b226e223a317d	{semel-received-key,semel-derived-key,tenant}	{"\\\\x636172745f63","\\\\x637573746f6d6572","\\\\x6e6f727468"}	++-	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
55	2026-12-31 07:26:13.520382+00	\N	\N	\N	\N	\N	\N	-5847817826197339660	-2279699873362279414	\N	\N	\N	5c88eecb-f613-836c-b749-afff06825e8a	\N	-371988206	0	3	\N	f	plan_2_behind#be6b54fa973b5805	\N	renew	\\x706c616e	subscribed	subscribed	\N	\N	\\x7d313a226e227b	{traceparent,tracestate,semel-key-id}	{"\\\\x30302d30616637363531393136636434336464383434386562323131633830333139632d623761643662373136393230333333312d3031","\\\\x73686f703d31","\\\\x6b65795f31"}	++*	timer	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
54	2026-12-31 07:26:13.5105+00	\N	2026-12-31 07:26:13.58953+00	\N	\N	\N	\N	-5847817826197339660	-2279699873362279414	30	\N	\N	19e54976-94b4-8140-b0e2-87f362f82a4d	\N	-371988206	0	2	\N	f	\N	\N	\N	\\x706c616e	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: key_versions; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.key_versions (version, previous, known_from, gaps, updated_at, message_id, key_id, consumer_id, kind, key) FROM stdin;
2	\N	1	0	2026-12-31 07:26:04.112785+00	6d9430e1-849a-82da-b605-f467609b57fa	106ce137-15dc-8022-b417-3250378151f4	-1261272509		\\x76657273696f6e6564
2	\N	1	0	2026-12-31 07:26:13.45912+00	c23b6893-38b1-8c6a-86a7-546d16073d19	dca82944-f47f-89a1-9825-5b17b6096db9	-1848439642		\\x636172745f61
2	\N	1	0	2026-12-31 07:26:04.284575+00	9298b4c2-3f3e-8a4c-b1c3-278665db02ca	d4f6c893-e05f-8302-b389-63345b2248e9	660686353		\\x
\.


--
-- Data for Name: losses; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.losses (id, lost_since, lost_until, noticed_at, decided_at, from_offset, to_offset, consumer_id, partition, source, topic, topic_id, decision, decided_by, deleted) FROM stdin;
3804215c-32d4-4641-99c2-46f50c5fd2b5	2026-12-31 07:26:11.414905+00	2026-12-31 07:26:11.951168+00	2026-12-31 07:26:11.96276+00	\N	1	2	318096201	0	undecided	undecided	3OUvp0Y1IXfcCTE5MGCDfA	\N	\N	0
4e307c05-9757-45d1-a891-df960795588c	2026-12-31 07:26:11.382887+00	2026-12-31 07:26:11.96918+00	2026-12-31 07:26:11.988648+00	2026-12-31 07:26:12.537087+00	1	2	-1813131069	0	accepted	accepted	HiH-Fx1pToo3-rpvPr09aw	accept	ann	0
d7f5c40a-2485-40bf-a730-22e129e8e80b	2026-12-31 07:26:11.377658+00	2026-12-31 07:26:11.956351+00	2026-12-31 07:26:11.966441+00	2026-12-31 07:26:12.629285+00	1	2	-218874160	0	returning	returning	GvuauOiZPRPNwuXnvfoAUg	go_back	ben	0
bd46c472-3d8b-4c2e-8526-d9734cb845cd	2026-12-31 07:21:12.646948+00	2026-12-31 07:26:12.646948+00	2026-12-31 07:26:12.647473+00	\N	\N	\N	-31875926	\N		\N	\N	\N	\N	0
be56fa7d-b1dd-4d50-b3a3-e3cc85c54dc9	2026-12-31 07:26:14.763569+00	2026-12-31 07:26:14.763569+00	2026-12-31 07:26:14.768291+00	\N	2	2	1518271546	0	trimmed	trimmed	8X5TfV4WgQ-fstS1Buu11w	\N	\N	1
\.


--
-- Data for Name: objects; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.objects (name, data) FROM stdin;
2026/12/31/events-2-2-01a2cafd-dcd9-7375-a5b9-29dd3cc770dd.jsonl.gz	\\x1f8b08000000000000ff6c8ec16af3301084efff63cc59fa9194c48ef5143df4540261b35a3b06d77225b93418bf7b71e821293deecec7ccb720cb07bc53e8033c8c25c7d4061d2e8e75ddec1a4ddc386d2a6e8eb40f72390814a8eb927454a4dc26810731c7792c8fc9bd8e125ffb4f0950f8215f622ef79b93509170a6020f675ca5add33bfb6a6aef2a6ff6ff4d5d1d8f8737284cf365e8f3f519b6da3dc07b676b633798634a3250e9e378feedc034e7bf931ce7c49bdf20a193b48dd26d8814e01714f9da769713c613bc5db12a5029f23e950c6f1406a12ce7a71727de39860737a66dc55658ff7d070000ffffbc8c40906c010000
2026/12/31/events-2-2-01a2cafd-dcd9-7375-a5b9-29dd3cc770dd.manifest.json	\\x7b22666f726d6174223a312c226f626a656374223a22323032362f31322f33312f6576656e74732d322d322d30316132636166642d646364392d373337352d613562392d3239646433636337373064642e6a736f6e6c2e677a222c226576656e7473223a312c22736861323536223a2238313438633235643130376138393733646336363730396464653466343437633461346133643736333530643738366233663937353530343562613037386530222c226f626a6563745f736861323536223a2265333938623837663163363566383339623161353664306166623335626165613831613661306330623563353830383235373535353935623134346366326339222c2266697273745f736571223a322c226c6173745f736571223a322c2266697273745f6174223a22323032362d31312d32315430373a32363a30342e3432313730315a222c226c6173745f6174223a22323032362d31312d32315430373a32363a30342e3432313730315a222c2261726368697665645f6174223a22323032362d31322d33315430373a32363a30342e3532303136315a222c2272657461696e5f756e74696c223a22323033362d31322d32385430373a32363a30342e3532303136315a222c22637263333263223a223465343633326364227d0a
\.


--
-- Data for Name: outbox; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.outbox (seq, created_at, published_at, next_attempt_at, quarantined_at, discarded_at, first_failed_at, occurred_at, version, lease_epoch, id, attempts, lease_attempts, aggregatetype, aggregateid, type, payload, content_type, correlation_id, causation_id, source, header_names, header_values, header_tags, last_error) FROM stdin;
1	2026-12-31 07:26:04.071259+00	2026-12-31 07:26:04.421604+00	\N	\N	\N	\N	\N	\N	\N	01a2cafd-db26-773e-93d0-e651c9c208d7	0	0	account	published	Posted	\\x7b226e223a317d	\N	published	published	ledger	\N	\N	\N	\N
6	2026-12-31 07:26:04.109934+00	2026-12-31 07:26:04.421718+00	\N	\N	\N	\N	\N	\N	\N	01a2cafd-db4d-7a0b-a5a8-8a94b8f26c3d	0	0	account	variant	Posted	\\x7b226e223a317d	\N	variant_0	variant_0	ledger	\N	\N	\N	\N
7	2026-12-31 07:26:04.113613+00	2026-12-31 07:26:04.421732+00	\N	\N	\N	\N	\N	\N	\N	01a2cafd-db51-75f9-b0c1-391515ebdbcd	0	0	account	versioned	Posted	\\x7b226e223a317d	\N	version_2	version_2	ledger	\N	\N	\N	\N
8	2026-12-31 07:26:04.115578+00	2026-12-31 07:26:04.421744+00	\N	\N	\N	\N	\N	\N	\N	01a2cafd-db53-7595-812a-691082dfa9b1	0	0	account	positioned	Posted	\\x7b226e223a317d	\N	87ad15d9-81b4-895d-8b65-716463f405ad	87ad15d9-81b4-895d-8b65-716463f405ad	ledger	\N	\N	\N	\N
9	2026-12-31 07:26:04.122111+00	2026-12-31 07:26:04.421757+00	\N	\N	\N	\N	\N	\N	\N	01a2cafd-db59-7dc7-90f9-d4ee3d1cd118	0	0	account	two_ids	Posted	\\x7b226e223a317d	\N	property_id	property_id	ledger	\N	\N	\N	\N
3	2026-12-31 07:26:04.083088+00	\N	\N	2026-12-31 07:26:04.432514+00	\N	2026-12-31 07:26:04.432514+00	\N	\N	1	01a2cafd-db32-7c39-a80b-864ba7bb5f4b	1	1	account	quarantined	Posted	\\x7b226e223a317d	\N	quarantined	quarantined	ledger	\N	\N	\N	the broker refuses it
4	2026-12-31 07:26:04.085666+00	\N	\N	2026-12-31 07:26:04.435497+00	2026-12-31 07:26:04.473315+00	2026-12-31 07:26:04.435497+00	\N	\N	1	01a2cafd-db35-75fb-8c6f-0c46ee640a7b	1	1	account	discarded	Posted	\\x7b226e223a317d	\N	discarded	discarded	ledger	\N	\N	\N	the broker refuses it
5	2026-12-31 07:26:04.088028+00	\N	2026-12-31 07:26:04.475196+00	\N	\N	\N	\N	\N	1	01a2cafd-db37-7c0a-881b-69c014a352ed	1	0	account	retried	Posted	\\x7b226e223a317d	\N	retried	retried	ledger	\N	\N	\N	the broker refuses it
11	2026-12-31 07:26:04.487719+00	\N	\N	\N	\N	\N	2026-01-02 03:04:05.000006+00	7	\N	01a2cafd-dcc6-7d99-9bd6-6636aae96fe4	0	0	account	encoded	Opened	\\x7d313a226e227b	application/json	talk_1	cause_1	shop	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N
12	2026-12-31 07:26:06.534916+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-e4c3-7506-a4a0-265d9f9caec3	0	0	account	edit_handled	Posted	\\x7b22656469746564223a747275657d	\N	edit_handled	edit_handled	imports	\N	\N	\N	\N
13	2026-12-31 07:26:06.535303+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-e4c6-7b01-b6a4-118ae94a3fe2	0	0	account	replay_0	Posted	\\x7b22626164223a747275657d	\N	replay_0	replay_0	imports	\N	\N	\N	\N
14	2026-12-31 07:26:07.547173+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-e8ba-7e67-ae50-c9a140a83394	0	0	account	replay_1	Posted	\\x7b22626164223a747275657d	\N	replay_1	replay_1	imports	\N	\N	\N	\N
15	2026-12-31 07:26:08.755685+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-ed73-7712-874a-0fb1c5da2fec	0	0	account	c1	Posted	\\x7b226e223a317d	\N	order_handled	order_handled	charges	\N	\N	\N	\N
16	2026-12-31 07:26:11.079796+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f686-7dbd-97a2-f809ef0c952e	0	0	account	returning	Posted	\\x7b226e223a317d	\N	returning_0	returning_0	returning	\N	\N	\N	\N
17	2026-12-31 07:26:11.084246+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f68a-723a-8159-fd8b47188314	0	0	account	shipping	Posted	\\x7b226e223a317d	\N	shipping_0	shipping_0	shipping	\N	\N	\N	\N
18	2026-12-31 07:26:11.085141+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f68c-7d75-9a64-7d38775cd057	0	0	account	half	Posted	\\x7b226e223a317d	\N	half_0	half_0	half	\N	\N	\N	\N
19	2026-12-31 07:26:11.0919+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f693-7762-914a-84e8b550239b	0	0	account	undecided	Posted	\\x7b226e223a317d	\N	undecided_0	undecided_0	undecided	\N	\N	\N	\N
20	2026-12-31 07:26:11.092477+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f694-7373-9275-788c3e1a48f4	0	0	account	PSP1	Posted	\\x7b2274797065223a22415554484f5249534154494f4e222c226b6579223a2250535031227d	\N	adyen:Shop:PSP1:AUTHORISATION:true	adyen:Shop:PSP1:AUTHORISATION:true	payments	\N	\N	\N	\N
21	2026-12-31 07:26:11.095899+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f697-77ee-bf5c-10059c93f79f	0	0	account	accepted	Posted	\\x7b226e223a317d	\N	accepted_0	accepted_0	accepted	\N	\N	\N	\N
22	2026-12-31 07:26:11.096947+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f698-7ae7-9241-0d9c987ae65f	0	0	account	TR1	Posted	\\x7b2274797065223a2262616c616e6365506c6174666f726d2e7472616e736665722e63726561746564222c226b6579223a22545231227d	\N	adyen-platform:balancePlatform.transfer.created:TR1:1	adyen-platform:balancePlatform.transfer.created:TR1:1	payments	\N	\N	\N	\N
23	2026-12-31 07:26:11.106845+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6a2-7954-a82a-1950ad245fb2	0	0	account	TOKEN1	Posted	\\x7b2274797065223a22726563757272696e672e746f6b656e2e63726561746564222c226b6579223a22544f4b454e31227d	\N	adyen-platform:recurring.token.created:E1	adyen-platform:recurring.token.created:E1	payments	\N	\N	\N	\N
24	2026-12-31 07:26:11.110659+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6a6-76b8-ac58-6b2c54a84f2a	0	0	account	pay_1	Posted	\\x7b2274797065223a227061796d656e745f6361707475726564222c226b6579223a227061795f31227d	\N	checkout:evt_1	checkout:evt_1	payments	\N	\N	\N	\N
25	2026-12-31 07:26:11.113705+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6a9-77cb-a88a-28d61dfaca1c	0	0	account	ann/shop	Posted	\\x7b2274797065223a2273706f6e736f7273686970222c226b6579223a22616e6e2f73686f70227d	\N	github:delivery_1	github:delivery_1	payments	\N	\N	\N	\N
26	2026-12-31 07:26:11.122119+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6b1-7d14-87b7-01c0b5174243	0	0	account	PM1	Posted	\\x7b2274797065223a227061796d656e74732e636f6e6669726d6564222c226b6579223a22504d31227d	\N	gocardless:EV1	gocardless:EV1	payments	\N	\N	\N	\N
27	2026-12-31 07:26:11.126378+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6b6-7277-a42a-a74c0ac70d93	0	0	account	tr_1	Posted	\\x7b2274797065223a227061796d656e742e70616964222c226b6579223a2274725f31227d	\N	mollie:event_1	mollie:event_1	payments	\N	\N	\N	\N
28	2026-12-31 07:26:11.130839+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6ba-7986-bac5-033d9fa07c88	0	0	account	txn_1	Posted	\\x7b2274797065223a227472616e73616374696f6e2e70616964222c226b6579223a2274786e5f31227d	\N	paddle:evt_1	paddle:evt_1	payments	\N	\N	\N	\N
29	2026-12-31 07:26:11.135804+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6bf-774f-9b84-f0039bee39a1	0	0	account	CAPTURE1	Posted	\\x7b2274797065223a225041594d454e542e434150545552452e434f4d504c45544544222c226b6579223a224341505455524531227d	\N	paypal:WH-1	paypal:WH-1	payments	\N	\N	\N	\N
30	2026-12-31 07:26:11.138749+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6c2-7865-ace1-f91a2ff75320	0	0	account	pay_2	Posted	\\x7b2274797065223a227061796d656e742e6361707475726564222c226b6579223a227061795f32227d	\N	razorpay:Event1	razorpay:Event1	payments	\N	\N	\N	\N
31	2026-12-31 07:26:11.141135+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6c4-7e3b-8a04-73b4335b0d63	0	0	account	shop.example/orders/42	Posted	\\x7b2274797065223a226f72646572732f70616964222c226b6579223a2273686f702e6578616d706c652f6f72646572732f3432227d	\N	shopify:hook_1	shopify:hook_1	payments	\N	\N	\N	\N
32	2026-12-31 07:26:11.145216+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6c8-7ee9-b317-98fb49e43ae1	0	0	account	PAY1	Posted	\\x7b2274797065223a227061796d656e742e75706461746564222c226b6579223a2250415931227d	\N	square:event_1	square:event_1	payments	\N	\N	\N	\N
33	2026-12-31 07:26:11.150704+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6ce-7703-b77c-000393d2f7ca	0	0	account	inv_1	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22696e765f31227d	\N	standard:msg_1	standard:msg_1	payments	\N	\N	\N	\N
34	2026-12-31 07:26:11.153463+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6d1-7390-ba97-258fbb8f55b7	0	0	account	in_1	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22696e5f31227d	\N	stripe:evt_1	stripe:evt_1	payments	\N	\N	\N	\N
46	2026-12-31 07:26:13.083556+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-fe5b-7202-959a-50daa789dd1b	0	0	account	ann	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
47	2026-12-31 07:26:13.091196+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-fe62-7dae-bcfa-4e5ae50e8b95	0	0	account	ben	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
48	2026-12-31 07:26:13.104148+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-fe6f-7cd7-a0ed-940dd2672a6f	0	0	account	cleo	Posted	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N	\N	\N
51	2026-12-31 07:26:13.751429+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafe-00f7-7054-b420-d1226913ea80	0	0	account	trimmed	Posted	\\x7b226e223a317d	\N	trimmed_0	trimmed_0	trimmed	\N	\N	\N	\N
10	2026-12-31 07:26:04.284917+00	2026-12-31 07:26:04.421769+00	\N	\N	\N	\N	\N	\N	\N	01a2cafd-dbfc-7ace-9e07-e714e497c6cf	0	0	account	erased	Posted	\\x	\N	\N	\N	\N	\N	\N	\N	\N
35	2026-12-31 07:26:11.15523+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6d3-708a-8d99-456178fbefa4	0	0	account	acct_1:in_2	Posted	\\x7b2274797065223a22696e766f6963652e70616964222c226b6579223a22616363745f313a696e5f32227d	\N	stripe:evt_2	stripe:evt_2	payments	\N	\N	\N	\N
36	2026-12-31 07:26:11.15948+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6d7-7408-b27e-9fdafb56597d	0	0	account	BA1/EUR	Posted	\\x7b2274797065223a2262616c616e6365506c6174666f726d2e62616c616e63654163636f756e742e62616c616e63652e75706461746564222c226b6579223a224241312f455552227d	\N	adyen-platform:balancePlatform.balanceAccount.balance.updated:E2	adyen-platform:balancePlatform.balanceAccount.balance.updated:E2	payments	\N	\N	\N	\N
45	2026-12-31 07:26:13.022316+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-fe1e-7073-95ec-ba7ea6de21dd	0	0	account	timer_handled	Posted	\\x7b226e223a317d	\N	timer_handled	timer_handled	reminders	\N	\N	\N	\N
50	2026-12-31 07:26:13.577643+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafe-0049-7695-8f70-c3417c373c5c	0	0	account	plan	Posted	\\x7b226e223a317d	\N	subscribed	plan_0_handled#85df99c9fe2f1df1	plans	{traceparent,tracestate}	{"\\\\x30302d30616637363531393136636434336464383434386562323131633830333139632d623761643662373136393230333333312d3031","\\\\x73686f703d31"}	\N	\N
52	2026-12-31 07:26:14.297864+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafe-0319-78fc-864e-3ca6d83ab84f	0	0	account	trimmed	Posted	\\x7b226e223a317d	\N	trimmed_2	trimmed_2	trimmed	\N	\N	\N	\N
37	2026-12-31 07:26:11.165355+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6dd-71de-a4e8-507aa83af845	0	0	account	sid_1	Posted	\\x7b2274797065223a2261757468656e7469636174696f6e5f617070726f766564222c226b6579223a227369645f31227d	\N	checkout:evt_2	checkout:evt_2	payments	\N	\N	\N	\N
38	2026-12-31 07:26:11.171563+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6e3-753b-9b01-24a3af0ad2b5	0	0	account	installation:42	Posted	\\x7b2274797065223a22696e7374616c6c6174696f6e222c226b6579223a22696e7374616c6c6174696f6e3a3432227d	\N	github:delivery_2	github:delivery_2	payments	\N	\N	\N	\N
39	2026-12-31 07:26:11.175745+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6e7-7860-b660-d97fd326ecf7	0	0	account	DISPUTE1	Posted	\\x7b2274797065223a22435553544f4d45522e444953505554452e43524541544544222c226b6579223a224449535055544531227d	\N	paypal:WH-2	paypal:WH-2	payments	\N	\N	\N	\N
40	2026-12-31 07:26:11.178382+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6ea-7288-ba5f-1ab2ce3be9c5	0	0	account	poutdown_1	Posted	\\x7b2274797065223a227061796f75742e646f776e74696d652e73746172746564222c226b6579223a22706f7574646f776e5f31227d	\N	razorpay:Event2	razorpay:Event2	payments	\N	\N	\N	\N
41	2026-12-31 07:26:11.18565+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6f1-76d2-a449-5fecbb06199a	0	0	account	shop.example/inventory_levels/7/8	Posted	\\x7b2274797065223a22696e76656e746f72795f6c6576656c732f757064617465222c226b6579223a2273686f702e6578616d706c652f696e76656e746f72795f6c6576656c732f372f38227d	\N	shopify:hook_2	shopify:hook_2	payments	\N	\N	\N	\N
42	2026-12-31 07:26:11.188009+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6f3-7bb7-afe9-f40868479aa7	0	0	account	cash_balance:cus_1	Posted	\\x7b2274797065223a22636173685f62616c616e63652e66756e64735f617661696c61626c65222c226b6579223a22636173685f62616c616e63653a6375735f31227d	\N	stripe:evt_3	stripe:evt_3	payments	\N	\N	\N	\N
43	2026-12-31 07:26:11.192886+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-f6f8-7a35-b97c-5385d8149d40	0	0	account	acct_1:balance:live	Posted	\\x7b2274797065223a2262616c616e63652e617661696c61626c65222c226b6579223a22616363745f313a62616c616e63653a6c697665227d	\N	stripe:evt_4	stripe:evt_4	payments	\N	\N	\N	\N
44	2026-12-31 07:26:11.977626+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-fa09-720e-a50a-099efe4e5be4	0	0	account	shipping	Posted	\\x7b226e223a317d	\N	shipping_1	shipping_1	shipping	\N	\N	\N	\N
49	2026-12-31 07:26:13.459809+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2cafd-ffd3-7875-9b99-d6ea6b4692d3	0	0	account	customer	Posted	\\x7b226e223a317d	\N	derived_0	derived_0	customers	\N	\N	\N	\N
\.


--
-- Data for Name: partition_offsets; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.partition_offsets (written_at, first_offset, next_offset, consumer_id, partition, source, topic, topic_id, cluster_id) FROM stdin;
2026-12-31 07:26:11.414905+00	0	1	318096201	0	undecided	undecided	3OUvp0Y1IXfcCTE5MGCDfA	shop
2026-12-31 07:26:11.377658+00	0	1	-218874160	0	returning	returning	GvuauOiZPRPNwuXnvfoAUg	shop
2026-12-31 07:26:12.334671+00	0	2	855548666	0	shipping	shipping	znvbG_sbOlbmwJjeONqJfg	shop
2026-12-31 07:26:12.3645+00	0	2	503588944	0	half.2-3of4	half	hW_QlgOhpE8IpjtIIzWqQA	shop
2026-12-31 07:26:12.537314+00	0	2	-1813131069	0	accepted	accepted	HiH-Fx1pToo3-rpvPr09aw	shop
2026-12-31 07:26:14.763569+00	0	3	1518271546	0	trimmed	trimmed	8X5TfV4WgQ-fstS1Buu11w	shop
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
10	edit_handled	edit_handled	{"edited":true}
11	replay_0	replay_0	{"bad":true}
12	replay_1	replay_1	{"bad":true}
13	order_handled	c1	{"n":1}
14	returning_0	returning	{"n":1}
15	shipping_0	shipping	{"n":1}
16	half_0	half	{"n":1}
17	adyen:Shop:PSP1:AUTHORISATION:true	PSP1	{"type":"AUTHORISATION","key":"PSP1"}
18	undecided_0	undecided	{"n":1}
19	accepted_0	accepted	{"n":1}
20	adyen-platform:balancePlatform.transfer.created:TR1:1	TR1	{"type":"balancePlatform.transfer.created","key":"TR1"}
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
\.


--
-- Data for Name: processed_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.processed_messages (processed_at, fingerprint, message_id, consumer_id, outcome, message_text, variant) FROM stdin;
2026-12-31 07:26:04.0673+00	-5074368284703888845	eb912de4-5a95-87ba-99e3-5eb776c9f23b	-1261272509	1	published	\N
2026-12-31 07:26:04.075808+00	-5074368284703888845	5fd2a239-54db-8285-8600-3fe5c1dbba68	-1261272509	1	archived	\N
2026-12-31 07:26:04.078413+00	-5074368284703888845	bacccbbb-4dcd-881e-84db-637a49cdcac7	-1261272509	1	quarantined	\N
2026-12-31 07:26:04.084689+00	-5074368284703888845	b466965c-51f0-8adc-981e-9570dfc1724d	-1261272509	1	discarded	\N
2026-12-31 07:26:04.087012+00	-5074368284703888845	1d7b8117-3f86-8f53-b079-3d2bb0e42c62	-1261272509	1	retried	\N
2026-12-31 07:26:04.109122+00	-5074368284703888845	32520c1d-4326-8be9-87f0-da727488465a	-1261272509	1	variant_0	2025
2026-12-31 07:26:04.111089+00	-5074368284703888845	6d9430e1-849a-82da-b605-f467609b57fa	-1261272509	1	version_2	\N
2026-12-31 07:26:04.11497+00	-5074368284703888845	87ad15d9-81b4-895d-8b65-716463f405ad	-1261272509	1	kafka AAECAwQFBgcICQoLDA0ODw/3/43	\N
2026-12-31 07:26:04.119624+00	-5074368284703888845	c990b02b-731d-8e90-a91d-f7a2cdf89351	-1261272509	1	property_id	\N
2026-12-31 07:26:04.120949+00	-5074368284703888845	39e5fb56-ec7c-8046-b837-1e1ec77c51b4	-1261272509	2	alias of property_id	\N
2026-12-31 07:26:04.121317+00	-5074368284703888845	9796665d-2ffe-8edd-8a60-207c8ed4daa4	-1261272509	2	alias of property_id	\N
2026-12-31 07:26:04.12563+00	5642174322349765646	0bda07f6-c102-8b01-8f6d-bb4338d00b00	-1261272509	5	held_0	\N
2026-12-31 07:26:04.139502+00	-5074368284703888845	56fc4b5d-fea0-8ea6-adf1-45704bfcd9b3	-1261272509	4	held_1	\N
2026-12-31 07:26:04.147833+00	-5074368284703888845	9df23dd6-1d7e-8665-9aaa-a7d89de3960c	-1261272509	4	held_2	\N
2026-12-31 07:26:04.152569+00	-8948212245192329177	38186f32-dbda-85d8-82fc-f4b9900cde8d	-1261272509	4	delayed	\N
2026-12-31 07:26:04.16171+00	-5074368284703888845	0193c000-0000-7000-8000-000000000001	-1261272509	4	\N	\N
2026-12-31 07:26:04.197346+00	-5074368284703888845	0663aa27-3033-8908-accf-dfcf5c18cfe2	-1261272509	3	removed	\N
2026-12-31 07:26:04.715274+00	6227897117177291413	97607307-885b-8702-ae44-e9aba633c24d	135954490	5	assign_0	\N
2026-12-31 07:26:04.720406+00	6227897117177291413	f9984168-1a57-86f4-9116-060fd77d9c85	135954490	5	assign_1	\N
2026-12-31 07:26:11.087696+00	-7898581425346947263	ae080926-de08-8287-98e9-75b1443291f5	-31875926	1	adyen:Shop:PSP1:AUTHORISATION:true	\N
2026-12-31 07:26:11.095866+00	-6281778476199012201	02f59b09-6608-8a61-880c-ceab9621fdf6	-31875926	1	adyen-platform:balancePlatform.transfer.created:TR1:1	\N
2026-12-31 07:26:11.100919+00	4707827849557330398	95a6deb2-f09f-8546-8e37-666f1cce3bb3	-31875926	1	adyen-platform:recurring.token.created:E1	\N
2026-12-31 07:26:11.109916+00	1162015823957139850	9e58f075-ec04-8cea-a78a-fcd9a8151f73	-31875926	1	checkout:evt_1	\N
2026-12-31 07:26:06.52836+00	-1378578074468738813	8da033dc-2014-8576-be1e-d951115d331f	135954490	1	edit_handled	\N
2026-12-31 07:26:06.531916+00	831156235376689922	7b40a81f-d824-8e68-9ada-46afc4593b59	135954490	1	replay_0	\N
2026-12-31 07:26:07.544999+00	831156235376689922	9a3be080-6fec-85c5-a366-06f1f64b4920	135954490	1	replay_1	\N
2026-12-31 07:26:11.112828+00	3358602455342917376	e438e863-2249-86bd-9fc0-6f2b3ecb9ea6	-31875926	1	github:delivery_1	\N
2026-12-31 07:26:07.546111+00	3574617239563931479	7ca5b98b-9025-86aa-9b7d-18fb3f3e7d20	135954490	3	skip_0	\N
2026-12-31 07:26:11.116931+00	7937669063278248999	fb4a6c13-8058-807a-b354-aa375a56cd06	-31875926	1	gocardless:EV1	\N
2026-12-31 07:26:07.558724+00	3574617239563931479	0d1e230e-81b2-854f-a3e4-ff72041a5873	135954490	3	skip_1	\N
2026-12-31 07:26:11.125395+00	-8638836719810882625	4afb0b33-abd9-8bd5-a7eb-7db297e888fb	-31875926	1	mollie:event_1	\N
2026-12-31 07:26:07.629467+00	3314680094381028098	af502e59-50b2-8ff4-bb7d-8e46bca8e264	135954490	3	discard_0	\N
2026-12-31 07:26:07.7107+00	-5074368284703888845	d263a1ae-4b22-895f-bc10-8637262f82ef	1795333160	5	parse_0	\N
2026-12-31 07:26:07.714825+00	-5074368284703888845	ff837af0-e777-8dd0-a822-a54bf61333e0	1795333160	5	print_0	\N
2026-12-31 07:26:08.175883+00	-5818115298454004885	f9cd5410-5794-802e-8f86-7eb84213ba45	135954490	5	running_0	\N
2026-12-31 07:26:08.179319+00	-5818115298454004885	9699c75e-36be-8038-903c-76570dec8cf4	135954490	5	running_1	\N
2026-12-31 07:26:08.18328+00	9218338219958577974	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	135954490	5	stopped_0	\N
2026-12-31 07:26:08.186473+00	9218338219958577974	8fd21ce6-5150-8f44-897b-94708c7b0f59	135954490	5	stopped_1	\N
2026-12-31 07:26:08.19132+00	-1378578074468738813	c4279981-b79b-8b63-a60a-d3c1cbad88fc	135954490	5	edit_queued	\N
2026-12-31 07:26:08.706674+00	3314680094381028098	0ed70c60-d91a-8693-9c33-9e607aa9eb05	135954490	4	discard_1	\N
2026-12-31 07:26:08.755055+00	-5074368284703888845	9f80d3cd-4cf7-8338-9647-8535c0e82d2a	525798623	1	order_handled	\N
2026-12-31 07:26:08.775073+00	5642174322349765646	daef799e-2abe-85d8-838f-9eefd18955ef	525798623	5	order_dead	\N
2026-12-31 07:26:08.855888+00	-5074368284703888845	5b6425ca-ddf6-85fb-9b91-baa292016cf0	525798623	5	order_unknown	\N
2026-12-31 07:26:08.856439+00	-5074368284703888845	5a5a9885-be55-8918-b160-6c8a89fb2b9b	525798623	5	order_resolved	\N
2026-12-31 07:26:09.406389+00	5642174322349765646	4d1a110f-4985-80cc-9160-5753d0bb3064	-1026329422	5	invoice_dead	\N
2026-12-31 07:26:09.420214+00	1649019105145397460	2176a1a1-8a34-8d4c-9a92-77bb9f0043e8	-1026329422	5	invoice_invalid	\N
2026-12-31 07:26:11.130185+00	-4480329457046574843	d43af4bd-7f4f-8275-816d-a2d203ad7d31	-31875926	1	paddle:evt_1	\N
2026-12-31 07:26:11.134901+00	453556376477458357	de2d0b7e-ef9e-8f32-bb0f-d39e3dfe1ebc	-31875926	1	paypal:WH-1	\N
2026-12-31 07:26:11.136939+00	-5329509985654055926	8556d651-7e6c-817e-a888-60f627f6619e	-31875926	1	razorpay:Event1	\N
2026-12-31 07:26:11.140489+00	5665134451238828768	83112757-9443-84f1-9d8c-36886e5e132a	-31875926	1	shopify:hook_1	\N
2026-12-31 07:26:11.143846+00	3203746246470399855	e52c3a59-254a-8da6-b356-8cb963b1b182	-31875926	1	square:event_1	\N
2026-12-31 07:26:11.146856+00	-724917572548209876	b3e920dc-153f-8711-9f3a-5ffed858249c	-31875926	1	standard:msg_1	\N
2026-12-31 07:26:11.152789+00	-2983336752818070886	fe14fb4b-0c53-8d12-9bbc-e4f1635ee8de	-31875926	1	stripe:evt_1	2025-03-31
2026-12-31 07:26:11.154633+00	3641075007759296678	7c8c2f39-69cf-854d-8796-e930d52cc811	-31875926	1	stripe:evt_2	\N
2026-12-31 07:26:11.619509+00	-7046661399617834787	ff84f563-7958-89cd-a6bb-a77adc9d2ddc	-1195553432	4	adyen:Shop:PSP2:REFUND:true	\N
2026-12-31 07:26:13.04455+00	7056254654356173686	a9c36b65-1a7a-8451-94fd-5d479a24fea2	-1172642980	4	timer_due	\N
2026-12-31 07:26:13.053664+00	7056254654356173686	3e650d46-f90e-8dab-b836-da29b9d2eea7	-1172642980	4	timer_to_cancel	\N
2026-12-31 07:26:13.057583+00	7056254654356173686	f4fe4d9a-025d-8ae3-b3d1-06c915ad5d68	-1172642980	4	timer_to_move	\N
2026-12-31 07:26:13.066465+00	-5074368284703888845	e1599ddf-fd07-8fba-b47e-b0b09e90c72f	-1172642980	1	sets_timer	\N
2026-12-31 07:26:13.070826+00	1891691111406525791	e25137e0-9b05-8e1e-9041-4bca9cf800a6	-1172642980	4	timer_encoded	\N
2026-12-31 07:26:13.171094+00	-5074368284703888845	141ea576-6bf4-8d87-b214-da69b730ac97	-22854359	5	payout_plain	\N
2026-12-31 07:26:13.187223+00	-5074368284703888845	14592d7f-fd65-8dc4-bd63-d98f57085b8f	-22854359	5	payout_encoded	\N
2026-12-31 07:26:13.263937+00	-5074368284703888845	3aae7eb6-94ac-877e-a978-5615672e461e	831631907	4	down_0	\N
2026-12-31 07:26:13.27214+00	-5074368284703888845	4aaf6d73-bce2-8254-9aa2-8230139b55a0	831631907	4	down_1	\N
2026-12-31 07:26:13.274594+00	-5074368284703888845	3b0ebae6-1eb7-868f-a842-e9490afb45eb	831631907	4	limited_0	\N
2026-12-31 07:26:13.276943+00	-5074368284703888845	1a45dbdd-dc8c-8f65-858d-e7875698f651	831631907	4	limited_1	\N
2026-12-31 07:26:13.745682+00	-550852980076375650	b93bd70d-ad0d-88ff-af36-e56eebb65f86	1518271546	1	trimmed_0	\N
2026-12-31 07:26:04.28408+00	8054959332748621659	9298b4c2-3f3e-8a4c-b1c3-278665db02ca	660686353	1	\N	\N
2026-12-31 07:26:04.301336+00	8054959332748621659	95295df0-1f4f-8e68-a2b8-30da5af04d88	660686353	3	\N	\N
2026-12-16 07:26:15.066426+00	-5074368284703888845	deb05e41-bfa1-82da-8ddd-3a1f6d5a2247	926922369	3	expired	\N
2026-12-31 07:26:11.158867+00	1854554424334865554	dee55fa6-cd9f-878c-9c2c-6860d0af89e5	-31875926	1	adyen-platform:balancePlatform.balanceAccount.balance.updated:E2	\N
2026-12-31 07:26:11.164606+00	2563411759290126320	e7df1b57-2247-867e-9e01-606ec5cbdbf5	-31875926	1	checkout:evt_2	\N
2026-12-31 07:26:11.170853+00	9074272513854364011	d380f6cb-dbd4-89c8-b298-899a56df6099	-31875926	1	github:delivery_2	installation 42
2026-12-31 07:26:11.175005+00	-2636130584875331289	3e587f87-663c-8408-b210-30aceff1668d	-31875926	1	paypal:WH-2	\N
2026-12-31 07:26:11.177753+00	3416057252088482955	9769f83b-c2da-86bf-82a2-a5ccf24bbb00	-31875926	1	razorpay:Event2	\N
2026-12-31 07:26:11.184487+00	5092189647481836904	31fa0a1f-6ecf-8c3e-a65b-cd7c3e55e9e4	-31875926	1	shopify:hook_2	\N
2026-12-31 07:26:11.18738+00	2318623062342846666	0783759d-c568-81c8-8c42-b2291572f2f9	-31875926	1	stripe:evt_3	\N
2026-12-31 07:26:11.189173+00	-8135198796337684420	287a5a9b-eee6-88f4-952d-3598e4342147	-31875926	1	stripe:evt_4	\N
2026-12-31 07:26:11.075687+00	-550852980076375650	ac65fcd0-6b64-8cee-b29b-ecc28f45d5d3	-218874160	1	returning_0	\N
2026-12-31 07:26:11.084126+00	-550852980076375650	8d652d9e-c1f3-8fbb-8082-b0c91819553e	503588944	1	half_0	\N
2026-12-31 07:26:11.091074+00	-550852980076375650	56394c2b-5f0f-8067-b69c-50d3f99d7d1b	318096201	1	undecided_0	\N
2026-12-31 07:26:11.094991+00	-550852980076375650	7ae3fd23-1a55-832c-a383-a7932d0e05a3	-1813131069	1	accepted_0	\N
2026-12-31 07:26:11.969684+00	-550852980076375650	a7f07437-bdb1-843d-a4d3-f022b68c19c6	855548666	1	shipping_1	\N
2026-12-31 07:26:13.450124+00	-1750317144474699951	c23b6893-38b1-8c6a-86a7-546d16073d19	-1848439642	1	derived_0	\N
2026-12-31 07:26:13.469433+00	7885975250515378268	a7689f89-8d3d-8c51-b737-2fae8a104a65	-1848439642	5	derived_1	\N
2026-12-31 07:26:13.482289+00	-1750317144474699951	9f9465f9-9a8f-8e39-bf3a-27dbc115ec58	-1848439642	4	derived_2	\N
2026-12-31 07:26:13.492205+00	8615678896598754879	d62984d0-3e1f-86af-84d8-ff36e4aa20e1	-1848439642	4	derived_3	\N
2026-12-31 07:26:13.501212+00	\N	53c04b08-5084-8f77-a562-46014c6a7cae	-371988206	2	alias of plan_0_handled#85df99c9fe2f1df1	\N
2026-12-31 07:26:13.51179+00	\N	e8ccd2f1-b516-8ad4-91ee-a77aeef8d95f	-371988206	2	alias of plan_1_dead#af37fd6f6b257e6c	\N
2026-12-31 07:26:13.521646+00	\N	18ef26ec-8bd5-8fd1-9261-d597d205848b	-371988206	2	alias of plan_2_behind#be6b54fa973b5805	\N
2026-12-31 07:26:13.52172+00	-2279699873362279414	5c88eecb-f613-836c-b749-afff06825e8a	-371988206	4	plan_2_behind#be6b54fa973b5805	\N
2026-12-31 07:26:13.576981+00	-2279699873362279414	0cd8e357-f865-856d-949f-de4cf5badcc5	-371988206	1	plan_0_handled#85df99c9fe2f1df1	\N
2026-12-31 07:26:13.587556+00	-2279699873362279414	19e54976-94b4-8140-b0e2-87f362f82a4d	-371988206	5	plan_1_dead#af37fd6f6b257e6c	\N
2026-12-31 07:26:11.080733+00	-550852980076375650	7bc5a100-a40c-81ad-a1bd-f0a1652d74fc	855548666	1	shipping_0	\N
2026-12-31 07:26:13.019493+00	7056254654356173686	880a1261-63cb-8ae0-86ba-c320512b7b88	-1172642980	1	timer_handled	\N
2026-12-31 07:26:13.023964+00	-7293890683613915428	08dfba3a-22fa-8b86-9b79-b087136e7d2b	-1172642980	5	timer_dead	\N
2026-12-31 07:26:13.604901+00	\N	73e05de0-3eb9-8ff5-a89b-8154f62365f5	-371988206	2	alias of plan_3_due#8ba19f7c5f0f89a0	\N
2026-12-31 07:26:13.605002+00	-2279699873362279414	d8aa9b3b-8ff7-8a83-bc74-5679e568e441	-371988206	4	plan_3_due#8ba19f7c5f0f89a0	\N
2026-12-31 07:26:13.616394+00	\N	abb3d811-a6ef-8a0c-94d7-4e5569bf445e	-371988206	2	alias of plan_4_to_run#8789cff2fa5483d4	\N
2026-12-31 07:26:13.616467+00	-2279699873362279414	f94a7114-192c-8afb-9939-c6e1913cfe05	-371988206	4	plan_4_to_run#8789cff2fa5483d4	\N
2026-12-31 07:26:13.620284+00	\N	2ae16d45-dcbd-89f7-bd3b-03c5b54b80b4	-371988206	2	alias of plan_5_to_move#b76913913dae2745	\N
2026-12-31 07:26:13.620353+00	-2279699873362279414	83afd7c4-271f-813b-b839-b1c45bc2b5ce	-371988206	4	plan_5_to_move#b76913913dae2745	\N
2026-12-31 07:26:13.628154+00	\N	3e43c9a5-0532-814e-a27d-2b3e68fd1eff	-371988206	2	alias of plan_6_to_cancel#9dffb11c1c01bfe8	\N
2026-12-31 07:26:13.628246+00	-2279699873362279414	12e1cc4b-12e7-8fd2-8421-eeaf2ba7bdc2	-371988206	4	plan_6_to_cancel#9dffb11c1c01bfe8	\N
2026-12-31 07:26:14.29631+00	-550852980076375650	71176d85-25de-8165-8ce2-74957c3faba8	1518271546	1	trimmed_2	\N
2026-12-31 07:26:15.0227+00	-550852980076375650	981f7e79-86b1-85d0-a416-88b9b64d2d9b	1670466515	3	untyped	\N
2026-12-31 07:26:15.023701+00	-5074368284703888845	fc65358b-557a-8b0a-b6ac-466cb8fe897b	1670466515	3	unrouted	\N
\.


--
-- Data for Name: relay_leases; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.relay_leases (expires_at, epoch, owner, lo, hi, purging_at) FROM stdin;
-infinity	1	\N	0	3	2026-12-31 07:26:03.06673+00
-infinity	1	\N	4	7	2026-12-31 07:26:03.06673+00
-infinity	1	\N	8	11	2026-12-31 07:26:03.06673+00
-infinity	1	\N	12	15	2026-12-31 07:26:03.06673+00
-infinity	1	\N	16	19	2026-12-31 07:26:03.06673+00
-infinity	1	\N	20	23	2026-12-31 07:26:03.06673+00
-infinity	1	\N	24	27	2026-12-31 07:26:03.06673+00
-infinity	1	\N	28	31	2026-12-31 07:26:03.06673+00
-infinity	1	\N	32	35	2026-12-31 07:26:03.06673+00
-infinity	1	\N	36	39	2026-12-31 07:26:03.06673+00
-infinity	1	\N	40	43	2026-12-31 07:26:03.06673+00
-infinity	1	\N	44	47	2026-12-31 07:26:03.06673+00
-infinity	1	\N	48	51	2026-12-31 07:26:03.06673+00
-infinity	1	\N	52	55	2026-12-31 07:26:03.06673+00
-infinity	1	\N	56	59	2026-12-31 07:26:03.06673+00
-infinity	1	\N	60	63	2026-12-31 07:26:03.06673+00
-infinity	1	\N	64	67	2026-12-31 07:26:03.06673+00
-infinity	1	\N	68	71	2026-12-31 07:26:03.06673+00
-infinity	1	\N	72	75	2026-12-31 07:26:03.06673+00
-infinity	1	\N	76	79	2026-12-31 07:26:03.06673+00
-infinity	1	\N	80	83	2026-12-31 07:26:03.06673+00
-infinity	1	\N	84	87	2026-12-31 07:26:03.06673+00
-infinity	1	\N	88	91	2026-12-31 07:26:03.06673+00
-infinity	1	\N	92	95	2026-12-31 07:26:03.06673+00
-infinity	1	\N	96	99	2026-12-31 07:26:03.06673+00
-infinity	1	\N	100	103	2026-12-31 07:26:03.06673+00
-infinity	1	\N	104	107	2026-12-31 07:26:03.06673+00
-infinity	1	\N	108	111	2026-12-31 07:26:03.06673+00
-infinity	1	\N	112	115	2026-12-31 07:26:03.06673+00
-infinity	1	\N	116	119	2026-12-31 07:26:03.06673+00
-infinity	1	\N	120	123	2026-12-31 07:26:03.06673+00
-infinity	1	\N	124	127	2026-12-31 07:26:03.06673+00
-infinity	1	\N	128	131	2026-12-31 07:26:03.06673+00
-infinity	1	\N	132	135	2026-12-31 07:26:03.06673+00
-infinity	1	\N	136	139	2026-12-31 07:26:03.06673+00
-infinity	1	\N	140	143	2026-12-31 07:26:03.06673+00
-infinity	1	\N	144	147	2026-12-31 07:26:03.06673+00
-infinity	1	\N	148	151	2026-12-31 07:26:03.06673+00
-infinity	1	\N	152	155	2026-12-31 07:26:03.06673+00
-infinity	1	\N	156	159	2026-12-31 07:26:03.06673+00
-infinity	1	\N	160	163	2026-12-31 07:26:03.06673+00
-infinity	1	\N	164	167	2026-12-31 07:26:03.06673+00
-infinity	1	\N	168	171	2026-12-31 07:26:03.06673+00
-infinity	1	\N	172	175	2026-12-31 07:26:03.06673+00
-infinity	1	\N	176	179	2026-12-31 07:26:03.06673+00
-infinity	1	\N	180	183	2026-12-31 07:26:03.06673+00
-infinity	1	\N	184	187	2026-12-31 07:26:03.06673+00
-infinity	1	\N	188	191	2026-12-31 07:26:03.06673+00
-infinity	1	\N	192	195	2026-12-31 07:26:03.06673+00
-infinity	1	\N	196	199	2026-12-31 07:26:03.06673+00
-infinity	1	\N	200	203	2026-12-31 07:26:03.06673+00
-infinity	1	\N	204	207	2026-12-31 07:26:03.06673+00
-infinity	1	\N	208	211	2026-12-31 07:26:03.06673+00
-infinity	1	\N	212	215	2026-12-31 07:26:03.06673+00
-infinity	1	\N	216	219	2026-12-31 07:26:03.06673+00
-infinity	1	\N	220	223	2026-12-31 07:26:03.06673+00
-infinity	1	\N	224	227	2026-12-31 07:26:03.06673+00
-infinity	1	\N	228	231	2026-12-31 07:26:03.06673+00
-infinity	1	\N	232	235	2026-12-31 07:26:03.06673+00
-infinity	1	\N	236	239	2026-12-31 07:26:03.06673+00
-infinity	1	\N	240	243	2026-12-31 07:26:03.06673+00
-infinity	1	\N	244	247	2026-12-31 07:26:03.06673+00
-infinity	1	\N	248	251	2026-12-31 07:26:03.06673+00
-infinity	1	\N	252	255	2026-12-31 07:26:03.06673+00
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
2026-12-31 07:26:13.077036+00	2116-12-09 07:26:13.077035+00	009b24a0-e291-8316-9cb0-8c26eb960446	201	request_1	\\x616e6e	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a7b2262223a20322c202261223a20317d	\N
2026-12-31 07:26:13.088907+00	2116-12-09 07:26:13.088906+00	359f8bac-3f51-8555-a8e8-4dcad8bc8298	201	request_1	\\x62656e	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a623d25333226613d31	\N
2026-12-31 07:26:13.10288+00	2116-12-09 07:26:13.102879+00	20c0439a-2b41-8099-8b99-02644174fe7b	201	request_1	\\x636c656f	orders	POST /orders	\\x224c696e6b22202266697273742220227365636f6e64220a0a2d2d780d0a436f6e74656e742d446973706f736974696f6e3a20666f726d2d646174613b206e616d653d610d0a0d0a310d0a2d2d782d2d0d0a	\N
2026-12-31 07:26:13.109326+00	2116-12-09 07:26:13.109325+00	4dedf69e-3f4c-8d09-a8e4-0dad4742283e	402	request_1	\\x616e6e	cards	POST /cards	\\x7d313a226e227b0a0a22646e6f63657322202274737269662220226b6e694c22	key_1
2026-12-31 07:26:13.639523+00	2116-12-09 07:26:13.639522+00	288ee78e-b419-8881-827b-db6c84222163	201	request_1	\\x616e6e	quotes	POST	\\x224964656d706f74656e742d5265706c6179656422202237313433343936372d373036392d383366632d613039352d663466326561653635393762220a0a616e6e	\N
2026-12-31 07:26:13.643273+00	2116-12-09 07:26:13.643272+00	b047c025-caf4-86f4-90b0-2dfdd29fec94	201	request_1	\\x62656e	quotes	POST	\\x0a62656e	\N
2026-12-31 07:26:13.647129+00	2116-12-09 07:26:13.647128+00	1f67367d-90ac-8b91-8178-bd6570310ba6	201	request_1	\\x636c656f	quotes	POST	\\x0a636c656f	\N
2026-12-31 07:26:13.655489+00	2026-12-31 07:26:13.655489+00	24ca1b33-a87b-89c9-8738-8c7b53bd7006	201	OYQAKISZYEF7QILAQR2W4NGEH2	\\x6775657374	quotes	POST	\\x0a	\N
2026-12-31 07:26:04.308959+00	2116-12-09 07:26:04.308958+00	7b9c0bb6-99e2-85d3-a0cd-20fc807052e5	402	request_1	\\x646f7261	cards	POST /cards	\\x0a	\N
\.


--
-- Data for Name: schema_migrations; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.schema_migrations (version, name, oldest_binary, applied_at) FROM stdin;
1	create_tables	1	2026-12-31 07:26:03.017438+00
2	create_outbox	1	2026-12-31 07:26:03.059401+00
3	add_purge_turns	1	2026-12-31 07:26:03.070263+00
4	create_inbox	1	2026-12-31 07:26:03.109837+00
5	create_calls	1	2026-12-31 07:26:03.154737+00
6	add_outbox_functions	1	2026-12-31 07:26:03.174361+00
7	create_archive_batches	1	2026-12-31 07:26:03.205757+00
8	add_variant	1	2026-12-31 07:26:03.21314+00
9	add_checks	1	2026-12-31 07:26:03.227605+00
10	validate_checks	1	2026-12-31 07:26:03.236795+00
11	create_activity	1	2026-12-31 07:26:03.350779+00
12	group_dead_letters	1	2026-12-31 07:26:03.438736+00
13	record_decisions	1	2026-12-31 07:26:03.532142+00
14	notice_losses	1	2026-12-31 07:26:03.575867+00
15	add_provider_retention	1	2026-12-31 07:26:03.585563+00
16	pause_consumers	1	2026-12-31 07:26:03.595318+00
17	watch_consumers	1	2026-12-31 07:26:03.60729+00
18	keep_causes_and_results	1	2026-12-31 07:26:03.635695+00
19	create_alarms	1	2026-12-31 07:26:03.659762+00
20	keep_error_bodies	1	2026-12-31 07:26:03.671372+00
21	create_responses	1	2026-12-31 07:26:03.708975+00
22	create_timers	1	2026-12-31 07:26:03.754701+00
23	index_waiting_messages	1	2026-12-31 07:26:03.771193+00
24	add_buckets	1	2026-12-31 07:26:03.780027+00
25	share_purges	1	2026-12-31 07:26:03.786423+00
26	notice_deletions	1	2026-12-31 07:26:03.803838+00
27	add_lines	1	2026-12-31 07:26:03.82773+00
28	add_timer_keys	1	2026-12-31 07:26:03.886969+00
\.


--
-- Data for Name: timers; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.timers (seq, due_at, set_at, fingerprint, message_id, consumer_id, message_text, message_type, correlation_id, causation_id, key_id, payload, key_hash, key_lock, key, name, traceparent, tracestate) FROM stdin;
1000000000000003	2026-12-31 07:26:13.042689+00	2026-12-31 07:26:13.04485+00	7056254654356173686	a9c36b65-1a7a-8451-94fd-5d479a24fea2	-1172642980	timer_due	remind	\N	\N	\N	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N
1000000000000005	2116-12-09 07:26:13.052973+00	2026-12-31 07:26:13.053775+00	7056254654356173686	3e650d46-f90e-8dab-b836-da29b9d2eea7	-1172642980	timer_to_cancel	remind	\N	\N	\N	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N
1000000000000006	2116-12-09 07:26:13.056874+00	2026-12-31 07:26:13.057686+00	7056254654356173686	f4fe4d9a-025d-8ae3-b3d1-06c915ad5d68	-1172642980	timer_to_move	remind	\N	\N	\N	\\x7b226e223a317d	\N	\N	\N	\N	\N	\N
1000000000000007	2116-12-09 07:26:13.067394+00	2026-12-31 07:26:13.070932+00	1891691111406525791	e25137e0-9b05-8e1e-9041-4bca9cf800a6	-1172642980	timer_encoded	remind	talk_1	sets_timer	key_1	\\x7d313a226e227b	\N	\N	\N	\N	\N	\N
1000000000000011	2026-12-31 07:26:13.603162+00	2026-12-31 07:26:13.605075+00	-2279699873362279414	d8aa9b3b-8ff7-8a83-bc74-5679e568e441	-371988206	plan_3_due#8ba19f7c5f0f89a0	renew	subscribed	subscribed	key_1	\\x7d313a226e227b	-5847817826197339660	-3210840113942132959	\\x706c616e	plan_3_due	00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01	shop=1
1000000000000012	2116-12-09 07:26:13.615169+00	2026-12-31 07:26:13.616538+00	-2279699873362279414	f94a7114-192c-8afb-9939-c6e1913cfe05	-371988206	plan_4_to_run#8789cff2fa5483d4	renew	subscribed	subscribed	key_1	\\x7d313a226e227b	-5847817826197339660	-3210840113942132959	\\x706c616e	plan_4_to_run	00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01	shop=1
1000000000000013	2116-12-09 07:26:13.61911+00	2026-12-31 07:26:13.620421+00	-2279699873362279414	83afd7c4-271f-813b-b839-b1c45bc2b5ce	-371988206	plan_5_to_move#b76913913dae2745	renew	subscribed	subscribed	key_1	\\x7d313a226e227b	-5847817826197339660	-3210840113942132959	\\x706c616e	plan_5_to_move	00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01	shop=1
1000000000000014	2116-12-09 07:26:13.62696+00	2026-12-31 07:26:13.628317+00	-2279699873362279414	12e1cc4b-12e7-8fd2-8421-eeaf2ba7bdc2	-371988206	plan_6_to_cancel#9dffb11c1c01bfe8	renew	subscribed	subscribed	key_1	\\x7d313a226e227b	-5847817826197339660	-3210840113942132959	\\x706c616e	plan_6_to_cancel	00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01	shop=1
\.


--
-- Name: activity_messages_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.activity_messages_id_seq', 28, true);


--
-- Name: dead_letter_changes_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_changes_seq_seq', 190, true);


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

SELECT pg_catalog.setval('semel.dead_letters_id_seq', 30, true);


--
-- Name: decisions_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.decisions_id_seq', 34, true);


--
-- Name: inbox_messages_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.inbox_messages_seq_seq', 57, true);


--
-- Name: outbox_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.outbox_seq_seq', 52, true);


--
-- Name: postings_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.postings_seq_seq', 50, true);


--
-- Name: timers_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.timers_seq_seq', 1000000000000014, true);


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


