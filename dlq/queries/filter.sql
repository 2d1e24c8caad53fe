-- The conditions of a Filter on the row k. An empty parameter matches all.
-- It is no statement: it replaces the comment with its name in other files.
AND (@consumer::text = '' OR k.consumer_id = semel.consumer_id(@consumer))
AND (@state::text = '' OR k.state = @state)
AND (@reason::text = '' OR k.reason = @reason)
AND (@type::text = '' OR k.message_type = @type)
AND (@owner::text = '' OR k.owner = @owner)
AND (NOT @unowned::bool OR coalesce(k.owner, '') = '')
