-- Returns two times of consumer $1, in microseconds. 0: there is none.
-- The first is the time for which its webhook providers may send copies.
-- The second is the retention that its processes have recorded. It is negative for "forever", which
-- includes times near the limit of a Go duration.
-- Locks: nothing. Index: consumers_pkey.
SELECT
    coalesce(extract(epoch FROM max(c.provider_retention)) * 1000000, 0)::bigint,
    coalesce(max(CASE
        WHEN c.settings -> 'retention' BETWEEN '0' AND '9000000000' THEN floor((c.settings -> 'retention')::numeric)
        WHEN jsonb_typeof(c.settings -> 'retention') = 'number' THEN -1
    END) * 1000000, 0)::bigint
FROM semel.consumers AS c
WHERE c.id = $1
