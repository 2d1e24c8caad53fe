-- The forms of the engine's claim, as they are sent. Each statement ends before its semicolon.
-- Generated from ../queries/claim_timed.sql by: go test ./internal/tables/dedupstore -run TestForm -update

-- ==== 1. The claim of a new message
-- ==== {HasRow:false RemovesRow:false LocksKey:false ChecksBacklog:false YieldsKey:false}
-- The engine's claim, with the transaction's settings folded in so that they cost no round trip.
-- One row: claimed, and the session's lock_timeout is restored. No row: already
-- settled; the claim's lock_timeout stays until the ROLLBACK that follows.
-- 55P03: in flight elsewhere.
-- idle_in_transaction_session_timeout stays: the server frees the claim of a frozen process.
-- default_transaction_read_only is a marker without effect on a running transaction. The server
-- reports its changes, so the client learns when this transaction ends. The next two columns
-- identify the transaction and this version of the row. The last two are durable.Columns.
-- The inbox may extend it: see inbox/internal/attempt/claim_forms.go.
-- Locks: the key of the new row, until the transaction ends. Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN set_config('lock_timeout', $6, true) END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO NOTHING
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
;

-- ==== 2. The claim of a new message with a key
-- ==== {HasRow:false RemovesRow:false LocksKey:true ChecksBacklog:false YieldsKey:false}
-- The engine's claim, with the transaction's settings folded in so that they cost no round trip.
-- One row: claimed, and the session's lock_timeout is restored. No row: already
-- settled; the claim's lock_timeout stays until the ROLLBACK that follows.
-- 55P03: in flight elsewhere.
-- idle_in_transaction_session_timeout stays: the server frees the claim of a frozen process.
-- default_transaction_read_only is a marker without effect on a running transaction. The server
-- reports its changes, so the client learns when this transaction ends. The next two columns
-- identify the transaction and this version of the row. The last two are durable.Columns.
-- The inbox may extend it: see inbox/internal/attempt/claim_forms.go.
-- Locks: the key of the new row, until the transaction ends. Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN CASE WHEN set_config('lock_timeout', $6, true) IS NULL THEN NULL
        ELSE pg_advisory_xact_lock($9::bigint) IS NOT NULL END END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO NOTHING
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
;

-- ==== 3. The claim of a new message with a key, which follows a backlog
-- ==== {HasRow:false RemovesRow:false LocksKey:true ChecksBacklog:true YieldsKey:false}
-- The engine's claim, with the transaction's settings folded in so that they cost no round trip.
-- One row: claimed, and the session's lock_timeout is restored. No row: already
-- settled; the claim's lock_timeout stays until the ROLLBACK that follows.
-- 55P03: in flight elsewhere.
-- idle_in_transaction_session_timeout stays: the server frees the claim of a frozen process.
-- default_transaction_read_only is a marker without effect on a running transaction. The server
-- reports its changes, so the client learns when this transaction ends. The next two columns
-- identify the transaction and this version of the row. The last two are durable.Columns.
-- The inbox may extend it: see inbox/internal/attempt/claim_forms.go.
-- Locks: the key of the new row, until the transaction ends. Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN CASE WHEN set_config('lock_timeout', $6, true) IS NULL THEN NULL
        ELSE pg_advisory_xact_lock($9::bigint) IS NOT NULL END END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO NOTHING
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
, (
-- Returns the backlog in which an earlier message of the key waits, if there is one. It replaces behind.sql for
-- an unordered message, which waits only for messages in a backlog.
-- Unless a query names a system column, PostgreSQL prepares all columns for the join. That costs a third more.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT CASE WHEN i.ctid IS NOT NULL THEN waits_for END
FROM "semel".inbox_messages AS i
CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
WHERE consumer_id = $1
    AND key_hash = $10
    AND seq < $11
    AND waits_for IS NOT NULL
    AND parked_at IS NULL
ORDER BY seq
LIMIT 1
);

-- ==== 4. The claim of a stored message whose row stays
-- ==== {HasRow:true RemovesRow:false LocksKey:false ChecksBacklog:false YieldsKey:false}
-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN set_config('lock_timeout', $6, true) END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
;

-- ==== 5. The claim of a stored message whose row stays, with a key
-- ==== {HasRow:true RemovesRow:false LocksKey:true ChecksBacklog:false YieldsKey:false}
-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN CASE WHEN set_config('lock_timeout', $6, true) IS NULL THEN NULL
        ELSE pg_advisory_xact_lock($9::bigint) IS NOT NULL END END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
;

-- ==== 6. The claim of a stored message whose row stays, with a key, which follows a backlog
-- ==== {HasRow:true RemovesRow:false LocksKey:true ChecksBacklog:true YieldsKey:false}
-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN CASE WHEN set_config('lock_timeout', $6, true) IS NULL THEN NULL
        ELSE pg_advisory_xact_lock($9::bigint) IS NOT NULL END END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
, (
-- Returns the backlog in which an earlier message of the key waits, if there is one. It replaces behind.sql for
-- an unordered message, which waits only for messages in a backlog.
-- Unless a query names a system column, PostgreSQL prepares all columns for the join. That costs a third more.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT CASE WHEN i.ctid IS NOT NULL THEN waits_for END
FROM "semel".inbox_messages AS i
CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
WHERE consumer_id = $1
    AND key_hash = $10
    AND seq < $11
    AND waits_for IS NOT NULL
    AND parked_at IS NULL
ORDER BY seq
LIMIT 1
);

-- ==== 7. The claim of a stored message whose row is removed
-- ==== {HasRow:true RemovesRow:true LocksKey:false ChecksBacklog:false YieldsKey:false}
-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN set_config('lock_timeout', $6, true) END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
  AND CASE WHEN set_config('semel_saved.enable_seqscan', current_setting('enable_seqscan'), true) IS NOT NULL
    THEN set_config('enable_seqscan', 'off', true) END IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
;

-- ==== 8. The claim of a stored message whose row is removed, with a key
-- ==== {HasRow:true RemovesRow:true LocksKey:true ChecksBacklog:false YieldsKey:false}
-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN CASE WHEN set_config('lock_timeout', $6, true) IS NULL THEN NULL
        ELSE pg_advisory_xact_lock($9::bigint) IS NOT NULL END END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
  AND CASE WHEN set_config('semel_saved.enable_seqscan', current_setting('enable_seqscan'), true) IS NOT NULL
    THEN set_config('enable_seqscan', 'off', true) END IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
;

-- ==== 9. The claim of a stored message whose row is removed, with a key, which follows a backlog
-- ==== {HasRow:true RemovesRow:true LocksKey:true ChecksBacklog:true YieldsKey:false}
-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN CASE WHEN set_config('lock_timeout', $6, true) IS NULL THEN NULL
        ELSE pg_advisory_xact_lock($9::bigint) IS NOT NULL END END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
  AND CASE WHEN set_config('semel_saved.enable_seqscan', current_setting('enable_seqscan'), true) IS NOT NULL
    THEN set_config('enable_seqscan', 'off', true) END IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
, (
-- Returns the backlog in which an earlier message of the key waits, if there is one. It replaces behind.sql for
-- an unordered message, which waits only for messages in a backlog.
-- Unless a query names a system column, PostgreSQL prepares all columns for the join. That costs a third more.
-- Locks: nothing. Index: inbox_messages_line_key_idx.
SELECT CASE WHEN i.ctid IS NOT NULL THEN waits_for END
FROM "semel".inbox_messages AS i
CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated -- keeps the index: see behind.sql
WHERE consumer_id = $1
    AND key_hash = $10
    AND seq < $11
    AND waits_for IS NOT NULL
    AND parked_at IS NULL
ORDER BY seq
LIMIT 1
);

-- ==== 10. The claim of a stored message that keeps its place in its key
-- ==== {HasRow:true RemovesRow:false LocksKey:true ChecksBacklog:false YieldsKey:true}
-- Claims a stored or dead message that the caller holds, for a retry or a replay. Takes
-- the row over and updates its outcome and time. No row: settled elsewhere.
-- Settings and result as in claim_timed.sql.
-- Locks: the row, until the transaction ends; a second claimant waits, then sees the new outcome.
-- Index: processed_messages_pkey.
INSERT INTO "semel".processed_messages AS p (consumer_id, message_id, fingerprint, message_text, outcome, variant)
SELECT $1::integer, $2::uuid, $3::bigint, $4::text, $5::smallint, $8::text
WHERE CASE WHEN set_config('semel_saved.lock_timeout', current_setting('lock_timeout'), true) IS NOT NULL -- CASE fixes the order
    THEN CASE WHEN set_config('lock_timeout', $6, true) IS NULL THEN NULL
        WHEN pg_try_advisory_xact_lock($9::bigint) THEN true
        WHEN ( -- the key has an earlier row, as in behind.sql
            SELECT seq
            FROM "semel".inbox_messages
            CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated
            WHERE consumer_id = $1
                AND key_hash = $10
                AND seq < $11
            ORDER BY seq
            LIMIT 1
        ) IS NOT NULL THEN true
        ELSE pg_advisory_xact_lock($9::bigint) IS NOT NULL END END IS NOT NULL
  AND set_config('idle_in_transaction_session_timeout', $7, true) IS NOT NULL
ON CONFLICT (consumer_id, message_id) DO UPDATE
SET outcome = excluded.outcome,
    processed_at = clock_timestamp()
WHERE p.outcome IN (4, 5) -- stored, dead
RETURNING
    set_config('lock_timeout', current_setting('semel_saved.lock_timeout'), true),
    set_config('default_transaction_read_only', 'on', true),
    pg_current_xact_id(),
    (date_part('epoch', processed_at) * 1e6)::bigint,
    -- The first of durable.Columns, followed by the identity of the table of records.
-- The path of a table's file names its database too, and costs no scan of a catalog.
-- A partitioned table has no file, so its own id stands in.
(timestamptz_send(pg_postmaster_start_time()) || int8send(hashtextextended(
    coalesce(pg_relation_filepath(E'"semel".processed_messages'::regclass), E'"semel".processed_messages'::regclass::oid::text), 0
)))
,
    current_setting('synchronous_standby_names') <> ''
, NOT pg_try_advisory_xact_lock($9::bigint)
;
