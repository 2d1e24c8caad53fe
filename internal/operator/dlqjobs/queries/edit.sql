-- Keeps the payload of letter $1 with its key id $3, and replaces it by $4. Operator $2 decided so.
-- The fingerprint stays, so that a copy of the original remains a duplicate.
-- The caller holds the letter's lock. Index: dead_letters_pkey.
WITH kept AS (
    INSERT INTO semel.dead_letter_edits (dead_letter_id, edited_by, key_id, payload)
    SELECT id, nullif($2::text, ''), $3::text, payload FROM semel.dead_letters WHERE id = $1::bigint
), recorded AS (
    INSERT INTO semel.decisions (action, decided_by, dead_letter_id, consumer_id, message_id)
    SELECT 'edit', nullif($2, ''), id, consumer_id, message_id FROM semel.dead_letters WHERE id = $1
)
UPDATE semel.dead_letters
SET payload = $4::bytea,
    header_names = $5::text[],
    header_values = $6::bytea[],
    header_tags = nullif($7::text, '')
WHERE id = $1
