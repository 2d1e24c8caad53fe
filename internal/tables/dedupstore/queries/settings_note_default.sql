-- Adds the default retention $2, in seconds, to the recorded settings of consumer $1, unless they have one.
-- Locks: the consumer's row, which no claim takes. Index: consumers_pkey.
UPDATE semel.consumers AS c
SET settings = c.settings || jsonb_build_object('default_retention', $2::float8)
WHERE c.id = $1
  AND jsonb_typeof(c.settings) = 'object'
  AND c.settings -> 'default_retention' IS NULL
