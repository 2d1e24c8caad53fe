-- The number of effects and dead letters, including duplicates.
SELECT (SELECT count(*) FROM semel.effects) + (SELECT count(*) FROM semel.dead_letters)
