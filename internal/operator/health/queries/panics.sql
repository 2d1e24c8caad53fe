-- Counts the messages of consumer $1, named $2, that began to fail after its last success, and whose
-- handler has panicked. It returns one of their errors. Among the candidates that $3 bounds, it
-- reads at most 100 errors, because those hold stacks.
-- Successes are written later than failures. So a message counts only when each live process has
-- reported since. The last success must be 5 seconds older than that, because a report takes time.
-- Locks: nothing. Index: inbox_messages_consumer_id_ready_at_idx, activity_processes_consumer_id_idx, activity_alarms_pkey.
WITH known AS MATERIALIZED (
    SELECT
        coalesce(min(p.seen_at) FILTER (WHERE p.stopped_at IS NULL AND p.seen_at > now() - interval '35 seconds'), max(p.seen_at)) AS reported_at,
        coalesce((
            SELECT a.seen_at
            FROM semel.activity_alarms AS a
            WHERE (a.consumer, a.kind, a.subject, a.reason) = ($2::text, 'no_effect', '', '')
        ), '-infinity') AS succeeded_at
    FROM semel.activity_processes AS p
    WHERE p.consumer_id = $1::int
), scanned AS (
    SELECT i.first_failed_at, i.errors
    FROM /* states/retry_candidates.sql */ AS i
), failed AS (
    SELECT left(l.errors[1], 1000) AS error
    FROM known AS k
    JOIN scanned AS l ON l.first_failed_at BETWEEN k.succeeded_at AND k.reported_at
    WHERE k.succeeded_at < k.reported_at - interval '5 seconds'
    LIMIT 100
)
SELECT count(*), coalesce(min(error), '')
FROM failed
WHERE starts_with(error, 'handler panicked: ') -- the text of inbox.PanicError
