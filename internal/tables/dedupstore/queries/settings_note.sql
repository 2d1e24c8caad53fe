-- Records the settings of consumer $1 if they have changed or are over a day
-- old. A time in the future comes from another server's clock and counts as
-- old.
-- With $3 the commit waits for no standby, so a consumer can start while that is unavailable.
-- The next commit that waits carries the settings along.
-- With $4 it keeps a strict ordering, also one that is recorded while it waits for the row.
-- If $2 has a default retention, it keeps a longer retention in the same way. A negative one means forever.
-- Locks: the consumer's row, which no claim takes. Index: consumers_pkey.
UPDATE semel.consumers AS c
SET settings = $2::jsonb
        || CASE
            WHEN $4::boolean AND c.settings ->> 'ordering' IN ('strict', 'via_inbox')
            THEN jsonb_build_object('ordering', c.settings -> 'ordering')
            ELSE '{}'
        END
        || CASE
            WHEN $2::jsonb -> 'default_retention' IS NOT NULL
                AND jsonb_typeof(c.settings -> 'retention') = 'number'
                AND c.settings -> 'retention' NOT BETWEEN '0' AND $2::jsonb -> 'default_retention'
            THEN jsonb_build_object('retention', c.settings -> 'retention')
            ELSE '{}'
        END,
    settings_at = clock_timestamp()
WHERE c.id = $1
  AND (
      c.settings IS DISTINCT FROM $2::jsonb
          || CASE
              WHEN $4::boolean AND c.settings ->> 'ordering' IN ('strict', 'via_inbox')
              THEN jsonb_build_object('ordering', c.settings -> 'ordering')
              ELSE '{}'
          END
          || CASE
              WHEN $2::jsonb -> 'default_retention' IS NOT NULL
                  AND jsonb_typeof(c.settings -> 'retention') = 'number'
                  AND c.settings -> 'retention' NOT BETWEEN '0' AND $2::jsonb -> 'default_retention'
              THEN jsonb_build_object('retention', c.settings -> 'retention')
              ELSE '{}'
          END
      OR c.settings_at IS NULL
      OR c.settings_at NOT BETWEEN clock_timestamp() - interval '1 day' AND clock_timestamp()
  )
RETURNING CASE WHEN $3::boolean AND pg_catalog.current_setting('synchronous_standby_names') <> '' THEN pg_catalog.set_config('synchronous_commit', 'local', true) END IS NOT NULL
