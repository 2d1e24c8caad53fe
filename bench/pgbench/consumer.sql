-- The handwritten consumer's transaction, for pgbench. The ids increase across
-- all clients, as UUIDv7 ids do, so the index grows at one end.
\set n :n + 1
\set id :n * 16 + :client_id
\set account random(1, 10000)
BEGIN;
INSERT INTO handled (consumer_id, message_id) VALUES (:consumer, lpad((:id)::text, 32, '0')::uuid) ON CONFLICT DO NOTHING;
UPDATE accounts SET balance = balance + 1 WHERE id = :account;
COMMIT;
