-- Lists the logical slots of this database, if a publication includes the outbox
-- of schema $1. A slot does not record its publication. So a slot is omitted only
-- if its name is that of another publication, with an optional suffix.
-- The relay's publication, $2, serves only the slots that are named after it.
-- A standby has no current position, so it uses the replayed one.
-- Locks: nothing. Reads the catalog only.
WITH publications AS (
    SELECT p.pubname::text AS name, EXISTS (
        SELECT
        FROM pg_catalog.pg_publication_tables AS t
        WHERE t.pubname = p.pubname
          AND t.schemaname = $1::text
          AND t.tablename = 'outbox'
    ) AS has_outbox
    FROM pg_catalog.pg_publication AS p
)
SELECT
    s.slot_name::text,
    s.active,
    s.temporary,
    coalesce(s.wal_status, 'reserved'),
    greatest(w.position - s.confirmed_flush_lsn, 0)::bigint,
    CASE WHEN s.wal_status = 'lost' THEN 0 ELSE greatest(w.position - s.restart_lsn, 0)::bigint END,
    CASE
        WHEN s.wal_status = 'lost' THEN 0
        WHEN s.safe_wal_size IS NULL THEN -1
        ELSE greatest(s.safe_wal_size, 0)
    END,
    CASE WHEN s.wal_status <> 'lost' THEN s.catalog_xmin::text END,
    has_table_privilege(format('%I.outbox', $1::text), 'SELECT')
FROM pg_catalog.pg_replication_slots AS s
CROSS JOIN (
    SELECT CASE WHEN pg_is_in_recovery() THEN pg_last_wal_replay_lsn() ELSE pg_current_wal_lsn() END
) AS w (position)
WHERE s.database = current_database()
  AND coalesce(
      (
          SELECT p.has_outbox
          FROM publications AS p
          WHERE starts_with(s.slot_name || '_', p.name || '_')
          ORDER BY length(p.name) DESC
          LIMIT 1
      ),
      (SELECT bool_or(p.has_outbox) FROM publications AS p WHERE p.name <> $2::text)
  )
ORDER BY s.slot_name
