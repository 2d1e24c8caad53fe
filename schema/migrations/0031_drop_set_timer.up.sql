-- semel: oldest-binary 1
--
-- The function set_timer goes. Programs since schema 28 call schedule_timer instead.
-- It locks no table.

DROP FUNCTION semel.set_timer(int, text, uuid, text, text, timestamptz, bigint, text, text, text, text, bytea);
