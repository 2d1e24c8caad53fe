-- An upper bound of the dead letters that are missing from the index, and the time.
-- Locks nothing. Index: dead_letters_pkey.
SELECT
    coalesce((SELECT greatest(b.below - (SELECT min(d.id) FROM semel.dead_letters AS d), 0) FROM semel.dead_letter_backlog AS b), 0),
    timestamptz_send(clock_timestamp())
