-- Locks dead letter $1 if it is still in state $2 after $3 attempts, as the operator saw it.
-- Locks: the letter. Index: dead_letters_pkey.
SELECT
FROM semel.dead_letters
WHERE id = $1::bigint AND state = $2::text AND attempts = $3::bigint
FOR NO KEY UPDATE
