-- Forgets which consumers are retired, and those whose activity is purged. The decisions stay.

DROP FUNCTION semel.activity_figures_purged() CASCADE;
DROP FUNCTION semel.activity_processes_purged() CASCADE;

ALTER TABLE semel.consumers
    DROP COLUMN ran_until,
    DROP COLUMN counted_at,
    DROP COLUMN counted_backlog,
    DROP COLUMN retired_at;
