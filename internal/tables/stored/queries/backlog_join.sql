-- Puts a message into backlog $8, behind any earlier one of its key that is in a backlog.
-- A message whose call must be repeated in time ($11) has already overtaken those, and stays ahead of the
-- other keys too. It keeps that mark while it is in the same backlog. If the message was tried ($10), no
-- fetch takes it for $4. After a further $9 it is ready without a fetch.
--
-- The lease's owner $3 is NULL for a row that this transaction has inserted. If such a row waits behind its
-- key, it is not changed. For a leased row without failures, the commit does not wait for the disk, because
-- a crash would only cost the row its place in the backlog.
-- The transaction gets its id before it reads the clock, so that no poll skips the row: see cursor.go.
-- Locks: the row. Index: inbox_messages_pkey, inbox_messages_line_key_idx.
UPDATE semel.inbox_messages AS i
SET ready_at = CASE
        WHEN NOT $11::boolean AND (i.needs_repeat AND i.waits_for = $8::text) IS NOT TRUE AND (
            SELECT b.seq
            FROM semel.inbox_messages AS b
            WHERE b.consumer_id = $1
                AND b.key_hash = i.key_hash
                AND b.seq < i.seq
                AND b.waits_for IS NOT NULL
                AND b.parked_at IS NULL
            ORDER BY b.seq
            LIMIT 1
        ) IS NOT NULL THEN NULL
        WHEN pg_current_xact_id() IS NOT NULL THEN clock_timestamp() + $4::interval + $9::interval
    END,
    lease_owner = NULL,
    attempts = $5,
    first_failed_at = clock_timestamp() - $6::interval,
    last_failed_at = CASE WHEN $5 > i.attempts THEN clock_timestamp() ELSE i.last_failed_at END,
    errors = CASE WHEN $5 > 0 AND $5 = i.attempts THEN i.errors ELSE $7::text[] END,
    waits_for = $8::text,
    waits_since = coalesce(i.waits_since, clock_timestamp()),
    waits_until = CASE
        WHEN $10::boolean THEN clock_timestamp() + $4
        WHEN $11 OR i.needs_repeat AND i.waits_for = $8 THEN coalesce(i.waits_until, clock_timestamp() + $4)
    END,
    needs_repeat = $11 OR (i.needs_repeat AND i.waits_for = $8) IS TRUE,
    refused_for = $12::interval,
    is_suspect = $13::boolean,
    routed = i.routed OR $14::boolean
WHERE i.consumer_id = $1
    AND i.message_id = $2
    AND i.lease_owner IS NOT DISTINCT FROM $3::uuid
    AND (i.ready_at IS NOT NULL) IS TRUE
    AND (SELECT CASE WHEN $3 IS NULL OR $5 > 0 THEN '' ELSE set_config('synchronous_commit', 'off', true) END) IS NOT NULL
