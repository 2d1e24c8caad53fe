-- Deletes letters closed before $3 and redacts those closed before $4 (NULL:
-- none). It handles at most $7 letters in blocks [$1, $2) for consumer $6
-- (NULL: all). With $5, an open letter counts as closed at its last failure.
-- Replaying letters stay. So do letters that the inbox refers to, which are the
-- only copy of their message. Returns the found, deleted and redacted counts; a
-- concurrent purge can lower the last two.
-- cmd/semel/queries/count_letter_purge.sql repeats these rules for a dry run.
-- Locks: the changed rows. A concurrently reopened letter has a new state or
-- time, so it stays.
-- Index: none, a TID range scan.
WITH old AS MATERIALIZED (
    SELECT
        d.ctid AS place,
        coalesce(c.closed_at < $3::timestamptz, false) AS is_over
    FROM semel.dead_letters AS d
    CROSS JOIN LATERAL (
        SELECT CASE d.state WHEN 'open' THEN d.last_failed_at ELSE d.resolved_at END AS closed_at
    ) AS c
    WHERE d.ctid >= $1
        AND d.ctid < $2
        AND (d.state IN ('resolved', 'discarded') OR ($5::bool AND d.state = 'open'))
        AND (c.closed_at < $3::timestamptz OR (c.closed_at < $4::timestamptz AND d.redacted_at IS NULL))
        AND ($6::int IS NULL OR d.consumer_id = $6)
        AND NOT EXISTS (
            SELECT
            FROM semel.inbox_messages AS i
            WHERE i.dead_letter_id = d.id
        )
    LIMIT $7
), deleted AS (
    DELETE FROM semel.dead_letters AS d
    WHERE d.ctid = ANY (ARRAY(SELECT old.place FROM old WHERE old.is_over))
        AND (d.state IN ('resolved', 'discarded') OR ($5::bool AND d.state = 'open'))
        AND CASE d.state WHEN 'open' THEN d.last_failed_at ELSE d.resolved_at END < $3::timestamptz
    RETURNING 1
), redacted AS (
    UPDATE semel.dead_letters AS d
    SET payload = NULL,
        header_values = NULL,
        redacted_at = clock_timestamp()
    WHERE d.ctid = ANY (ARRAY(SELECT old.place FROM old WHERE NOT old.is_over))
        AND (d.state IN ('resolved', 'discarded') OR ($5::bool AND d.state = 'open'))
        AND CASE d.state WHEN 'open' THEN d.last_failed_at ELSE d.resolved_at END < $4::timestamptz
    RETURNING 1
)
SELECT
    (SELECT count(*) FROM old),
    (SELECT count(*) FROM deleted),
    (SELECT count(*) FROM redacted);
