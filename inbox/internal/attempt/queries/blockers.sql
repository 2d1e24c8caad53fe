-- Describes the sessions that the session $1 waits for, or returns an empty string.
-- The query text is left out: it may contain a payload.
-- Locks: nothing.
SELECT coalesce(string_agg(concat_ws(', ',
    CASE WHEN b.pid = 0 THEN 'a prepared transaction (see pg_prepared_xacts)' ELSE 'pid ' || b.pid END,
    'user ' || a.usename,
    'application ' || nullif(a.application_name, ''),
    'client ' || host(a.client_addr),
    a.state,
    'transaction began ' || date_trunc('second', a.xact_start)
), '; '), '')
FROM unnest(pg_blocking_pids($1)) AS b (pid)
LEFT JOIN pg_stat_activity AS a ON a.pid = b.pid
