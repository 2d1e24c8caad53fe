-- Returns the last assigned seq, and the open transactions that may hold a seq.
-- The lateral reference and OFFSET 0 force the sequence to be read first. So an
-- unlisted transaction can only get higher seqs. A new or restarted sequence
-- has not yet assigned its last_value.
-- nextval changes the sequence's row in place, so its columns can show different
-- moments. The function behind pg_sequences reads them together, and returns NULL
-- for an unused sequence. The executor has copied last_value before that call.
-- Locks: the sequence, as nextval does. A writer holds its table lock until it
-- ends, and its rows are visible before the lock is released.
-- COMMIT changes virtualtransaction as it shows the rows, but COMMIT PREPARED does
-- not. So a prepared transaction, which has no pid, must be open in the snapshot.
SELECT s.assigned, l.writers
FROM (
    SELECT coalesce(pg_catalog.pg_sequence_last_value(q.tableoid), q.last_value - 1) AS assigned
    FROM semel.outbox_seq_seq AS q
    OFFSET 0
) AS s
CROSS JOIN LATERAL (
    SELECT coalesce(array_agg(k.virtualtransaction), '{}') AS writers
    FROM pg_catalog.pg_locks AS k
    WHERE s.assigned >= 0
      AND k.locktype = 'relation'
      AND k.mode = 'RowExclusiveLock'
      AND k.granted
      AND k.relation = format('%I.outbox', $1::text)::regclass
      AND k.database = (SELECT d.oid FROM pg_catalog.pg_database AS d WHERE d.datname = current_database())
      AND (k.pid IS NOT NULL OR k.virtualtransaction IN (
          SELECT x.virtualtransaction
          FROM pg_catalog.pg_locks AS x, pg_current_snapshot() AS snapshot
          WHERE x.locktype = 'transactionid'
            AND (age(x.transactionid) <= age(pg_snapshot_xmax(snapshot)::xid)
                 OR x.transactionid IN (SELECT pg_snapshot_xip(snapshot)::xid))
      ))
    OFFSET 0
) AS l
