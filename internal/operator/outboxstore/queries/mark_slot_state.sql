-- Describes slot $2 of this database, and publication $3 if it sends all inserts
-- into the outbox of schema $1. The publication is identified by the transactions
-- that last changed it. Row filters exist since PostgreSQL 15.
-- With $4, the start time is that of the reader's stream: a slot in use cannot be replaced.
-- Locks: nothing. Reads the catalog and the tiny table of relays.
SELECT
    s.confirmed_flush_lsn IS NOT NULL AND NOT s.temporary,
    coalesce(s.wal_status = 'lost', false),
    coalesce(s.confirmed_flush_lsn - '0/0', 0)::bigint,
    timestamptz_send(CASE WHEN $4::bool THEN a.query_start ELSE c.stats_reset END),
    coalesce((
        SELECT concat_ws(',', p.xmin, r.xmin)
        FROM pg_catalog.pg_publication AS p
        JOIN pg_catalog.pg_publication_tables AS t ON t.pubname = p.pubname AND t.schemaname = $1::text AND t.tablename = 'outbox'
        LEFT JOIN pg_catalog.pg_publication_rel AS r ON r.prpubid = p.oid AND r.prrelid = format('%I.outbox', $1::text)::regclass
        WHERE p.pubname = $3::text
          AND p.pubinsert
          AND (p.puballtables OR r.oid IS NOT NULL)
          AND to_jsonb(t) ->> 'rowfilter' IS NULL
    ), ''),
    EXISTS (SELECT FROM semel.relays AS l WHERE l.alive_until > clock_timestamp()),
    timestamptz_send(clock_timestamp()),
    (pg_current_wal_insert_lsn() - '0/0')::bigint
FROM (SELECT) AS always
LEFT JOIN pg_catalog.pg_replication_slots AS s ON s.slot_name = $2::text AND s.database = current_database()
LEFT JOIN pg_catalog.pg_stat_replication_slots AS c ON c.slot_name = s.slot_name::text
LEFT JOIN pg_catalog.pg_stat_activity AS a ON a.pid = s.active_pid AND a.state = 'active' AND starts_with(a.query, 'START_REPLICATION')
