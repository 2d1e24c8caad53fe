-- semel: oldest-binary 1
--
-- Repairs manually edited rows and validates the checks of migration 9. It scans the
-- tables but locks only the damaged rows, so workers continue. Run it in a transaction
-- of its own.
--
-- No message is deleted. Infinity becomes the year 9999, so a stopped row stays stopped.
-- One statement repairs all columns of a row, because an update must pass every check.
-- Counters are cut to 10^18, which leaves room to count on.

UPDATE semel.consumers
SET purged_before = CASE WHEN purged_before = 'infinity' THEN timestamptz '9999-01-01Z' END
WHERE NOT isfinite(purged_before);

UPDATE semel.inbox_messages
SET ready_at = CASE ready_at WHEN 'infinity' THEN '9999-01-01Z' WHEN '-infinity' THEN now() ELSE ready_at END,
    stored_at = CASE WHEN NOT isfinite(stored_at) THEN now() ELSE stored_at END,
    first_failed_at = CASE WHEN NOT isfinite(first_failed_at) THEN now() ELSE first_failed_at END
WHERE NOT (isfinite(ready_at) AND isfinite(stored_at) AND isfinite(first_failed_at));

-- If a letter was closed without a time, its retention starts now.
UPDATE semel.dead_letters
SET count = least(greatest(count, 1), 1000000000000000000),
    errors = ARRAY(SELECT coalesce(e, '') FROM unnest(errors) AS e),
    resolved_at = coalesce(resolved_at, CASE WHEN state IN ('resolved', 'discarded') THEN now() END),
    redacted_at = CASE WHEN redacted_at NOT BETWEEN '1000-01-01Z' AND '9999-01-01Z' THEN now() ELSE redacted_at END
WHERE count NOT BETWEEN 1 AND 1000000000000000000
    OR CASE WHEN array_ndims(errors) > 1 THEN true ELSE array_position(errors, NULL) IS NOT NULL END
    OR resolved_at IS NULL AND state IN ('resolved', 'discarded')
    OR redacted_at NOT BETWEEN '1000-01-01Z' AND '9999-01-01Z';

-- An extreme sent_first_at stays extreme, so the call is not repeated blindly.
-- If the age of a call is unknown, its retention starts now.
UPDATE semel.calls
SET created_at = least(greatest(created_at, '1000-01-01Z'), '9999-01-01Z'),
    updated_at = CASE WHEN updated_at < '2000-01-01Z' THEN now() ELSE least(updated_at, '9999-01-01Z') END,
    lease_until = CASE WHEN lease_until IS NOT NULL THEN least(greatest(lease_until, '1000-01-01Z'), '9999-01-01Z') END,
    deadline = CASE WHEN deadline IS NOT NULL THEN least(greatest(deadline, '1000-01-01Z'), '9999-01-01Z') END,
    sent_first_at = CASE WHEN sent_first_at IS NOT NULL THEN least(greatest(sent_first_at, '1000-01-01Z'), '9999-01-01Z') END,
    epoch = least(greatest(epoch, 1), 1000000000000000000)
WHERE least(created_at, lease_until, deadline, sent_first_at) < '1000-01-01Z'
    OR updated_at < '2000-01-01Z'
    OR greatest(created_at, updated_at, lease_until, deadline, sent_first_at) > '9999-01-01Z'
    OR epoch NOT BETWEEN 1 AND 1000000000000000000;

-- No shard belongs to such a lease.
DELETE FROM semel.relay_leases
WHERE lo <> lo & 252;

UPDATE semel.relay_leases
SET epoch = least(greatest(epoch, 0), 1000000000000000000)
WHERE epoch NOT BETWEEN 0 AND 1000000000000000000;

ALTER TABLE semel.consumers
    VALIDATE CONSTRAINT consumers_purged_before_check;

ALTER TABLE semel.inbox_messages
    VALIDATE CONSTRAINT inbox_messages_finite_times_check;

ALTER TABLE semel.dead_letters
    VALIDATE CONSTRAINT dead_letters_count_check,
    VALIDATE CONSTRAINT dead_letters_errors_check,
    VALIDATE CONSTRAINT dead_letters_resolved_at_check,
    VALIDATE CONSTRAINT dead_letters_redacted_at_check;

ALTER TABLE semel.calls
    VALIDATE CONSTRAINT calls_times_check,
    VALIDATE CONSTRAINT calls_epoch_check;

ALTER TABLE semel.relay_leases
    VALIDATE CONSTRAINT relay_leases_lo_check,
    VALIDATE CONSTRAINT relay_leases_epoch_check;
