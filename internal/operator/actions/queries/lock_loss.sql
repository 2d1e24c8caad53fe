-- Locks loss $1 if its decision is still $2, as the operator saw it. An empty text is no decision.
-- Locks: the loss. Index: losses_pkey.
SELECT
FROM semel.losses
WHERE id = $1::uuid AND coalesce(decision, '') = $2::text
FOR NO KEY UPDATE
