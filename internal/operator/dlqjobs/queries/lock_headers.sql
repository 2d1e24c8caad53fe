-- The header columns of an open letter that has its payload. They hold the codec's key id.
-- Locks: the row. Index: dead_letters_pkey.
SELECT header_names, header_values, coalesce(header_tags, '')
FROM semel.dead_letters
WHERE id = $1 AND state = 'open' AND redacted_at IS NULL
FOR UPDATE
