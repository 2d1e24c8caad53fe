-- Returns a row if a message must wait, because its key has a stored message before seq $3. This is a
-- separate statement after the claim, so that it sees the commits that the claim has waited for.
--
-- A session keeps the plan that it made while the inbox was empty, when a scan cost nothing. The join
-- prevents that plan: it would have to sort 1,000 rows, while the index has the order. LIMIT ends
-- the join at its first row. Turning enable_seqscan off and on would cost two statements for each message.
-- Locks: nothing. Index: inbox_messages_consumer_id_key_hash_seq_idx.
SELECT
FROM semel.inbox_messages
CROSS JOIN (SELECT generate_series(1, 1000)) AS repeated
WHERE consumer_id = $1
    AND key_hash = $2
    AND seq < $3
ORDER BY seq
LIMIT 1
