-- The conditions of a Filter on the row k. An empty parameter matches all.
-- It is no statement: it replaces the comment with its name in other files.
AND ($1::text = '' OR k.consumer_id = semel.consumer_id($1))
AND ($2::text = '' OR k.state = $2)
AND ($3::text = '' OR k.reason = $3)
AND ($4::text = '' OR k.message_type = $4)
AND ($5::text = '' OR k.owner = $5)
AND (NOT $6::bool OR coalesce(k.owner, '') = '')
