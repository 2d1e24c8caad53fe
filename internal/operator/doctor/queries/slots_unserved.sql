-- Lists the permanent pgoutput slots of this database, except those in $1, that seem to
-- have lost their publication. Such a slot has a start time for marking events, or no
-- reader, or no published table. Another tool's slot is listed too while it is inactive.
-- $2 is the relay's publication, which serves no permanent slot.
-- Locks: nothing. Reads the catalog only.
SELECT s.slot_name::text
FROM pg_catalog.pg_replication_slots AS s
LEFT JOIN pg_catalog.pg_stat_replication_slots AS c ON c.slot_name = s.slot_name::text
WHERE s.database = current_database()
  AND s.plugin = 'pgoutput'
  AND NOT s.temporary
  AND s.slot_name::text <> ALL ($1::text[])
  AND (
      c.stats_reset IS NOT NULL
      OR NOT s.active
      OR NOT EXISTS (SELECT FROM pg_catalog.pg_publication_tables AS t WHERE t.pubname <> $2::text)
  )
ORDER BY s.slot_name
