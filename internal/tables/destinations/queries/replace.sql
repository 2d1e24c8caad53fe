-- Replaces the remembered destination $1 by $2, unless it has changed since it was read.
-- Locks: the table's row. Index: none, the table has one row.
UPDATE semel.outbox_destination
SET destination = $2::text
WHERE destination = $1::text
