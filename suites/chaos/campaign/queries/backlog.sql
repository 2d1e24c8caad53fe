-- Counts unfinished work: long-delayed messages, other inbox messages, journal
-- entries, and undecided dead letters.
SELECT
    count(*) FILTER (WHERE delayed),
    count(*) FILTER (WHERE NOT delayed),
    (SELECT count(*) FROM semel.attempt_journal),
    (SELECT count(*) FROM semel.dead_letters WHERE state IN ('open', 'replaying'))
FROM semel.inbox_messages
CROSS JOIN LATERAL (
    SELECT lease_owner IS NULL AND coalesce(ready_at > clock_timestamp() + interval '1 minute', false) AS delayed
) AS d
