-- The message id of each dead letter, including duplicates.
SELECT coalesce(message_text, '')
FROM semel.dead_letters
