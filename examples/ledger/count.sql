-- Counts the posting outcomes from the tables and the topic's records.
-- $1: the number of postings that the writer saw committed.
--
-- A fact is an account entry or an order change, identified by its sequence
-- number. Each fact has one event on the topic. Copies share the event's id, so
-- consumers recognize them and they count once.
--
-- lost: facts without an event, and the events of committed postings that are
-- missing.
--
-- doubled: extra events per fact, and events without a fact.
--
-- reordered: events whose first copy follows a later event of the same
-- aggregate.
--
-- off: postings without two opposite legs of the right amount. Also accounts
-- whose balance or sequence does not match their entries.
WITH fact AS (
    SELECT kind, aggregate, version, count(*) AS times
    FROM (
        SELECT 'account' AS kind, account AS aggregate, sequence AS version
        FROM entries
        UNION ALL
        SELECT 'order', o.id, s.version
        FROM orders AS o
        CROSS JOIN LATERAL generate_series(1, o.sequence) AS s (version)
    ) AS f
    GROUP BY kind, aggregate, version
), event AS (
    SELECT kind, aggregate, version, message, min(place) AS place
    FROM topic_records
    GROUP BY kind, aggregate, version, message
), emitted AS (
    SELECT kind, aggregate, version, count(*) AS times
    FROM event
    GROUP BY kind, aggregate, version
), compared AS (
    SELECT coalesce(sum(greatest(coalesce(f.times, 0) - coalesce(t.times, 0), 0)), 0)::bigint AS lost,
           coalesce(sum(greatest(coalesce(t.times, 0) - coalesce(f.times, 0), 0)), 0)::bigint AS doubled
    FROM fact AS f
    FULL JOIN emitted AS t USING (kind, aggregate, version)
), behind AS (
    SELECT version < lag(version) OVER (PARTITION BY kind, aggregate ORDER BY place) AS earlier
    FROM event
), leg AS (
    SELECT posting, count(*) AS legs, sum(amount) AS sum, max(amount) AS amount
    FROM entries
    GROUP BY posting
), turnover AS (
    SELECT account, count(*) AS entries, sum(amount) AS amount
    FROM entries
    GROUP BY account
), booked AS (
    SELECT count(p.id) AS postings,
           count(*) FILTER (WHERE l.legs IS DISTINCT FROM 2 OR l.sum IS DISTINCT FROM 0 OR l.amount IS DISTINCT FROM p.amount) AS off
    FROM postings AS p
    FULL JOIN leg AS l ON l.posting = p.id
), balanced AS (
    SELECT count(*) FILTER (
        WHERE a.balance IS DISTINCT FROM a.opening + coalesce(t.amount, 0)
           OR a.sequence IS DISTINCT FROM coalesce(t.entries, 0)
    ) AS off
    FROM accounts AS a
    FULL JOIN turnover AS t ON t.account = a.id
), sent AS (
    SELECT count(*) AS written,
           count(published_at) AS published,
           coalesce(sum(attempts), 0)::bigint AS attempts,
           coalesce(extract(epoch FROM max(published_at) - min(published_at)), 0)::float8 AS seconds,
           coalesce(percentile_cont(ARRAY[0.5, 0.99, 1]) WITHIN GROUP (ORDER BY extract(epoch FROM published_at - created_at)), '{0,0,0}')::float8[] AS lag
    FROM semel.outbox
)
SELECT booked.postings,
       sent.written,
       sent.published,
       sent.attempts,
       sent.seconds,
       sent.lag,
       (SELECT count(*) FROM topic_records)                     AS records,
       (SELECT count(*) FROM event)                             AS events,
       compared.lost + 3 * greatest($1 - booked.postings, 0)    AS lost,
       compared.doubled                                         AS doubled,
       (SELECT count(*) FROM behind WHERE earlier)              AS reordered,
       booked.off + balanced.off                                AS off
FROM booked, sent, compared, balanced
