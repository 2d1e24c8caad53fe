-- The remembered destination, and that of a move. Locks: nothing. Index: none, the table has one row at most.
SELECT coalesce(d.destination, ''), coalesce(d.moving_to, '')
FROM semel.outbox_destination AS d
