-- The cutoff of a row's consumer in a purge of package dedup: its own among the consumers
-- $5 and their cutoffs $6, or else $3. No cutoff is later than $3.
coalesce(($6::timestamptz[])[array_position($5::int[], consumer_id)], $3::timestamptz)
