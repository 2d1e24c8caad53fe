-- Records $6 as the highest version of entity $2 for consumer $1, unless a
-- higher one exists. One row: the message may run. No row: it is stale. Returns
-- the previous version, or NULL for a new entity, which starts from version $7
-- with $8 gaps. If $9 is true, skipped versions count as gaps.
-- Locks: the entity's row until the transaction ends, even for a stale message.
-- This serializes the handlers of one entity. Index: key_versions_pkey.
INSERT INTO semel.key_versions AS k (consumer_id, key_id, kind, key, message_id, version, known_from, gaps)
VALUES ($1, $2, $3, $4, $5, $6, $7, CASE WHEN $9::boolean THEN $8::bigint ELSE 0 END)
ON CONFLICT (consumer_id, key_id) DO UPDATE
SET previous = k.version,
    version = excluded.version,
    message_id = excluded.message_id,
    updated_at = excluded.updated_at,
    gaps = least(k.gaps::numeric + CASE
        WHEN $9::boolean AND k.version >= 0 AND excluded.version > k.version THEN excluded.version - k.version - 1
        ELSE 0
    END, 9223372036854775807) -- maximum bigint
WHERE k.version <= excluded.version
RETURNING k.previous
