-- Returns a consumer's watermark: older records may have been purged. A
-- separate statement, because its snapshot must follow the claim's wait for a
-- concurrent purge.
-- Locks: nothing. Index: consumers_pkey.
SELECT timestamptz_send(c.purged_before)
FROM semel.consumers AS c
WHERE c.id = $1
