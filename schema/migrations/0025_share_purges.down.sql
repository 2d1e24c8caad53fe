-- Forgets the open requests to purge. Each consumer purges its own records again.

ALTER TABLE semel.consumers
    DROP COLUMN purge_cutoff;
