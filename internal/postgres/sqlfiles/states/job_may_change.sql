-- Whether the job j may still change the dead letter d of its list. The letter must be open, and a replay
-- needs its payload. If it has failed again since the job began, it must still be in the job's group. A job
-- without a group names no cause, so it leaves every letter that was replayed since. A copy of the message
-- also renews last_failed_at, but changes no cause.
-- Index: decisions_message_id_id_idx.
(
    d.state = 'open'
    AND (d.redacted_at IS NULL OR j.action <> 'replay')
    AND CASE
        WHEN d.last_failed_at <= j.created_at THEN true
        WHEN j.filter ->> 'Group' <> '' THEN EXISTS (
            SELECT FROM semel.dead_letter_deltas(ARRAY[d.id]) AS g WHERE g.count > 0 AND lpad(to_hex(g.group_id), 12, '0') = j.filter ->> 'Group'
        )
        ELSE NOT EXISTS (
            SELECT
            FROM semel.decisions AS later
            WHERE later.message_id = d.message_id
                AND later.dead_letter_id = d.id
                AND later.action IN ('replay', 'reopen')
                AND later.decided_at > j.created_at
            OFFSET 0
        )
    END
)
