-- Removes late version $3 from the gap count of entity $2, if it was counted.
-- Locks: the entity's row, which the guard holds. Index: key_versions_pkey.
UPDATE semel.key_versions AS k
SET gaps = greatest(k.gaps, 1) - 1
WHERE k.consumer_id = $1
  AND k.key_id = $2
  AND k.known_from < $3
