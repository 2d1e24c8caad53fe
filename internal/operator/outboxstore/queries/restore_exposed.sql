-- Reports whether a permanent slot may be the publisher of the outbox in schema $1.
-- That is so if no relay runs, or if a publication other than the relay's, $2, lists
-- the outbox by name. Beside a relay, a publication of all tables serves another purpose.
-- Locks: nothing. Reads the catalog and the tiny table of relays.
SELECT NOT EXISTS (SELECT FROM semel.relays AS l WHERE l.alive_until > clock_timestamp())
    OR EXISTS (
        SELECT
        FROM pg_catalog.pg_publication AS p
        JOIN pg_catalog.pg_publication_rel AS r ON r.prpubid = p.oid
        WHERE r.prrelid = format('%I.outbox', $1::text)::regclass
          AND p.pubinsert
          AND p.pubname <> $2::text
    )
