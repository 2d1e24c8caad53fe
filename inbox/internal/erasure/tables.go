package erasure

import (
	"cmp"
	"slices"
)

// This file describes each of Semel's tables for an erasure: the columns to search, the meaning of a match in
// each, the value that replaces it, and when a row is finished. The package comment defines these terms.

// table tells an erasure how to search and blank one table. Most fields are fragments of SQL, in which t is
// the row, and m has the consumer_id and message_id of the row's message. [newStatements] builds the
// statements from them.
type table struct {
	name string

	// primaryKey lists each column with its type.
	primaryKey []string
	columns    []column

	// owner is the name of the row's consumer, aggregate type or API, and example identifies the row to an operator.
	owner, example string

	// message is the id of the row's message. A row is finished when no consumer, relay or operator needs its
	// content any more, and only then may it be blanked. The row is not finished before that message is.
	message string

	// copyOf is the consumer's id and the message's id of the dead letter that the row copies, or two NULLs.
	copyOf string

	// follows is set if the table's rows are erased together with their message. It is the condition of the
	// partial index that finds them by message, or "true" if that index has all rows.
	follows string

	// finished is a further condition for blanking a row, and advice tells an operator how to meet it.
	finished, advice string

	// alsoSet has the assignments that accompany those of the columns.
	alsoSet string

	// awaitsActivity is set for the first table that must be read after the processes have written their activity.
	awaitsActivity bool
}

// role says what it means if a column names the person.
type role int

const (
	// label is the name of an operator or of infrastructure. It selects no row: a letter that Ann discarded is not hers.
	label role = iota

	// mention selects its row. The other rows of the message may be about other people.
	mention

	// identity selects all rows of the message.
	identity

	// orderingKey is an identity that is also compared with the person's keys.
	orderingKey

	// hashedKey is the hash of such a key, or unknownKey. It is not searched as a text.
	hashedKey
)

// column is a value that is searched.
type column struct {
	// name is empty for a value that only helps to select the row.
	name string
	role role

	// value is the content as bytea. It is NULL or empty once the column is blank.
	value string

	// keyID is the codec's key as bytea, or NULL, for a column that may be encoded.
	keyID string

	// blank replaces the content. If it is empty, the column stays.
	blank string
}

func utf8Of(sql string) string { return "convert_to(" + sql + ", 'UTF8')" }

// text, bytea and texts describe a column of the type text, bytea or text[]. By default a match selects only
// its row, and blanking sets the column to NULL. The methods of [column] change these defaults.
func text(name string) column { return bytea(name).reading(utf8Of("t." + name + "::text")) }

func bytea(name string) column {
	return column{name: name, role: mention, value: "t." + name, blank: "NULL"}
}

func texts(name string) column {
	return bytea(name).reading(utf8Of("array_to_string(t." + name + ", chr(10))"))
}

// linkedKey describes a message key that is stored outside the row's own key column, for example in a header
// or in the row's dead letter. It is searched, but not blanked through this column.
func linkedKey(sql string) column { return column{role: orderingKey, value: sql} }

// labels describes text columns with the role label. They are searched, but never blanked.
func labels(names ...string) (columns []column) {
	for _, name := range names {
		columns = append(columns, text(name).as(label).kept())
	}
	return columns
}

func (c column) as(r role) column            { c.role = r; return c }
func (c column) reading(sql string) column   { c.value = sql; return c }
func (c column) encodedBy(sql string) column { c.keyID = sql; return c }
func (c column) becomes(sql string) column   { c.blank = sql; return c }
func (c column) kept() column                { return c.becomes("") }

// replacedBy is like [column.becomes], for a text column that gets a placeholder such as 'erased'. The
// search reads that placeholder as NULL.
func (c column) replacedBy(literal string) column {
	return c.reading(utf8Of("nullif(t." + c.name + "::text, " + literal + ")")).becomes(literal)
}

const (
	consumerName = "(SELECT c.name FROM semel.consumers AS c WHERE c.id = t.consumer_id)"

	// never is the condition of a table whose rows leave it when they are finished.
	never = "false"

	finishMessage = `Their message is still running or requires action: see "semel show ID" and "semel calls list".`
)

// tables lists the tables in the order in which they are read. That order follows a message: a timer becomes
// a stored message, which leaves rows in the later tables. Events and edits come before the dead letters,
// because they are found through a letter's key, which the erasure then blanks.
func tables() []table {
	return append([]table{timers(), storedMessages(), events(), edits(), records(), letters(), activityOfMessages(), calls(), responses()}, smallTables()...)
}

// content returns the columns that events share with messages.
func content(blankPayload string) []column {
	return []column{
		// The key id is the last header, as msgrow.Payload.Mark writes it.
		bytea("payload").becomes(blankPayload).encodedBy("CASE WHEN right(t.header_tags, 1) = '*' THEN t.header_values[cardinality(t.header_values)] END"),
		bytea("header_values").reading("CASE WHEN t.header_values IS NOT NULL THEN (SELECT string_agg(v, chr(10)::bytea) FROM unnest(t.header_values) AS v) END"),
		texts("header_names"), text("header_tags"), text("correlation_id"), text("causation_id"), text("source"), text("content_type"),
	}
}

// envelope returns the other columns that stored messages share with dead letters.
func envelope() []column {
	return []column{
		text("message_text").as(identity), bytea("raw_id").as(identity), bytea("key").as(orderingKey),
		// If Config.Key has replaced the key, the first header has the received one. See msgrow.WithKey.
		linkedKey("CASE WHEN t.header_names[1] = 'semel-received-key' AND t.header_tags LIKE '+%' THEN t.header_values[1] END"),
		texts("errors").becomes("'{}'"), text("altered"),
		text("origin_transport"), text("origin_topic"), text("origin_position"), text("origin_exchange"), text("origin_routing_key"),
	}
}

func messageKey() []string { return []string{"consumer_id int", "message_id uuid"} }

func timers() table {
	return table{
		name: "timers", primaryKey: messageKey(), owner: consumerName, example: "t.seq",
		columns: []column{
			bytea("payload").encodedBy(utf8Of("t.key_id")), text("key_id"), text("message_text"), text("message_type"),
			text("correlation_id"), text("causation_id"), bytea("key").as(orderingKey), text("name"), text("traceparent"), text("tracestate"),
		},
		finished: never, advice: `Cancel these timers, or use "semel inbox remove -seq N".`,
	}
}

func storedMessages() table {
	return table{
		name: "inbox_messages", primaryKey: messageKey(), owner: consumerName, example: "t.seq",
		columns:  slices.Concat(content("NULL"), envelope(), []column{text("message_type"), text("waits_for")}),
		finished: never, advice: `Wait until these messages are handled, or use "semel inbox remove -seq N".`,
	}
}

func events() table {
	header := func(name string) string {
		return "semel.as_text(t.header_values[array_position(t.header_names, '" + name + "')])"
	}
	// With the inbox's Config.DeadLetterRoute, a dead letter is also written as an event. That event copies the
	// letter's payload, but lacks a key that Config.Key has derived. So the search follows the event's headers to
	// the letter, and reads the key there. ifCopy yields NULL for other events. It does so for the copy of a
	// mismatch too, because the id of a mismatch may be that of another person's message.
	ifCopy := func(sql string) string {
		return "CASE WHEN array_ndims(t.header_names) = 1 AND " + header("semel-reason") + " <> 'mismatch' THEN (" + sql + ") END"
	}
	consumerID, messageID := "semel.consumer_id("+header("semel-consumer")+")", "semel.message_id("+header("semel-original-id")+")"
	keyOfLetter := ifCopy(`
		SELECT d.key FROM semel.dead_letters AS d
		WHERE d.consumer_id = ` + consumerID + ` AND d.message_id = ` + messageID + `
			AND d.message_text = ` + header("semel-original-id") + ` AND d.reason <> 'mismatch'`)
	return table{
		name: "outbox", primaryKey: []string{"id uuid"}, owner: "t.aggregatetype", example: "t.id",
		columns: slices.Concat(
			content("substring(t.payload FOR 0)"), // NULL would be a tombstone
			[]column{text("aggregateid").as(orderingKey).replacedBy("'erased'"), linkedKey(keyOfLetter), text("last_error")},
			labels("aggregatetype", "type"),
		),
		copyOf: ifCopy(consumerID) + ", " + ifCopy(messageID),
		// Another aggregate id is another shard, so an event that a relay still needs must not change.
		finished: `coalesce(t.published_at, t.discarded_at) IS NOT NULL
			AND NOT EXISTS (SELECT FROM semel.archive_batches AS b WHERE b.done_at IS NULL AND t.id = ANY (b.event_ids))`,
		advice: `Let a relay publish or archive these events, or use "semel outbox discard". With Debezium, use "semel outbox purge -published-by".`,
	}
}

const decideLetter = `Use "semel dlq replay" or "semel dlq discard". Then resolve the message's calls: see "semel calls list".`

func edits() table {
	ofLetter := func(sql string) string {
		return "(SELECT " + sql + " FROM semel.dead_letters AS d WHERE d.id = t.dead_letter_id)"
	}
	return table{
		name: "dead_letter_edits", primaryKey: []string{"dead_letter_id bigint", "id bigint"}, example: "t.dead_letter_id",
		owner:    ofLetter("(SELECT c.name FROM semel.consumers AS c WHERE c.id = d.consumer_id)"),
		columns:  append(labels("edited_by"), bytea("payload").encodedBy(utf8Of("t.key_id")), text("key_id"), linkedKey(ofLetter("d.key"))),
		finished: ofLetter("d.state IN ('open', 'replaying')") + " IS NOT TRUE", advice: decideLetter,
		alsoSet: "redacted = true",
	}
}

// records describes processed_messages. Usually message_text is the id as the producer wrote it. But two
// kinds of record are recognised by that text, and an erasure must keep them recognisable:
//
//   - "alias of X" is the record of a second id of message X. It becomes "alias of (erased)".
//   - "replay of U" stays as it is, because U is only a UUID.
func records() table {
	const (
		// Both kinds of record have the outcome 2, superseded. See Identity.Alias and NewID in package attempt.
		isAlias  = "t.outcome = 2 AND starts_with(t.message_text, 'alias of ')"
		isReplay = "t.outcome = 2 AND t.message_text ~ '^replay of [0-9a-f-]{36}$'"
		aliasOf  = "nullif(substr(t.message_text, 10), '(erased)')"
	)
	return table{
		name: "processed_messages", primaryKey: messageKey(), owner: consumerName, example: "m.message_id",
		columns: append(labels("variant"), text("message_text").as(identity).
			reading(utf8Of("CASE WHEN "+isAlias+" THEN "+aliasOf+" WHEN "+isReplay+" THEN NULL ELSE t.message_text END")).
			becomes("CASE WHEN "+isAlias+" THEN 'alias of (erased)' END")),
		message: "CASE WHEN " + isAlias + " THEN semel.message_id(" + aliasOf + ") ELSE t.message_id END",
		follows: "true", advice: finishMessage,
		// The purge keeps an alias as long as the message that its text names. Without that text, it needs the message's time.
		alsoSet: `processed_at = greatest(t.processed_at, (
			SELECT p.processed_at FROM semel.processed_messages AS p
			WHERE ` + isAlias + ` AND p.consumer_id = t.consumer_id AND p.message_id = semel.message_id(` + aliasOf + `)))`,
	}
}

func letters() table {
	return table{
		name: "dead_letters", primaryKey: []string{"id bigint"}, owner: consumerName, example: "t.id",
		columns: slices.Concat(content("NULL"), envelope(), labels("message_type", "owner", "decided_by")),
		// A mismatch reuses the id of a message that may be another person's. Its own rows are under
		// deadletters.MismatchID, which the ELSE branch computes in SQL.
		message: `CASE WHEN t.reason <> 'mismatch' THEN t.message_id ELSE (
			SELECT encode(set_byte(set_byte(h, 6, (get_byte(h, 6) & 15) | 128), 8, (get_byte(h, 8) & 63) | 128), 'hex')::uuid
			FROM substring(sha256(int4send(16) || uuid_send(t.message_id) || int4send(8) || int8send(t.fingerprint)) FOR 16) AS h) END`,
		follows:  "t.reason <> 'mismatch'",
		finished: "t.state IN ('resolved', 'discarded') AND NOT EXISTS (SELECT FROM semel.inbox_messages AS i WHERE i.dead_letter_id = t.id)",
		advice:   decideLetter,
		// A redacted letter cannot be replayed. Setting this column also fires the triggers that blank the letter's
		// edits, and the error bodies of its calls.
		alsoSet: "redacted_at = coalesce(t.redacted_at, clock_timestamp())",
		// A letter's keys lead to the activity of its message, so they must stay until the running processes have
		// written that activity. See [run.awaitActivity].
		awaitsActivity: true,
	}
}

func activityOfMessages() table {
	return table{
		name: "activity_messages", primaryKey: []string{"message_id uuid", "consumer_id int", "id bigint"}, owner: consumerName, example: "t.message_id",
		columns: append(labels("message_type"), text("message_text").as(identity), bytea("key").as(orderingKey), text("correlation_id"), text("error")),
		// If two messages have shared an id, the row may be about either.
		message: `CASE WHEN t.outcome NOT IN ('duplicate', 'mismatch') AND NOT EXISTS (
			SELECT FROM semel.dead_letters AS d
			WHERE d.consumer_id = t.consumer_id AND d.message_id = t.message_id AND d.reason = 'mismatch') THEN t.message_id END`,
		follows: "true", advice: finishMessage,
	}
}

// unknownKey is the value that the search reads for a call that holds a provider's answer but no key_hash.
// The person's keys cannot find such a call, so the report advises the operator to search by text.
const unknownKey = "?"

func calls() table {
	const keyHash = `CASE WHEN t.key_hash IS NOT NULL THEN int8send(nullif(t.key_hash, 0))
		WHEN length(t.result) > 0 OR length(t.error_body) > 0 OR t.error <> 'erased' THEN '` + unknownKey + `' END`
	return table{
		name: "calls", primaryKey: append(messageKey(), "step text"), owner: consumerName, example: "t.message_id",
		columns: append(labels("resolved_by"),
			text("message_text").as(identity), text("step").kept(), text("idempotency_key").kept(),
			bytea("key_hash").as(hashedKey).reading(keyHash).becomes("0"),
			bytea("result").encodedBy(utf8Of("t.result_codec")), text("result_codec"),
			bytea("error_body").encodedBy(utf8Of("t.error_body_codec")), text("error_body_codec"),
			text("error").replacedBy("'erased'"), // without an error, a handler would get an empty result as a success
		),
		message: "t.message_id", follows: "true", advice: finishMessage, alsoSet: "error_body_at = NULL",
	}
}

func responses() table {
	// empty is a stored response without headers and body. NULL cannot serve as the blank value, because
	// every release would then answer a repeated request with status 500.
	const empty = "chr(10)::bytea"
	return table{
		name: "responses", primaryKey: []string{"idempotency_key text", "scope bytea", "api text"}, owner: "t.api",
		columns: append(labels("api", "route"),
			text("idempotency_key").kept(), bytea("scope").as(orderingKey).kept(), text("response_codec"),
			bytea("response").reading("nullif(t.response, "+empty+")").becomes(empty).encodedBy(utf8Of("t.response_codec")),
		),
	}
}

func smallTables() []table {
	byNumber, byUUID := []string{"id bigint"}, []string{"id uuid"}
	return []table{
		{
			name: "key_versions", primaryKey: []string{"consumer_id int", "key_id uuid"}, owner: consumerName,
			columns: append(labels("kind"), bytea("key").as(orderingKey).becomes("''")),
		},
		{name: "decisions", primaryKey: byNumber, owner: consumerName, example: "t.id", columns: append(labels("decided_by", "db_role"), text("detail"))},
		{
			name: "dead_letter_jobs", primaryKey: byNumber, owner: "t.filter ->> 'Consumer'", example: "t.id",
			columns:  append(labels("decided_by", "stopped_by", "owner"), text("filter").replacedBy("'{}'")),
			finished: "t.state = 'done'", advice: `Let these jobs finish: see "semel dlq jobs".`,
		},
		{name: "consumers", primaryKey: []string{"id int"}, owner: "t.name", columns: append(labels("name", "settings", "paused_by"), text("pause_reason"))},
		{
			name: "activity_pauses", primaryKey: []string{"process_id uuid", "number bigint"},
			columns: []column{text("dependency").kept(), text("error").becomes("''")},
		},
		{
			name: "activity_alarms", primaryKey: []string{"consumer text", "kind text", "subject text", "reason text"}, owner: "t.consumer",
			columns: append(labels("consumer", "reason"), text("subject").kept(), text("detail").becomes("''")),
		},
		{name: "activity_outbox", primaryKey: []string{"minute timestamptz", "aggregatetype text"}, columns: labels("aggregatetype")},
		{name: "activity_processes", primaryKey: byUUID, columns: labels("name", "version", "in_broker")},
		{name: "dead_letter_kinds", primaryKey: byNumber, columns: labels("message_type", "owner")},
		{name: "relays", primaryKey: byUUID, columns: labels("name")},
		{name: "outbox_destination", primaryKey: []string{"only_row boolean"}, columns: labels("destination", "moving_to")},
		{name: "archive_batches", primaryKey: byUUID, columns: labels("object")},
		{name: "losses", primaryKey: byUUID, columns: labels("source", "topic", "topic_id", "decided_by")},
		{
			name: "partition_offsets", primaryKey: []string{"consumer_id int", "source text", "topic text", "topic_id text", "partition int"},
			columns: labels("source", "topic", "topic_id", "cluster_id"),
		},
	}
}

// isWritten reports whether an erasure may update the table.
func (t *table) isWritten() bool {
	return t.finished != never && slices.ContainsFunc(t.columns, func(c column) bool { return c.blank != "" })
}

// adviceOrDefault tells an operator how the table's unfinished rows get finished.
func (t *table) adviceOrDefault() string {
	return cmp.Or(t.advice, "Another transaction was using these rows.")
}
