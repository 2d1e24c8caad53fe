-- The conditions of a dlq.Filter on the row k. An empty parameter matches all.
AND (@consumer::text = '' OR k.consumer_id = semel.consumer_id(@consumer))
AND (@state::text = '' OR k.state = @state)
AND (@reason::text = '' OR k.reason = @reason)
AND (@type::text = '' OR k.message_type = @type)
AND (@owner::text = '' OR k.owner = @owner)
AND (NOT @unowned::bool OR coalesce(k.owner, '') = '')
