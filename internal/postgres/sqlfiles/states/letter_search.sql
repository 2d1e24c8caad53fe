-- The conditions of a dlq.Filter that need the row k of dead_letters itself. Index: dead_letters_key_id_idx for a key.
AND (@key::bytea = '' OR substring(k.key FOR 255) = substring(@key::bytea FOR 255) AND k.key = @key)
AND (@since::timestamptz IS NULL OR k.last_failed_at >= @since)
AND (@until::timestamptz IS NULL OR k.last_failed_at < @until)
