-- Replaces the row that lock.sql has locked. Index: none, the table has one row.
UPDATE semel.outbox_destination
SET destination = nullif($1::text, ''),
    moving_to = nullif($2::text, '')
WHERE only_row
