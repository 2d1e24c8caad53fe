-- Like read.sql, but creates the row if it is missing. Locks: that row. Index: outbox_destination_pkey.
INSERT INTO semel.outbox_destination AS d
DEFAULT VALUES
ON CONFLICT (only_row) DO UPDATE
SET destination = d.destination
RETURNING coalesce(d.destination, ''), coalesce(d.moving_to, '')
