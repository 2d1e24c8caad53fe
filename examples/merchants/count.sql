-- Counts the approval outcomes from the tables and the topic's records.
-- $1: the merchants that the endpoint reported as approved.
--
-- An approved merchant has one event on the topic, one configuration and one
-- index entry. Copies of an event count once.
--
-- lost: approved merchants that lack one of the three, and confirmed approvals
-- that are not in the table.
--
-- doubled: extra events, configurations and entries, including all those of
-- merchants that are not approved.
WITH approval AS (
    SELECT id AS merchant_id, 1 AS approvals
    FROM merchants
    WHERE status = 'approved'
), event AS (
    SELECT merchant_id, count(DISTINCT message) AS events
    FROM topic_records
    GROUP BY merchant_id
), configuration AS (
    SELECT merchant_id, count(*) AS configs
    FROM configurations
    GROUP BY merchant_id
), entry AS (
    SELECT merchant_id, count(*) AS entries
    FROM search_index
    GROUP BY merchant_id
), merchant AS (
    SELECT coalesce(approvals, 0) AS approvals,
           coalesce(events, 0)    AS events,
           coalesce(configs, 0)   AS configs,
           coalesce(entries, 0)   AS entries,
           merchant_id
    FROM approval
    FULL JOIN event USING (merchant_id)
    FULL JOIN configuration USING (merchant_id)
    FULL JOIN entry USING (merchant_id)
), confirmed AS (
    SELECT unnest($1::text[]) AS merchant_id
)
SELECT coalesce(sum(approvals), 0)::bigint                                                   AS approvals,
       coalesce(sum(events), 0)::bigint                                                      AS published,
       coalesce(sum(configs), 0)::bigint                                                     AS configs,
       coalesce(sum(entries), 0)::bigint                                                     AS indexed,
       (count(*) FILTER (WHERE approvals = 1 AND least(events, configs, entries) = 0)
        + (SELECT count(*) FROM confirmed WHERE merchant_id NOT IN (SELECT merchant_id FROM approval)))::bigint AS lost,
       coalesce(sum(greatest(events - approvals, 0)
                    + greatest(configs - approvals, 0)
                    + greatest(entries - approvals, 0)), 0)::bigint                          AS doubled,
       (SELECT count(*) FROM topic_records)                                                  AS records,
       (SELECT coalesce(sum(calls), 0)::bigint FROM idempotency_keys)                        AS calls,
       (SELECT coalesce(sum(attempts), 0)::bigint FROM semel.outbox)                         AS attempts,
       (SELECT count(*) FROM semel.dead_letters)                                             AS dead
FROM merchant
