-- Finds settings that give synchronous_commit one of the values $2 for all
-- roles, or for a role that may insert into processed_messages in schema $1.
-- Superusers have every privilege, so only the session user counts among them.
-- Locks: nothing. Reads the catalog only.
SELECT
    CASE WHEN s.setrole = 0 THEN coalesce('ALTER DATABASE ' || quote_ident(d.datname), 'ALTER ROLE ALL')
         ELSE 'ALTER ROLE ' || quote_ident(r.rolname) || coalesce(' IN DATABASE ' || quote_ident(d.datname), '')
    END
FROM pg_catalog.pg_db_role_setting AS s
CROSS JOIN LATERAL unnest(s.setconfig) AS setting
LEFT JOIN pg_catalog.pg_roles AS r ON r.oid = s.setrole
LEFT JOIN pg_catalog.pg_database AS d ON d.oid = s.setdatabase
WHERE lower(setting) IN (SELECT 'synchronous_commit=' || v FROM unnest($2::text[]) AS v)
  AND (s.setdatabase = 0 OR d.datname = current_database())
  AND (
      s.setrole = 0
      OR r.rolname = session_user
      OR NOT r.rolsuper AND EXISTS (
          SELECT
          FROM pg_catalog.pg_class AS c
          JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
          WHERE n.nspname = $1
            AND c.relname = 'processed_messages'
            AND has_table_privilege(s.setrole, c.oid, 'INSERT')
      )
  )
ORDER BY 1
