-- semel: oldest-binary 1
--
-- Records the shape of a message's payload. The column has no default, so the table is
-- not rewritten and its lock is short. NULL adds no bytes to a row.

ALTER TABLE semel.processed_messages ADD COLUMN variant text;

COMMENT ON COLUMN semel.processed_messages.variant IS 'The shape of the payload, such as a Stripe API version. Fingerprints of two different variants are not compared. NULL is unknown.';
