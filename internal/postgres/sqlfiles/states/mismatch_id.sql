-- The id under which the mismatch in the dead letter d runs: the hash of its id and fingerprint.
-- It is spelled out, because the role may lack EXECUTE on the schema's functions.
(
    SELECT encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
    FROM substring(sha256(int4send(16) || uuid_send(d.message_id) || int4send(8) || int8send(d.fingerprint)) FOR 16) AS h
)
