-- The state of the stored message i. A message whose lease has expired is ready again.
-- internal/tables/inboxstore/queries/status.sql counts the same states as ranges of an index.
CASE
    WHEN i.parked_at IS NOT NULL THEN 'parked'
    WHEN i.ready_at IS NULL THEN 'behind'
    WHEN i.ready_at <= statement_timestamp() THEN 'ready'
    WHEN i.lease_owner IS NOT NULL THEN 'taken'
    ELSE 'delayed'
END
