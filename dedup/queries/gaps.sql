-- Returns up to $2 entities of consumer $1 with missing versions.
-- Locks: nothing. Index: key_versions_consumer_id_idx.
SELECT k.kind, k.key, k.version, k.gaps, k.message_id, timestamptz_send(k.updated_at)
FROM semel.key_versions AS k
WHERE k.consumer_id = $1
  AND k.gaps > 0
LIMIT $2
