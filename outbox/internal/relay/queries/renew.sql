-- Renews the leases and the registration of relay $1, named $2, for at least $3 and at most $4.
-- A delayed short renewal must not shorten a long one, on which the relay relies.
-- It deletes other relays that expired long ago or were manually set to never expire.
-- It returns the leases, their epochs, and the live relays as in members.sql.
-- Locks: the leases and then the relay's row, as in leave.sql; the rows of dead relays.
WITH renewed AS (
    UPDATE semel.relay_leases AS l
    SET expires_at = least(greatest(l.expires_at, clock_timestamp() + $3::interval), clock_timestamp() + $4::interval)
    WHERE l.owner = $1
    RETURNING l.lo, l.epoch
), registered AS (
    INSERT INTO semel.relays AS r (id, name, alive_until)
    VALUES ($1, $2, clock_timestamp() + $3::interval)
    ON CONFLICT (id) DO UPDATE
    SET alive_until = least(greatest(r.alive_until, excluded.alive_until), clock_timestamp() + $4::interval)
    RETURNING r.id
), deleted AS (
    DELETE FROM semel.relays AS r
    WHERE r.id = ANY (ARRAY(
        SELECT d.id
        FROM semel.relays AS d
        WHERE d.id <> $1
          AND (d.alive_until < clock_timestamp() - interval '1 day' OR d.alive_until > clock_timestamp() + interval '366 days')
        FOR UPDATE SKIP LOCKED
    ))
)
SELECT
    array_agg(n.lo),
    array_agg(n.epoch),
    ARRAY(
        SELECT id FROM registered
        UNION
        SELECT id FROM semel.relays WHERE alive_until > clock_timestamp()
        ORDER BY id
    )
FROM renewed AS n
