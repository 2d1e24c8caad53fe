-- The message of a dead letter. Locks nothing. Index: dead_letters_pkey.
SELECT consumer_id, message_id
FROM semel.dead_letters
WHERE id = $1
