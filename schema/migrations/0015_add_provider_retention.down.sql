-- Forgets how long webhook providers may send copies. The default retention is 14 days again.

ALTER TABLE semel.consumers
    DROP COLUMN provider_retention;
