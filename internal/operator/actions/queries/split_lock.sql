-- Keeps Kafka sources from starting: each writes its offsets before its first delivery.
-- The timeout outlasts the time in which the server cancels an autovacuum.
-- Locks: partition_offsets, against all writes.
SET LOCAL lock_timeout = '3s';
LOCK TABLE semel.partition_offsets IN EXCLUSIVE MODE
