-- At most $2 requests with the idempotency key $1, in the order of the index. Many accounts may use one key.
-- Locks: nothing. Index: responses_pkey.
SELECT
    api, scope, route, coalesce(status, 0), coalesce(octet_length(response), 0), coalesce(response_codec, ''),
    timestamptz_send(created_at), timestamptz_send(keep_until)
FROM semel.responses
WHERE idempotency_key = $1::text
ORDER BY scope, api
LIMIT $2::int
