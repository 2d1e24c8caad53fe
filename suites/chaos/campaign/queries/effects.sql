-- All effects in insertion order. Index: effects_pkey.
SELECT message, key, n, at
FROM semel.effects
ORDER BY id
