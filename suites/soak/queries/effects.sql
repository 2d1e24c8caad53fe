-- All effects in insertion order. Index: effects_pkey.
SELECT message, n
FROM semel.effects
ORDER BY id
