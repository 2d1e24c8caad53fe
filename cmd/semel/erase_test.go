package main_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

const (
	contentColumns  = " payload header_names header_values header_tags correlation_id causation_id source content_type "
	envelopeColumns = " message_text raw_id key errors altered origin_transport origin_topic origin_position origin_exchange origin_routing_key "
)

// textClasses classifies the columns of one table that can hold text.
type textClasses struct {
	// blanked columns lose their text. unfinished ones belong to rows that are never finished.
	blanked, unfinished string

	// naming columns stay, and select their row. labels stay, and must not select it.
	naming, labels string

	// fixed columns hold only Semel's own words and hashes.
	fixed string

	// row has the values that make a row valid and finished.
	row map[string]string
}

// classesOfText must list every such column. The erasure's own list is in inbox/internal/erasure/tables.go.
var classesOfText = map[string]textClasses{
	"processed_messages": {blanked: "message_text", labels: "variant", row: map[string]string{"outcome": "1"}},
	"inbox_messages":     {unfinished: contentColumns + envelopeColumns + "message_type waits_for"},
	"timers":             {unfinished: "payload message_text message_type correlation_id causation_id key_id key name traceparent tracestate"},
	"dead_letters": {
		blanked: contentColumns + envelopeColumns, labels: "message_type owner decided_by", fixed: "reason state",
		row: map[string]string{"state": "'resolved'", "resolved_at": "now()"},
	},
	"dead_letter_edits": {blanked: "payload key_id", labels: "edited_by"},
	"calls": {
		blanked: "message_text result result_codec error error_body error_body_codec", naming: "step idempotency_key", labels: "resolved_by",
		row: map[string]string{"state": "2"},
	},
	"responses":         {blanked: "response response_codec", naming: "idempotency_key scope", labels: "api route"},
	"key_versions":      {blanked: "key", labels: "kind"},
	"outbox":            {blanked: contentColumns + "aggregateid last_error", labels: "aggregatetype type", row: map[string]string{"published_at": "now()"}},
	"activity_messages": {blanked: "message_text key correlation_id error", labels: "message_type", fixed: "outcome"},
	"activity_pauses":   {blanked: "error", naming: "dependency", fixed: "cause"},
	"activity_alarms":   {blanked: "detail", naming: "subject", labels: "consumer reason", fixed: "kind"},
	"decisions":         {blanked: "detail", labels: "decided_by db_role", fixed: "action"},
	"dead_letter_jobs": {
		blanked: "filter", labels: "decided_by stopped_by owner", fixed: "action state cause filter_hash selection_hash",
		row: map[string]string{"action": "'replay'", "state": "'done'"},
	},
	"consumers":             {blanked: "pause_reason", labels: "name settings paused_by"},
	"dead_letter_kinds":     {labels: "message_type owner", fixed: "reason state"},
	"dead_letter_job_items": {fixed: "result"},
	"activity_outbox":       {labels: "aggregatetype"},
	"activity_processes":    {labels: "name version in_broker"},
	"relays":                {labels: "name"},
	"outbox_destination":    {labels: "destination moving_to"},
	"archive_batches": {labels: "object", fixed: "sha256", row: map[string]string{
		"archived_at": "now()", "retain_until": "now()", "done_at": "now()", "first_seq": "1", "last_seq": "1", "events": "1",
	}},
	"losses": {
		labels: "source topic topic_id decided_by", fixed: "decision",
		row: map[string]string{"partition": "1", "from_offset": "1", "to_offset": "2", "decision": "NULL"},
	},
	"partition_offsets": {labels: "source topic topic_id cluster_id"},
	"schema_migrations": {fixed: "name"},
}

// Each column that can hold users' text gets a row with the marker cus_1 in that column alone. Its other
// columns hold further data of the same person. Two more rows belong to customers with similar ids.
func TestErase_Marker(t *testing.T) {
	t.Parallel()

	m := &markedSchema{DB: pgtest.New(t)}
	m.readColumns(t)
	m.exec(t, `ALTER TABLE outbox_destination DROP CONSTRAINT outbox_destination_pkey`) // it allows only one row
	page, err := os.ReadFile("../../docs/operating/personal-data.md")
	require.NoError(t, err)
	blanked, unfinished, kept := map[string]int{}, map[string]int{}, map[string]int{}
	left := map[string]int{}
	for _, c := range m.columns {
		classes, place := classesOfText[c.Table], c.Table+"."+c.Name
		filler := "private"
		switch {
		case !c.HoldsText || c.isIn(classes.fixed):
			continue
		case c.isIn(classes.blanked):
			blanked[c.Table]++
		case c.isIn(classes.unfinished):
			unfinished[c.Table]++
			left[place], filler = 1, "stays"
		case c.isIn(classes.naming):
			blanked[c.Table]++
			left[place], kept[place] = 1, 1
		case c.isIn(classes.labels):
			left[place], kept[place], filler = 1, 1, "stays"
		default:
			require.Fail(t, "a column that can hold text is not classified", place)
		}
		if kept[place] > 0 && !strings.HasSuffix(c.Name, "_by") {
			require.Regexp(t, "`"+c.Table+"`[^;|]*`"+c.Name+"`", string(page), "the page must list %s", place)
		}
		m.insert(t, c, "cus_1", filler)
		m.insert(t, c, "cus_10", "stays")
		m.insert(t, c, "cus_1-2", "stays")
	}
	m.exec(t, `INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT consumer_id, message_id, 1 FROM calls`)
	m.exec(t, `SELECT index_dead_letters(1000, 0)`) // copies two labels of the letters
	for _, place := range []string{"dead_letter_kinds.message_type", "dead_letter_kinds.owner"} {
		left[place], kept[place] = 2, 2
	}
	all, others := m.dump(t, ""), m.dump(t, "stays")

	preview := m.erase(t, 1)
	require.Equal(t, all, m.dump(t, ""))
	report := m.erase(t, 2, "-yes")

	require.Equal(t, left, m.placesOf(t, `cus_1(?![0-])`))
	require.Empty(t, m.placesOf(t, "private"))
	require.Equal(t, others, m.dump(t, "stays"))
	require.Equal(t, [3]map[string]int{blanked, unfinished, kept}, report)
	require.Equal(t, report, preview)
	require.Equal(t, [3]map[string]int{{}, unfinished, kept}, m.erase(t, 2, "-yes"))
}

// markedSchema fills and reads all tables by their catalog.
type markedSchema struct {
	*pgtest.DB
	columns []catalogColumn
	rows    int
}

type catalogColumn struct {
	Table, Name, Type   string
	HoldsText, Required bool
}

func (c catalogColumn) isIn(names string) bool { return slices.Contains(strings.Fields(names), c.Name) }

func (m *markedSchema) readColumns(t *testing.T) {
	t.Helper()
	rows, err := m.Pool.Query(t.Context(), `
		SELECT c.relname::text, a.attname::text, y.typname::text,
			y.typcategory NOT IN ('B', 'D', 'N', 'T') AND y.typname NOT IN ('uuid', '_uuid'),
			a.attnotnull AND NOT a.atthasdef AND a.attidentity = ''
		FROM pg_class AS c JOIN pg_attribute AS a ON a.attrelid = c.oid JOIN pg_type AS y ON y.oid = a.atttypid
		WHERE c.relnamespace = current_schema()::regnamespace AND c.relkind IN ('r', 'p', 'm') AND a.attnum > 0
		ORDER BY 1, 2`)
	require.NoError(t, err)
	m.columns, err = pgx.CollectRows(rows, pgx.RowToStructByPos[catalogColumn])
	require.NoError(t, err)
}

func (m *markedSchema) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := m.Pool.Exec(t.Context(), sql)
	require.NoError(t, err, sql)
}

// insert adds a row with marker in one column, and filler in the others that an erasure may blank.
func (m *markedSchema) insert(t *testing.T, marked catalogColumn, marker, filler string) {
	t.Helper()
	m.rows++
	classes, values := classesOfText[marked.Table], map[string]string{}
	for _, c := range m.columns {
		number := fmt.Sprint(1000 + m.rows)
		switch isCodec := c.HoldsText && c.isIn("key_id result_codec error_body_codec response_codec"); {
		case c == marked:
			values[c.Name] = literalOf(c.Type, marker)
		case c.Table != marked.Table || isCodec: // a codec would hide the marker
		case c.isIn(classes.blanked + " " + classes.unfinished):
			values[c.Name] = literalOf(c.Type, filler+number)
		case c.HoldsText || c.Required:
			values[c.Name] = literalOf(c.Type, number)
		}
	}
	maps.Copy(values, classes.row)
	var names, literals []string
	for name, literal := range values {
		names, literals = append(names, name), append(literals, literal)
	}
	m.exec(t, fmt.Sprintf(`INSERT INTO %s (%s) VALUES (%s)`, marked.Table, strings.Join(names, ", "), strings.Join(literals, ", ")))
}

func literalOf(sqlType, text string) string {
	switch sqlType {
	case "_text", "_bytea":
		return "'{first," + text + "}'"
	case "jsonb":
		return `'{"a": "` + text + `"}'`
	case "uuid":
		return "gen_random_uuid()"
	case "timestamptz":
		return "now()"
	case "bool":
		return "true"
	}
	return "'" + text + "'"
}

// dump returns the rows that contain filler or belong to a similar customer.
func (m *markedSchema) dump(t *testing.T, filler string) []string {
	t.Helper()
	var parts []string
	for table := range classesOfText {
		parts = append(parts, fmt.Sprintf(`SELECT t::text FROM %s AS t WHERE t::text ~ $1`, table))
	}
	return m.search(t, parts, "cus_1[0-]|"+filler)
}

// placesOf counts the values that match a pattern, by column.
func (m *markedSchema) placesOf(t *testing.T, pattern string) map[string]int {
	t.Helper()
	var parts []string
	for _, c := range m.columns {
		parts = append(parts, fmt.Sprintf(`SELECT '%[1]s.%[2]s' FROM %[1]s AS t WHERE t.%[2]s::text ~ $1`, c.Table, c.Name))
	}
	places := map[string]int{}
	for _, place := range m.search(t, parts, pattern) {
		places[place]++
	}
	return places
}

func (m *markedSchema) search(t *testing.T, parts []string, pattern string) (found []string) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), m.Pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(t.Context(), `SET LOCAL bytea_output = escape; SET LOCAL jit = off`)
		require.NoError(t, err)
		return tx.QueryRow(t.Context(), `SELECT ARRAY(`+strings.Join(parts, " UNION ALL ")+` ORDER BY 1)`, pattern).Scan(&found)
	}))
	return found
}

// erase runs the command, and returns its counts of blanked, unfinished and kept rows by their place.
func (m *markedSchema) erase(t *testing.T, code int, flags ...string) (counts [3]map[string]int) {
	t.Helper()
	r := semel(t, m.URL, append([]string{"erase", "-schema", m.Schema, "-key", "cus_1", "-json"}, flags...)...)
	require.Equal(t, code, r.code, r.stderr)
	type groups []struct {
		Table, Column string
		Rows          int
	}
	var report struct{ Blanked, Unfinished, Kept groups }
	require.NoError(t, json.Unmarshal([]byte(r.stdout), &report), r.stderr)
	for i, list := range []groups{report.Blanked, report.Unfinished, report.Kept} {
		counts[i] = map[string]int{}
		for _, g := range list {
			counts[i][strings.TrimSuffix(g.Table+"."+g.Column, ".")] += g.Rows
		}
	}
	return counts
}

// An operator follows the advice until no match is left. The exit code tells a script of each stage.
func TestErase_Stages(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	m := &markedSchema{DB: pgtest.New(t)}
	m.exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id('billing'), 'billing');
		INSERT INTO dead_letters (consumer_id, message_id, reason, key) SELECT consumer_id('billing'), message_id(k), 'permanent', k::bytea FROM unnest('{cus_1,cus_1-2}'::text[]) AS k;
		INSERT INTO timers (consumer_id, message_id, message_text, due_at, payload) VALUES (consumer_id('billing'), message_id('t'), 't', now() + interval '1 day', 'ann@example.com');
		INSERT INTO responses (keep_until, fingerprint, idempotency_key, scope, api, route, response, response_codec)
		SELECT now(), gen_random_uuid(), 'k', s::bytea, 'shop', 'POST', 'secret', 'k1' FROM unnest('{cus_1,cus_2}'::text[]) AS s`)
	var session strings.Builder
	erase := func(flags ...string) {
		r := semel(t, m.URL, append([]string{"erase", "-schema", m.Schema, "-by", "bob"}, flags...)...)
		fmt.Fprintf(&session, "$ semel erase %s\n%s%sexit code %d\n\n", strings.Join(flags, " "), r.stdout, r.stderr, r.code)
	}

	erase("-yes")
	erase("-text", "ann", "-yes")
	erase("-key", "42", "-yes")
	erase("-key", "cus_1", "-text", "ann@example.com")
	erase("-key", "cus_1", "-only", "shop", "-yes")
	mustRun(t, m.DB, "dlq", "discard", "1", "-yes")
	mustRun(t, m.DB, "inbox", "remove", "-seq", "1000000000000001", "-yes")
	m.exec(t, `DELETE FROM responses WHERE scope = 'cus_2'`)
	erase("-key", "cus_1", "-text", "ann@example.com", "-yes")
	erase("-key", "ann", "-text", "ann@example.com", "-yes")

	requireGolden(t, "erase.txt", session.String())
	require.Regexp(t, `bob +erase +a person's data +- +ended: 2 blanked, 0 unfinished, 0 unsearched, 1 kept`, mustRun(t, m.DB, "audit", "list"))
}

// The manual's steps show the command's real output.
func TestErase_StepsOfTheManual(t *testing.T) {
	t.Parallel()

	m := &markedSchema{DB: pgtest.New(t)}
	m.exec(t, `INSERT INTO consumers (id, name) VALUES (consumer_id('billing'), 'billing');
		INSERT INTO dead_letters (consumer_id, message_id, reason, state, resolved_at, payload)
		SELECT consumer_id('billing'), message_id(p), 'permanent', 'discarded', now(), p::bytea
		FROM unnest(ARRAY['{"customer":"cus_1"}', '{"note":"card of Ann Lee expired"}', '{"name":"Mary Ann Lee"}']) AS p`)
	page, err := os.ReadFile("../../docs/operating/personal-data.md")
	require.NoError(t, err)
	erase := func(code int, flags ...string) (lists string) {
		r := semel(t, m.URL, append([]string{"erase", "-schema", m.Schema, "-key", "cus_1", "-text", "Ann Lee"}, flags...)...)
		require.Equal(t, code, r.code, r.stderr)
		lists, _, _ = strings.Cut(r.stdout, "\nnote: ")
		return "```text\n" + lists + "```"
	}

	require.Contains(t, string(page), erase(1))
	erase(1, "-doubtful", "maybe", "-yes")
	require.Contains(t, string(page), erase(0, "-doubtful", "keep", "-yes"))
	require.Contains(t, string(page), erase(0, "-doubtful", "keep", "-yes"))
	erase(2, "-yes")
	erase(0, "-doubtful", "erase", "-yes")
	m.readColumns(t)
	require.Empty(t, m.placesOf(t, "Ann Lee"))
}
