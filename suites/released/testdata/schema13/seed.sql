-- made by 'released seed' at b46532b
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
            d.consumer_id::text, d.reason, coalesce(d.message_type, ''), "semel".error_pattern(coalesce(d.errors[1], ''))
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
    CONSTRAINT consumers_purged_before_check CHECK (isfinite(purged_before))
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
    refused boolean DEFAULT false NOT NULL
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
    COALESCE(( SELECT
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
     LEFT JOIN semel.dead_letters d ON ((d.id = i.dead_letter_id)));


--
-- Name: VIEW stored; Type: COMMENT; Schema: semel; Owner: -
--

COMMENT ON VIEW semel.stored IS 'The messages of the inbox for people: names, their state, and the payload where it is text.';


--
-- Name: postings seq; Type: DEFAULT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.postings ALTER COLUMN seq SET DEFAULT nextval('semel.postings_seq_seq'::regclass);


--
-- Data for Name: activity_figures; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_figures (minute, keep_until, handled, duplicates, dead, failed, unrecorded, waiting, in_broker, consumer_id) FROM stdin;
2026-12-26 07:01:00+00	2027-01-02 07:01:52.905868+00	3	0	9	9	0	0	\N	135954490
2026-12-26 07:01:00+00	2027-01-02 07:01:58.30426+00	1	0	3	5	0	2	\N	525798623
\.


--
-- Data for Name: activity_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_messages (at, keep_until, message_id, process_id, consumer_id, attempt, outcome, message_text, message_type, key, correlation_id, error, id) FROM stdin;
2026-12-26 07:01:52.858848+00	2027-01-02 07:01:52.905868+00	7b40a81f-d824-8e68-9ada-46afc4593b59	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	1
2026-12-26 07:01:52.876772+00	2027-01-02 07:01:52.905868+00	9a3be080-6fec-85c5-a366-06f1f64b4920	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	replay_1	replay	\\x7265706c61795f31	\N	the ledger refuses it	2
2026-12-26 07:01:52.884352+00	2027-01-02 07:01:52.905868+00	af502e59-50b2-8ff4-bb7d-8e46bca8e264	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	discard_0	discard	\\x646973636172645f30	\N	the ledger refuses it	3
2026-12-26 07:01:52.887847+00	2027-01-02 07:01:52.905868+00	0ed70c60-d91a-8693-9c33-9e607aa9eb05	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	discard_1	discard	\\x646973636172645f31	\N	the ledger refuses it	4
2026-12-26 07:01:52.892284+00	2027-01-02 07:01:52.905868+00	97607307-885b-8702-ae44-e9aba633c24d	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	assign_0	assign	\\x61737369676e5f30	\N	the ledger refuses it	5
2026-12-26 07:01:52.896168+00	2027-01-02 07:01:52.905868+00	f9984168-1a57-86f4-9116-060fd77d9c85	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	assign_1	assign	\\x61737369676e5f31	\N	the ledger refuses it	6
2026-12-26 07:01:52.900155+00	2027-01-02 07:01:52.905868+00	8da033dc-2014-8576-be1e-d951115d331f	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	7
2026-12-26 07:01:53.936865+00	2027-01-02 07:01:55.132399+00	8da033dc-2014-8576-be1e-d951115d331f	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	8
2026-12-26 07:01:53.942689+00	2027-01-02 07:01:55.132399+00	8da033dc-2014-8576-be1e-d951115d331f	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	dead	edit_handled	edit	\\x656469745f68616e646c6564	\N	the ledger refuses it	9
2026-12-26 07:01:54.946731+00	2027-01-02 07:01:55.132399+00	7b40a81f-d824-8e68-9ada-46afc4593b59	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	failed	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	10
2026-12-26 07:01:54.953083+00	2027-01-02 07:01:55.132399+00	7b40a81f-d824-8e68-9ada-46afc4593b59	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	1	dead	replay_0	replay	\\x7265706c61795f30	\N	the ledger refuses it	11
2026-12-26 07:01:55.702918+00	2027-01-02 07:01:56.728077+00	7b40a81f-d824-8e68-9ada-46afc4593b59	2babf5f9-a352-4646-944d-e4d35dc13c12	135954490	0	processed	replay_0	replay	\\x7265706c61795f30	\N	\N	12
2026-12-26 07:01:55.727292+00	2027-01-02 07:01:56.728077+00	8da033dc-2014-8576-be1e-d951115d331f	2babf5f9-a352-4646-944d-e4d35dc13c12	135954490	0	processed	edit_handled	edit	\\x656469745f68616e646c6564	\N	\N	13
2026-12-26 07:01:56.709013+00	2027-01-02 07:01:56.728077+00	9a3be080-6fec-85c5-a366-06f1f64b4920	2babf5f9-a352-4646-944d-e4d35dc13c12	135954490	0	processed	replay_1	replay	\\x7265706c61795f31	\N	\N	14
2026-12-26 07:01:58.2739+00	2027-01-02 07:01:58.30426+00	daef799e-2abe-85d8-838f-9eefd18955ef	422c39aa-ef35-4af0-80ac-07c879d1b582	525798623	1	failed	order_dead	posting	\\x6332	\N	the ledger refuses it	15
2026-12-26 07:01:58.328964+00	2027-01-02 07:01:58.411131+00	5b6425ca-ddf6-85fb-9b91-baa292016cf0	422c39aa-ef35-4af0-80ac-07c879d1b582	525798623	1	failed	order_unknown	posting	\\x6333	\N	call "charge" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0 has an unknown outcome: the connection broke	16
2026-12-26 07:01:58.342057+00	2027-01-02 07:01:58.411131+00	5a5a9885-be55-8918-b160-6c8a89fb2b9b	422c39aa-ef35-4af0-80ac-07c879d1b582	525798623	1	failed	order_resolved	posting	\\x6334	\N	call "charge" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b has an unknown outcome: the connection broke	17
2026-12-26 07:01:58.382789+00	2027-01-02 07:01:58.411131+00	5b6425ca-ddf6-85fb-9b91-baa292016cf0	422c39aa-ef35-4af0-80ac-07c879d1b582	525798623	2	failed	order_unknown	posting	\\x6333	\N	call "charge" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve	18
2026-12-26 07:01:58.386342+00	2027-01-02 07:01:58.411131+00	5a5a9885-be55-8918-b160-6c8a89fb2b9b	422c39aa-ef35-4af0-80ac-07c879d1b582	525798623	2	failed	order_resolved	posting	\\x6334	\N	call "charge" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve	19
\.


--
-- Data for Name: activity_outbox; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_outbox (minute, keep_until, waiting, aggregatetype) FROM stdin;
2026-12-26 07:01:00+00	2027-01-02 07:01:52.750997+00	6	account
\.


--
-- Data for Name: activity_pauses; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_pauses (began_at, ended_at, keep_until, number, process_id, cause, dependency, error) FROM stdin;
2026-12-26 07:01:55.17557+00	2026-12-26 07:01:55.672733+00	2027-01-02 07:01:56.728077+00	1	2babf5f9-a352-4646-944d-e4d35dc13c12	gate	bank	the bank is unavailable
\.


--
-- Data for Name: activity_processes; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.activity_processes (started_at, seen_at, stopped_at, keep_until, writes, id, consumer_id, on_demand, name, version, in_broker) FROM stdin;
2026-12-26 07:01:52.722195+00	2026-12-26 07:01:52.823018+00	2026-12-26 07:01:52.823018+00	2027-01-02 08:00:00+00	2	9b217430-0073-44b1-ad7c-eb91666cd8d7	\N	f	relay		\N
2026-12-26 07:01:52.859704+00	2026-12-26 07:01:55.132399+00	2026-12-26 07:01:55.132399+00	2027-01-02 08:00:00+00	2	8a6c6b7f-a4b0-4afb-bb7b-1dfea29ac2fb	135954490	f	vm/29841		\N
2026-12-26 07:01:55.174856+00	2026-12-26 07:01:56.728077+00	2026-12-26 07:01:56.728077+00	2027-01-02 08:00:00+00	2	2babf5f9-a352-4646-944d-e4d35dc13c12	135954490	f	vm/29841		\N
2026-12-26 07:01:58.25653+00	2026-12-26 07:01:58.411131+00	2026-12-26 07:01:58.411131+00	2027-01-02 08:00:00+00	2	422c39aa-ef35-4af0-80ac-07c879d1b582	525798623	f	vm/29841		\N
\.


--
-- Data for Name: archive_batches; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.archive_batches (begun_at, archived_at, retain_until, verified_at, done_at, first_seq, last_seq, id, events, object, sha256, event_ids) FROM stdin;
\.


--
-- Data for Name: attempt_journal; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.attempt_journal (started_at, message_id, consumer_id, attempts) FROM stdin;
\.


--
-- Data for Name: calls; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.calls (created_at, updated_at, lease_until, deadline, sent_first_at, epoch, message_id, lease_owner, consumer_id, generation, attempts, state, step, message_text, idempotency_key, result, result_codec, error, resolved_by) FROM stdin;
2026-12-26 07:01:58.241273+00	2026-12-26 07:01:58.249673+00	\N	2026-12-26 07:02:08.242272+00	2026-12-26 07:01:58.241272+00	1	9f80d3cd-4cf7-8338-9647-8535c0e82d2a	\N	525798623	1	1	2	charge	order_handled	341f3527-609c-893c-b16b-1dd0e3392c29	\\x63685f6f726465725f68616e646c6564	\N	\N	\N
2026-12-26 07:01:58.258329+00	2026-12-26 07:01:58.265006+00	\N	2026-12-26 07:02:08.259328+00	2026-12-26 07:01:58.258328+00	1	daef799e-2abe-85d8-838f-9eefd18955ef	\N	525798623	1	1	2	charge	order_dead	ef68402c-1c28-83ca-8b50-d3829bf71910	\\x63685f6f726465725f64656164	\N	\N	\N
2026-12-26 07:01:58.306509+00	2026-12-26 07:01:58.379804+00	\N	2026-12-26 07:01:58.807508+00	2026-12-26 07:01:58.306508+00	2	5b6425ca-ddf6-85fb-9b91-baa292016cf0	\N	525798623	1	1	4	charge	order_unknown	26046fbd-2c70-84e7-8e72-8263a31a6de6	\N	\N	the idempotency key is expired or unsupported, and WasItDone is not set	\N
2026-12-26 07:01:58.327022+00	2026-12-26 07:01:58.860997+00	\N	2026-12-26 07:01:58.828022+00	2026-12-26 07:01:58.327022+00	3	5a5a9885-be55-8918-b160-6c8a89fb2b9b	\N	525798623	1	1	2	charge	order_resolved	b160a7d0-7b54-87a3-b0ff-c838b55ebd5d	\\x63685f6f726465725f7265736f6c766564	\N	\N	ann
\.


--
-- Data for Name: consumers; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.consumers (id, name, created_at, purged_before, purging_at, settings, settings_at) FROM stdin;
-1261272509	ledger	2026-12-26 07:01:52.549748+00	\N	\N	{"too_old": "dead_letter", "workers": 2, "ordering": "strict", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 16777216, "retry_longest": 14911, "retry_max_age": 86400, "retry_attempts": 58, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-26 07:01:52.556903+00
135954490	imports	2026-12-26 07:01:52.852014+00	\N	\N	{"too_old": "dead_letter", "workers": 2, "ordering": "per_key", "max_batch": 1, "pool_size": 4, "retention": -1, "max_payload": 16777216, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-26 07:01:57.505471+00
525798623	charges	2026-12-26 07:01:58.227875+00	\N	\N	{"too_old": "dead_letter", "workers": 2, "ordering": "per_key", "pool_size": 4, "retention": -1, "max_payload": 16777216, "retry_longest": 14913, "retry_max_age": 86400, "retry_attempts": 60, "retry_shortest": 3819.273521904, "handler_timeout": 30}	2026-12-26 07:01:58.2327+00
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
158	11
159	12
160	13
161	14
162	15
163	11
164	13
165	15
166	15
167	7
168	16
169	17
170	18
\.


--
-- Data for Name: dead_letter_edits; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_edits (dead_letter_id, id, edited_at, redacted, edited_by, key_id, payload) FROM stdin;
10	1	2026-12-26 07:01:52.946923+00	t	ann	\N	\N
10	2	2026-12-26 07:01:55.172713+00	t	ben	\N	\N
15	3	2026-12-26 07:01:58.183754+00	f	ann	key_1	\\x7d657572743a22646162227b
\.


--
-- Data for Name: dead_letter_entries; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_entries (id, kind_id, died_at, group_id) FROM stdin;
1	-2105698874563621894	2026-12-26 07:01:52.585271+00	110803547657956
2	9059643629659522838	2026-12-26 07:01:52.619236+00	231627562086549
3	745413514706898785	2026-12-26 07:01:52.67152+00	\N
8	316448511280098181	2026-12-26 07:01:52.893407+00	162852140492416
9	316448511280098181	2026-12-26 07:01:52.897293+00	162852140492416
4	7873884040141259840	2026-12-26 07:01:54.949647+00	\N
10	-4998413392572377229	2026-12-26 07:01:53.941686+00	\N
5	7873884040141259840	2026-12-26 07:01:52.877865+00	\N
6	3514354355073099946	2026-12-26 07:01:52.885473+00	\N
7	3514354355073099946	2026-12-26 07:01:52.888973+00	\N
\.


--
-- Data for Name: dead_letter_groups; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_groups (group_id, kind_id, count) FROM stdin;
162852140492416	316448511280098181	2
231627562086549	9059643629659522838	1
110803547657956	-2105698874563621894	1
\.


--
-- Data for Name: dead_letter_job_items; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_job_items (job_id, letter_id, waiting_as, refused) FROM stdin;
1	5	\N	f
1	4	\N	f
2	4	\N	f
2	5	9a3be080-6fec-85c5-a366-06f1f64b4920	f
3	6	\N	f
3	7	\N	f
4	8	\N	f
4	9	\N	f
5	12	\N	f
5	11	f9cd5410-5794-802e-8f86-7eb84213ba45	f
6	14	\N	f
6	13	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	f
\.


--
-- Data for Name: dead_letter_jobs; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_jobs (id, action, state, cause, filter, filter_hash, selection_hash, decided_by, stopped_by, owner, rate, max_failures, accepted_failures, try, try_wait, trying, total, started, refused, handled, superseded, skipped, died_again, last_id, next_at, created_at, driven_at, ended_at) FROM stdin;
3	discard	done		{"Type": "discard", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xc3e21e4c37a311021440063ab268a5e08b7a550d398715e309c5034c3692c843	\\x7b660783d773a1b55eb74e0e9fcbf9c052776436053d7aae5197bb80c31feac3	ann			-1	10	0	0	00:01:00	f	2	2	0	0	0	0	0	7	2026-12-26 07:01:56.822736+00	2026-12-26 07:01:56.771206+00	2026-12-26 07:01:56.832402+00	2026-12-26 07:01:56.832402+00
5	replay	running		{"Type": "running", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\xdf43362a6d52bf2bc940a8137d2d3b9d9b8ca4dd83ce59a73122b663470e8459	\\x2557be23342704d70cd4013cc6d448a4304b8595e5aa73e956dfa959e584b516	ann			50	10	0	1	00:01:00	t	2	1	0	0	0	0	0	11	2026-12-26 07:01:57.613401+00	2026-12-26 07:01:57.593401+00	2026-12-26 07:01:57.847338+00	\N
6	replay	stopped	operator	{"Type": "stopped", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x624357954f8433d79bea54fa3585df9438ba9c1e6f855a81193088f7824882d7	\\x319641388396aed347e1cccdc8219695352af3928714538bbf42995240c639d9	ann	ben		50	10	0	1	00:01:00	t	2	1	0	0	0	0	0	13	2026-12-26 07:01:57.892141+00	2026-12-26 07:01:57.872142+00	2026-12-26 07:01:58.144627+00	2026-12-26 07:01:58.157189+00
2	replay	done		{"Type": "replay", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x5ca86f9f6c76577ae95bc5a2e58316f8cd8cbec31e5e0de25a04282bfa32e5b8	\\xbfcb3a0d2fdb893115b44b489e962d8f2a9bbd3a2b4e42eae4ba2df61505f6c7	ben			12.5	3	0	1	00:01:00	f	2	2	0	1	0	0	0	5	2026-12-26 07:01:55.981452+00	2026-12-26 07:01:55.209719+00	2026-12-26 07:01:56.020801+00	2026-12-26 07:01:56.020801+00
1	replay	stopped	try_failed	{"Type": "replay", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x5ca86f9f6c76577ae95bc5a2e58316f8cd8cbec31e5e0de25a04282bfa32e5b8	\\x743d6507a487d3f92e7a210c8a6986eede3fb865f08534fe8aa28e41121c78bb	ann			50	10	0	1	00:01:00	t	2	1	0	0	0	0	1	4	2026-12-26 07:01:53.994509+00	2026-12-26 07:01:53.974509+00	2026-12-26 07:01:55.126815+00	2026-12-26 07:01:55.126815+00
4	assign	done		{"Type": "assign", "After": 0, "Group": "", "Limit": 0, "Owner": "", "State": "open", "Before": 0, "Reason": "", "Unowned": false, "Consumer": "imports", "OldestFirst": false}	\\x2aa18d02d8143a47d75a08bf9b44c7cadb7cc5b96d54328a31e25102d5d785e8	\\xc09b159b5d46405e3869f8d8e1a2d1593b551e325cf920a81126ce1408c7e708	ann		cleo	-1	10	0	0	00:01:00	f	2	2	0	0	0	0	0	9	2026-12-26 07:01:56.869147+00	2026-12-26 07:01:56.847217+00	2026-12-26 07:01:56.876622+00	2026-12-26 07:01:56.876622+00
\.


--
-- Data for Name: dead_letter_kinds; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_kinds (id, count, consumer_id, reason, message_type, state, owner) FROM stdin;
-2105698874563621894	1	-1261272509	mismatch	posting	open	ben
-4998413392572377229	1	135954490	permanent	edit	resolved	
9059643629659522838	1	-1261272509	permanent	posting	open	ann
745413514706898785	1	-1261272509	removed	posting	discarded	
7873884040141259840	2	135954490	permanent	replay	resolved	
316448511280098181	2	135954490	permanent	assign	open	cleo
3514354355073099946	2	135954490	permanent	discard	discarded	
\.


--
-- Data for Name: dead_letter_minutes; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letter_minutes (group_id, minute, count) FROM stdin;
231627562086549	2026-12-26 07:01:00+00	1
162852140492416	2026-12-26 07:01:00+00	2
110803547657956	2026-12-26 07:01:00+00	1
\.


--
-- Data for Name: dead_letters; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.dead_letters (id, consumer_id, message_id, fingerprint, reason, state, owner, count, attempts, first_failed_at, last_failed_at, errors, message_text, raw_id, message_type, key, message_version, correlation_id, causation_id, source, content_type, occurred_at, payload, header_names, header_values, header_tags, origin_transport, origin_topic, origin_partition, origin_offset, origin_position, origin_exchange, origin_routing_key, origin_time, origin_redelivered, altered, created_at, resolved_at, redacted_at, decided_by) FROM stdin;
2	-1261272509	0bda07f6-c102-8b01-8f6d-bb4338d00b00	5642174322349765646	permanent	open	ann	1	1	2026-12-26 07:01:52.619236+00	2026-12-26 07:01:52.619236+00	{"the ledger refuses it"}	held_0	\N	posting	\\x68656c64	7	talk_1	cause_1	shop	application/json	2026-01-02 03:04:05.000006+00	\\x7b22626164223a747275657d	{tenant,tenant,flag}	{"\\\\x6e6f727468","\\\\x00ff",NULL}	\N	kafka	postings	3	42	postings/3/42	\N	\N	2026-01-02 03:04:05.000006+00	f	\N	2026-12-26 07:01:52.620605+00	\N	\N	\N
3	-1261272509	0663aa27-3033-8908-accf-dfcf5c18cfe2	-5074368284703888845	removed	discarded	\N	1	0	2026-12-26 07:01:52.67152+00	2026-12-26 07:01:52.67152+00	{"an operator removed it from the inbox"}	removed	\N	posting	\\x72656d6f766564	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.67152+00	2026-12-26 07:01:52.671509+00	\N	ann
4	135954490	7b40a81f-d824-8e68-9ada-46afc4593b59	831156235376689922	permanent	resolved	\N	1	2	2026-12-26 07:01:52.859962+00	2026-12-26 07:01:54.949647+00	{"the ledger refuses it"}	replay_0	\N	replay	\\x7265706c61795f30	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.866781+00	2026-12-26 07:01:55.688621+00	2026-12-26 07:01:56.742658+00	ben
10	135954490	8da033dc-2014-8576-be1e-d951115d331f	-1378578074468738813	permanent	resolved	\N	1	2	2026-12-26 07:01:52.901282+00	2026-12-26 07:01:53.941686+00	{"the ledger refuses it"}	edit_handled	\N	edit	\\x656469745f68616e646c6564	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.901872+00	2026-12-26 07:01:55.693652+00	2026-12-26 07:01:56.742768+00	ben
5	135954490	9a3be080-6fec-85c5-a366-06f1f64b4920	831156235376689922	permanent	resolved	\N	1	1	2026-12-26 07:01:52.877865+00	2026-12-26 07:01:52.877865+00	{"the ledger refuses it"}	replay_1	\N	replay	\\x7265706c61795f31	\N	\N	\N	\N	\N	\N	\N	{tenant,semel-key-id}	\N	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.878766+00	2026-12-26 07:01:56.707729+00	2026-12-26 07:01:56.742779+00	ben
6	135954490	af502e59-50b2-8ff4-bb7d-8e46bca8e264	3314680094381028098	permanent	discarded	\N	1	1	2026-12-26 07:01:52.885473+00	2026-12-26 07:01:52.885473+00	{"the ledger refuses it"}	discard_0	\N	discard	\\x646973636172645f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.886422+00	2026-12-26 07:01:56.820642+00	\N	ann
8	135954490	97607307-885b-8702-ae44-e9aba633c24d	6227897117177291413	permanent	open	cleo	1	1	2026-12-26 07:01:52.893407+00	2026-12-26 07:01:52.893407+00	{"the ledger refuses it"}	assign_0	\N	assign	\\x61737369676e5f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.894207+00	\N	\N	\N
9	135954490	f9984168-1a57-86f4-9116-060fd77d9c85	6227897117177291413	permanent	open	cleo	1	1	2026-12-26 07:01:52.897293+00	2026-12-26 07:01:52.897293+00	{"the ledger refuses it"}	assign_1	\N	assign	\\x61737369676e5f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.898016+00	\N	\N	\N
17	525798623	5b6425ca-ddf6-85fb-9b91-baa292016cf0	-5074368284703888845	call_unknown	open	\N	1	2	2026-12-26 07:01:58.329027+00	2026-12-26 07:01:58.382854+00	{"call \\"charge\\" of message 5b6425ca-ddf6-85fb-9b91-baa292016cf0: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","the idempotency key is expired or unsupported, and WasItDone is not set"}	order_unknown	\N	posting	\\x6333	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:58.38933+00	\N	\N	\N
1	-1261272509	eb912de4-5a95-87ba-99e3-5eb776c9f23b	-2199505902618877846	mismatch	open	ann	1	0	2026-12-26 07:01:52.585271+00	2026-12-26 07:01:52.585271+00	{"message id was seen before with another payload (fingerprint -2199505902618877846)"}	published	\N	posting	\\x7075626c6973686564	\N	\N	\N	\N	\N	\N	\\x7b226e223a22616e6f74686572227d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.587116+00	\N	\N	\N
12	135954490	9699c75e-36be-8038-903c-76570dec8cf4	-5818115298454004885	permanent	open	\N	1	1	2026-12-26 07:01:57.53023+00	2026-12-26 07:01:57.53023+00	{"the ledger refuses it"}	running_1	\N	running	\\x72756e6e696e675f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:57.531269+00	\N	\N	\N
14	135954490	8fd21ce6-5150-8f44-897b-94708c7b0f59	9218338219958577974	permanent	open	\N	1	1	2026-12-26 07:01:57.55314+00	2026-12-26 07:01:57.55314+00	{"the ledger refuses it"}	stopped_1	\N	stopped	\\x73746f707065645f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:57.553995+00	\N	\N	\N
11	135954490	f9cd5410-5794-802e-8f86-7eb84213ba45	-5818115298454004885	permanent	replaying	\N	1	1	2026-12-26 07:01:57.510277+00	2026-12-26 07:01:57.510277+00	{"the ledger refuses it"}	running_0	\N	running	\\x72756e6e696e675f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:57.512174+00	\N	\N	ann
13	135954490	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	9218338219958577974	permanent	replaying	\N	1	1	2026-12-26 07:01:57.546061+00	2026-12-26 07:01:57.546061+00	{"the ledger refuses it"}	stopped_0	\N	stopped	\\x73746f707065645f30	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:57.548829+00	\N	\N	ann
18	525798623	5a5a9885-be55-8918-b160-6c8a89fb2b9b	-5074368284703888845	call_unknown	open	\N	1	2	2026-12-26 07:01:58.342087+00	2026-12-26 07:01:58.386406+00	{"call \\"charge\\" of message 5a5a9885-be55-8918-b160-6c8a89fb2b9b: call outcome is unknown: the idempotency key is expired or unsupported, and WasItDone is not set; check with the provider, then run semel calls resolve","call outcome is unknown","the idempotency key is expired or unsupported, and WasItDone is not set"}	order_resolved	\N	posting	\\x6334	\N	\N	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:58.3971+00	\N	\N	\N
15	135954490	c4279981-b79b-8b63-a60a-d3c1cbad88fc	-1378578074468738813	permanent	replaying	\N	1	1	2026-12-26 07:01:57.564591+00	2026-12-26 07:01:57.564591+00	{"the ledger refuses it"}	edit_queued	\N	edit	\\x656469745f717565756564	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646574696465227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:57.568537+00	\N	\N	ann
7	135954490	0ed70c60-d91a-8693-9c33-9e607aa9eb05	3314680094381028098	permanent	replaying	\N	1	1	2026-12-26 07:01:52.888973+00	2026-12-26 07:01:52.888973+00	{"the ledger refuses it"}	discard_1	\N	discard	\\x646973636172645f31	\N	\N	\N	\N	\N	\N	\\x7d657572743a22646162227b	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:52.889595+00	\N	\N	ben
16	525798623	daef799e-2abe-85d8-838f-9eefd18955ef	5642174322349765646	permanent	open	\N	1	1	2026-12-26 07:01:58.274022+00	2026-12-26 07:01:58.274022+00	{"the ledger refuses it"}	order_dead	\N	posting	\\x6332	\N	\N	\N	\N	\N	\N	\\x7b22626164223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N	\N	f	\N	2026-12-26 07:01:58.275053+00	\N	\N	\N
\.


--
-- Data for Name: decisions; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.decisions (id, decided_at, dead_letter_id, message_id, event_id, consumer_id, action, decided_by, db_role, detail) FROM stdin;
1	2026-12-26 07:01:52.672461+00	3	0663aa27-3033-8908-accf-dfcf5c18cfe2	\N	-1261272509	discard	ann	semel	\N
2	2026-12-26 07:01:52.69799+00	2	0bda07f6-c102-8b01-8f6d-bb4338d00b00	\N	-1261272509	look	cleo	semel	payload
3	2026-12-26 07:01:52.833697+00	\N	\N	01a2b127-e940-72b9-a519-e71af1cff34d	\N	discard_event	ann	semel	\N
4	2026-12-26 07:01:52.83701+00	\N	\N	01a2b127-e944-7b6c-b6bb-363c6cd46119	\N	retry_event	ann	semel	\N
5	2026-12-26 07:01:52.946749+00	10	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	edit	ann	semel	\N
6	2026-12-26 07:01:52.94831+00	10	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	replay	ann	semel	\N
7	2026-12-26 07:01:54.019516+00	4	7b40a81f-d824-8e68-9ada-46afc4593b59	\N	135954490	replay	ann	semel	\N
8	2026-12-26 07:01:55.17267+00	10	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	edit	ben	semel	\N
9	2026-12-26 07:01:55.173436+00	10	8da033dc-2014-8576-be1e-d951115d331f	\N	135954490	replay	ben	semel	\N
10	2026-12-26 07:01:55.245361+00	4	7b40a81f-d824-8e68-9ada-46afc4593b59	\N	135954490	replay	ben	semel	\N
11	2026-12-26 07:01:55.991228+00	5	9a3be080-6fec-85c5-a366-06f1f64b4920	\N	135954490	replay	ben	semel	\N
12	2026-12-26 07:01:56.820992+00	6	af502e59-50b2-8ff4-bb7d-8e46bca8e264	\N	135954490	discard	ann	semel	\N
13	2026-12-26 07:01:56.821086+00	7	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	discard	ann	semel	\N
14	2026-12-26 07:01:56.864521+00	8	97607307-885b-8702-ae44-e9aba633c24d	\N	135954490	assign	ann	semel	cleo
15	2026-12-26 07:01:56.864569+00	9	f9984168-1a57-86f4-9116-060fd77d9c85	\N	135954490	assign	ann	semel	cleo
16	2026-12-26 07:01:57.633758+00	11	f9cd5410-5794-802e-8f86-7eb84213ba45	\N	135954490	replay	ann	semel	\N
17	2026-12-26 07:01:57.914109+00	13	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	\N	135954490	replay	ann	semel	\N
18	2026-12-26 07:01:58.18359+00	15	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	edit	ann	semel	\N
19	2026-12-26 07:01:58.187396+00	15	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	replay	ann	semel	\N
20	2026-12-26 07:01:58.209544+00	7	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	reopen	ben	semel	\N
21	2026-12-26 07:01:58.872614+00	18	5a5a9885-be55-8918-b160-6c8a89fb2b9b	\N	525798623	resolve_call	ann	semel	charge: done
\.


--
-- Data for Name: inbox_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.inbox_messages (seq, stored_at, ready_at, parked_at, first_failed_at, last_failed_at, occurred_at, origin_time, key_hash, fingerprint, dead_letter_id, message_version, origin_offset, message_id, lease_owner, consumer_id, attempts, place, origin_partition, origin_redelivered, message_text, raw_id, message_type, key, correlation_id, causation_id, source, content_type, payload, header_names, header_values, header_tags, origin_transport, origin_topic, origin_position, origin_exchange, origin_routing_key, altered, errors) FROM stdin;
1	2026-12-26 07:01:52.62313+00	\N	2026-12-26 07:01:52.623047+00	2026-12-26 07:01:52.621029+00	2026-12-26 07:01:52.623042+00	\N	\N	-4320179313143478731	5642174322349765646	2	\N	\N	0bda07f6-c102-8b01-8f6d-bb4338d00b00	\N	-1261272509	1	1	\N	f	\N	\N	\N	\\x68656c64	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
2	2026-12-26 07:01:52.63221+00	\N	\N	\N	\N	\N	\N	-4320179313143478731	-5074368284703888845	\N	\N	\N	56fc4b5d-fea0-8ea6-adf1-45704bfcd9b3	\N	-1261272509	0	2	\N	f	held_1	\N	posting	\\x68656c64	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N
3	2026-12-26 07:01:52.635154+00	\N	\N	\N	\N	\N	\N	-4320179313143478731	-5074368284703888845	\N	\N	\N	9df23dd6-1d7e-8665-9aaa-a7d89de3960c	\N	-1261272509	0	3	\N	f	held_2	\N	posting	\\x68656c64	\N	\N	\N	\N	\\x7b226e223a317d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	\N
4	2026-12-26 07:01:52.642779+00	2026-12-26 08:01:52.642769+00	\N	2026-12-26 07:01:52.64261+00	2026-12-26 07:01:52.642769+00	\N	\N	6525933763844739024	-8948212245192329177	\N	\N	\N	38186f32-dbda-85d8-82fc-f4b9900cde8d	\N	-1261272509	1	1	\N	f	delayed	\N	posting	\\x64656c61796564	\N	\N	\N	\N	\\x7b2262757379223a747275657d	{tenant}	{"\\\\x6e6f727468"}	\N	\N	\N	\N	\N	\N	\N	{"the ledger is busy"}
5	2026-12-26 07:01:52.645038+00	2026-12-26 07:01:52.64503+00	\N	\N	\N	2026-01-02 03:04:05.000006+00	2026-01-02 03:04:05.000006+00	-6194889022742231217	-5074368284703888845	\N	7	42	0193c000-0000-7000-8000-000000000001	\N	-1261272509	0	1	3	f	0193c000-0000-7000-8000-000000000001	\N	posting	\\x73746f726564	talk_1	cause_1	shop	application/json	\\x7b226e223a317d	{tenant,tenant,flag}	{"\\\\x6e6f727468","\\\\x00ff",NULL}	\N	kafka	postings	postings/3/42	\N	\N	\N	\N
12	2026-12-26 07:01:57.632739+00	2026-12-26 07:01:57.632667+00	\N	\N	\N	\N	\N	7034848519409077623	\N	11	\N	\N	f9cd5410-5794-802e-8f86-7eb84213ba45	\N	135954490	0	1	\N	f	\N	\N	\N	\\x72756e6e696e675f30	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
13	2026-12-26 07:01:57.913323+00	2026-12-26 07:01:57.913284+00	\N	\N	\N	\N	\N	1624198861561628468	\N	13	\N	\N	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	\N	135954490	0	1	\N	f	\N	\N	\N	\\x73746f707065645f30	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
14	2026-12-26 07:01:58.178706+00	2026-12-26 07:01:58.178681+00	\N	\N	\N	\N	\N	8198609036502074339	\N	15	\N	\N	c4279981-b79b-8b63-a60a-d3c1cbad88fc	\N	135954490	0	1	\N	f	\N	\N	\N	\\x656469745f717565756564	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
15	2026-12-26 07:01:58.208975+00	2026-12-26 07:01:58.208949+00	\N	\N	\N	\N	\N	2305595395365833103	\N	7	\N	\N	0ed70c60-d91a-8693-9c33-9e607aa9eb05	\N	135954490	0	1	\N	f	\N	\N	\N	\\x646973636172645f31	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N	\N
\.


--
-- Data for Name: key_versions; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.key_versions (version, previous, known_from, gaps, updated_at, message_id, key_id, consumer_id, kind, key) FROM stdin;
2	\N	1	0	2026-12-26 07:01:52.610739+00	6d9430e1-849a-82da-b605-f467609b57fa	106ce137-15dc-8022-b417-3250378151f4	-1261272509		\\x76657273696f6e6564
\.


--
-- Data for Name: outbox; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.outbox (seq, created_at, published_at, next_attempt_at, quarantined_at, discarded_at, first_failed_at, occurred_at, version, lease_epoch, id, attempts, lease_attempts, aggregatetype, aggregateid, type, payload, content_type, correlation_id, causation_id, source, header_names, header_values, header_tags, last_error) FROM stdin;
1	2026-12-26 07:01:52.56559+00	2026-12-26 07:01:52.77687+00	\N	\N	\N	\N	\N	\N	\N	01a2b127-e934-79c0-be42-9c469bd1ba70	0	0	account	published	Posted	\\x7b226e223a317d	\N	published	published	ledger	\N	\N	\N	\N
5	2026-12-26 07:01:52.601084+00	2026-12-26 07:01:52.777016+00	\N	\N	\N	\N	\N	\N	\N	01a2b127-e958-7b76-90c2-847b82101f64	0	0	account	variant	Posted	\\x7b226e223a317d	\N	variant_0	variant_0	ledger	\N	\N	\N	\N
6	2026-12-26 07:01:52.611498+00	2026-12-26 07:01:52.777027+00	\N	\N	\N	\N	\N	\N	\N	01a2b127-e963-7430-a652-65a3e66b2675	0	0	account	versioned	Posted	\\x7b226e223a317d	\N	version_2	version_2	ledger	\N	\N	\N	\N
2	2026-12-26 07:01:52.568901+00	\N	\N	2026-12-26 07:01:52.780295+00	\N	2026-12-26 07:01:52.780295+00	\N	\N	1	01a2b127-e938-7a00-83c2-c28b0a182ca0	1	1	account	quarantined	Posted	\\x7b226e223a317d	\N	quarantined	quarantined	ledger	\N	\N	\N	the broker refuses it
3	2026-12-26 07:01:52.576398+00	\N	\N	2026-12-26 07:01:52.790919+00	2026-12-26 07:01:52.828297+00	2026-12-26 07:01:52.790919+00	\N	\N	1	01a2b127-e940-72b9-a519-e71af1cff34d	1	1	account	discarded	Posted	\\x7b226e223a317d	\N	discarded	discarded	ledger	\N	\N	\N	the broker refuses it
4	2026-12-26 07:01:52.581068+00	\N	2026-12-26 07:01:52.830323+00	\N	\N	\N	\N	\N	1	01a2b127-e944-7b6c-b6bb-363c6cd46119	1	0	account	retried	Posted	\\x7b226e223a317d	\N	retried	retried	ledger	\N	\N	\N	the broker refuses it
7	2026-12-26 07:01:52.841807+00	\N	\N	\N	\N	\N	2026-01-02 03:04:05.000006+00	7	\N	01a2b127-ea48-7bef-905b-3a8c6763732d	0	0	account	encoded	Opened	\\x7d313a226e227b	application/json	talk_1	cause_1	shop	{tenant,semel-key-id}	{"\\\\x6e6f727468","\\\\x6b65795f31"}	-*	\N
8	2026-12-26 07:01:55.686039+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2b127-f565-7a75-b3f9-65adebdca2df	0	0	account	replay_0	Posted	\\x7b22626164223a747275657d	\N	replay_0	replay_0	imports	\N	\N	\N	\N
9	2026-12-26 07:01:55.687845+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2b127-f567-70b3-8c20-c16b27e2ce8b	0	0	account	edit_handled	Posted	\\x7b22656469746564223a747275657d	\N	edit_handled	edit_handled	imports	\N	\N	\N	\N
10	2026-12-26 07:01:56.707181+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2b127-f962-7d7c-9c97-0743477853b8	0	0	account	replay_1	Posted	\\x7b22626164223a747275657d	\N	replay_1	replay_1	imports	\N	\N	\N	\N
11	2026-12-26 07:01:58.253372+00	\N	\N	\N	\N	\N	\N	\N	\N	01a2b127-ff6d-7180-8649-21114d87f7a4	0	0	account	c1	Posted	\\x7b226e223a317d	\N	order_handled	order_handled	charges	\N	\N	\N	\N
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
7	replay_0	replay_0	{"bad":true}
8	edit_handled	edit_handled	{"edited":true}
9	replay_1	replay_1	{"bad":true}
10	order_handled	c1	{"n":1}
\.


--
-- Data for Name: processed_messages; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.processed_messages (processed_at, fingerprint, message_id, consumer_id, outcome, message_text, variant) FROM stdin;
2026-12-26 07:01:52.56254+00	-5074368284703888845	eb912de4-5a95-87ba-99e3-5eb776c9f23b	-1261272509	1	published	\N
2026-12-26 07:01:52.567667+00	-5074368284703888845	bacccbbb-4dcd-881e-84db-637a49cdcac7	-1261272509	1	quarantined	\N
2026-12-26 07:01:52.575511+00	-5074368284703888845	b466965c-51f0-8adc-981e-9570dfc1724d	-1261272509	1	discarded	\N
2026-12-26 07:01:52.577943+00	-5074368284703888845	1d7b8117-3f86-8f53-b079-3d2bb0e42c62	-1261272509	1	retried	\N
2026-12-26 07:01:52.600067+00	-5074368284703888845	32520c1d-4326-8be9-87f0-da727488465a	-1261272509	1	variant_0	2025
2026-12-26 07:01:52.609046+00	-5074368284703888845	6d9430e1-849a-82da-b605-f467609b57fa	-1261272509	1	version_2	\N
2026-12-26 07:01:52.619376+00	5642174322349765646	0bda07f6-c102-8b01-8f6d-bb4338d00b00	-1261272509	5	held_0	\N
2026-12-26 07:01:52.631332+00	-5074368284703888845	56fc4b5d-fea0-8ea6-adf1-45704bfcd9b3	-1261272509	4	held_1	\N
2026-12-26 07:01:52.634365+00	-5074368284703888845	9df23dd6-1d7e-8665-9aaa-a7d89de3960c	-1261272509	4	held_2	\N
2026-12-26 07:01:52.642004+00	-8948212245192329177	38186f32-dbda-85d8-82fc-f4b9900cde8d	-1261272509	4	delayed	\N
2026-12-26 07:01:52.644383+00	-5074368284703888845	0193c000-0000-7000-8000-000000000001	-1261272509	4	\N	\N
2026-12-26 07:01:52.667716+00	-5074368284703888845	0663aa27-3033-8908-accf-dfcf5c18cfe2	-1261272509	3	removed	\N
2026-12-26 07:01:52.893614+00	6227897117177291413	97607307-885b-8702-ae44-e9aba633c24d	135954490	5	assign_0	\N
2026-12-26 07:01:52.897517+00	6227897117177291413	f9984168-1a57-86f4-9116-060fd77d9c85	135954490	5	assign_1	\N
2026-12-26 07:01:55.678779+00	-1378578074468738813	8da033dc-2014-8576-be1e-d951115d331f	135954490	1	edit_handled	\N
2026-12-26 07:01:55.683392+00	831156235376689922	7b40a81f-d824-8e68-9ada-46afc4593b59	135954490	1	replay_0	\N
2026-12-26 07:01:56.705398+00	831156235376689922	9a3be080-6fec-85c5-a366-06f1f64b4920	135954490	1	replay_1	\N
2026-12-26 07:01:56.810032+00	3314680094381028098	af502e59-50b2-8ff4-bb7d-8e46bca8e264	135954490	3	discard_0	\N
2026-12-26 07:01:57.510574+00	-5818115298454004885	f9cd5410-5794-802e-8f86-7eb84213ba45	135954490	5	running_0	\N
2026-12-26 07:01:57.53062+00	-5818115298454004885	9699c75e-36be-8038-903c-76570dec8cf4	135954490	5	running_1	\N
2026-12-26 07:01:57.546692+00	9218338219958577974	0e9a1fac-00e1-8505-96a0-e4052d2fdde4	135954490	5	stopped_0	\N
2026-12-26 07:01:57.553368+00	9218338219958577974	8fd21ce6-5150-8f44-897b-94708c7b0f59	135954490	5	stopped_1	\N
2026-12-26 07:01:57.567665+00	-1378578074468738813	c4279981-b79b-8b63-a60a-d3c1cbad88fc	135954490	5	edit_queued	\N
2026-12-26 07:01:58.207384+00	3314680094381028098	0ed70c60-d91a-8693-9c33-9e607aa9eb05	135954490	4	discard_1	\N
2026-12-26 07:01:58.252624+00	-5074368284703888845	9f80d3cd-4cf7-8338-9647-8535c0e82d2a	525798623	1	order_handled	\N
2026-12-26 07:01:58.274358+00	5642174322349765646	daef799e-2abe-85d8-838f-9eefd18955ef	525798623	5	order_dead	\N
2026-12-26 07:01:58.385387+00	-5074368284703888845	5b6425ca-ddf6-85fb-9b91-baa292016cf0	525798623	5	order_unknown	\N
2026-12-26 07:01:58.391511+00	-5074368284703888845	5a5a9885-be55-8918-b160-6c8a89fb2b9b	525798623	5	order_resolved	\N
\.


--
-- Data for Name: relay_leases; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.relay_leases (expires_at, epoch, owner, lo, hi, purging_at) FROM stdin;
-infinity	1	\N	0	3	2026-12-26 07:01:52.123189+00
-infinity	1	\N	4	7	2026-12-26 07:01:52.123189+00
-infinity	1	\N	8	11	2026-12-26 07:01:52.123189+00
-infinity	1	\N	12	15	2026-12-26 07:01:52.123189+00
-infinity	1	\N	16	19	2026-12-26 07:01:52.123189+00
-infinity	1	\N	20	23	2026-12-26 07:01:52.123189+00
-infinity	1	\N	24	27	2026-12-26 07:01:52.123189+00
-infinity	1	\N	28	31	2026-12-26 07:01:52.123189+00
-infinity	1	\N	32	35	2026-12-26 07:01:52.123189+00
-infinity	1	\N	36	39	2026-12-26 07:01:52.123189+00
-infinity	1	\N	40	43	2026-12-26 07:01:52.123189+00
-infinity	1	\N	44	47	2026-12-26 07:01:52.123189+00
-infinity	1	\N	48	51	2026-12-26 07:01:52.123189+00
-infinity	1	\N	52	55	2026-12-26 07:01:52.123189+00
-infinity	1	\N	56	59	2026-12-26 07:01:52.123189+00
-infinity	1	\N	60	63	2026-12-26 07:01:52.123189+00
-infinity	1	\N	64	67	2026-12-26 07:01:52.123189+00
-infinity	1	\N	68	71	2026-12-26 07:01:52.123189+00
-infinity	1	\N	72	75	2026-12-26 07:01:52.123189+00
-infinity	1	\N	76	79	2026-12-26 07:01:52.123189+00
-infinity	1	\N	80	83	2026-12-26 07:01:52.123189+00
-infinity	1	\N	84	87	2026-12-26 07:01:52.123189+00
-infinity	1	\N	88	91	2026-12-26 07:01:52.123189+00
-infinity	1	\N	92	95	2026-12-26 07:01:52.123189+00
-infinity	1	\N	96	99	2026-12-26 07:01:52.123189+00
-infinity	1	\N	100	103	2026-12-26 07:01:52.123189+00
-infinity	1	\N	104	107	2026-12-26 07:01:52.123189+00
-infinity	1	\N	108	111	2026-12-26 07:01:52.123189+00
-infinity	1	\N	112	115	2026-12-26 07:01:52.123189+00
-infinity	1	\N	116	119	2026-12-26 07:01:52.123189+00
-infinity	1	\N	120	123	2026-12-26 07:01:52.123189+00
-infinity	1	\N	124	127	2026-12-26 07:01:52.123189+00
-infinity	1	\N	128	131	2026-12-26 07:01:52.123189+00
-infinity	1	\N	132	135	2026-12-26 07:01:52.123189+00
-infinity	1	\N	136	139	2026-12-26 07:01:52.123189+00
-infinity	1	\N	140	143	2026-12-26 07:01:52.123189+00
-infinity	1	\N	144	147	2026-12-26 07:01:52.123189+00
-infinity	1	\N	148	151	2026-12-26 07:01:52.123189+00
-infinity	1	\N	152	155	2026-12-26 07:01:52.123189+00
-infinity	1	\N	156	159	2026-12-26 07:01:52.123189+00
-infinity	1	\N	160	163	2026-12-26 07:01:52.123189+00
-infinity	1	\N	164	167	2026-12-26 07:01:52.123189+00
-infinity	1	\N	168	171	2026-12-26 07:01:52.123189+00
-infinity	1	\N	172	175	2026-12-26 07:01:52.123189+00
-infinity	1	\N	176	179	2026-12-26 07:01:52.123189+00
-infinity	1	\N	180	183	2026-12-26 07:01:52.123189+00
-infinity	1	\N	184	187	2026-12-26 07:01:52.123189+00
-infinity	1	\N	188	191	2026-12-26 07:01:52.123189+00
-infinity	1	\N	192	195	2026-12-26 07:01:52.123189+00
-infinity	1	\N	196	199	2026-12-26 07:01:52.123189+00
-infinity	1	\N	200	203	2026-12-26 07:01:52.123189+00
-infinity	1	\N	204	207	2026-12-26 07:01:52.123189+00
-infinity	1	\N	208	211	2026-12-26 07:01:52.123189+00
-infinity	1	\N	212	215	2026-12-26 07:01:52.123189+00
-infinity	1	\N	216	219	2026-12-26 07:01:52.123189+00
-infinity	1	\N	220	223	2026-12-26 07:01:52.123189+00
-infinity	1	\N	224	227	2026-12-26 07:01:52.123189+00
-infinity	1	\N	228	231	2026-12-26 07:01:52.123189+00
-infinity	1	\N	232	235	2026-12-26 07:01:52.123189+00
-infinity	1	\N	236	239	2026-12-26 07:01:52.123189+00
-infinity	1	\N	240	243	2026-12-26 07:01:52.123189+00
-infinity	1	\N	244	247	2026-12-26 07:01:52.123189+00
-infinity	1	\N	248	251	2026-12-26 07:01:52.123189+00
-infinity	1	\N	252	255	2026-12-26 07:01:52.123189+00
\.


--
-- Data for Name: relays; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.relays (alive_until, started_at, id, name) FROM stdin;
\.


--
-- Data for Name: schema_migrations; Type: TABLE DATA; Schema: semel; Owner: -
--

COPY semel.schema_migrations (version, name, oldest_binary, applied_at) FROM stdin;
1	create_tables	1	2026-12-26 07:01:52.080643+00
2	create_outbox	1	2026-12-26 07:01:52.121693+00
3	add_purge_turns	1	2026-12-26 07:01:52.129477+00
4	create_inbox	1	2026-12-26 07:01:52.158009+00
5	create_calls	1	2026-12-26 07:01:52.183796+00
6	add_outbox_functions	1	2026-12-26 07:01:52.193061+00
7	create_archive_batches	1	2026-12-26 07:01:52.212424+00
8	add_variant	1	2026-12-26 07:01:52.222802+00
9	add_checks	1	2026-12-26 07:01:52.236635+00
10	validate_checks	1	2026-12-26 07:01:52.248348+00
11	create_activity	1	2026-12-26 07:01:52.333836+00
12	group_dead_letters	1	2026-12-26 07:01:52.4046+00
13	record_decisions	1	2026-12-26 07:01:52.480924+00
\.


--
-- Name: activity_messages_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.activity_messages_id_seq', 19, true);


--
-- Name: dead_letter_changes_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_changes_seq_seq', 170, true);


--
-- Name: dead_letter_edits_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_edits_id_seq', 3, true);


--
-- Name: dead_letter_jobs_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letter_jobs_id_seq', 6, true);


--
-- Name: dead_letters_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.dead_letters_id_seq', 18, true);


--
-- Name: decisions_id_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.decisions_id_seq', 21, true);


--
-- Name: inbox_messages_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.inbox_messages_seq_seq', 17, true);


--
-- Name: outbox_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.outbox_seq_seq', 11, true);


--
-- Name: postings_seq_seq; Type: SEQUENCE SET; Schema: semel; Owner: -
--

SELECT pg_catalog.setval('semel.postings_seq_seq', 10, true);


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
-- Name: outbox outbox_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.outbox
    ADD CONSTRAINT outbox_pkey PRIMARY KEY (id);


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
-- Name: schema_migrations schema_migrations_pkey; Type: CONSTRAINT; Schema: semel; Owner: -
--

ALTER TABLE ONLY semel.schema_migrations
    ADD CONSTRAINT schema_migrations_pkey PRIMARY KEY (version);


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
-- Name: dead_letters dead_letters_truncated; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_truncated AFTER TRUNCATE ON semel.dead_letters FOR EACH STATEMENT EXECUTE FUNCTION semel.dead_letters_changed();


--
-- Name: dead_letters dead_letters_updated; Type: TRIGGER; Schema: semel; Owner: -
--

CREATE TRIGGER dead_letters_updated AFTER UPDATE ON semel.dead_letters REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION semel.dead_letters_changed();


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
-- PostgreSQL database dump complete
--


