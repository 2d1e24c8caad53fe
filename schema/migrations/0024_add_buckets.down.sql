-- Forgets which buckets each consumer owns. The decisions on splits stay.

ALTER TABLE semel.consumers
    DROP COLUMN bucket_first,
    DROP COLUMN bucket_last,
    DROP COLUMN bucket_count;
