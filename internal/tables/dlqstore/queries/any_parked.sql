-- Whether the inbox refers to any dead letter. Locks nothing. Index: inbox_messages_dead_letter_id_idx.
SELECT min(i.dead_letter_id) IS NOT NULL
FROM semel.inbox_messages AS i
