package schema

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"
)

// Role names the minimal set of database privileges for one kind of program.
type Role string

// The roles that [Grants] and [CheckAccess] accept.
const (
	// Application runs consumers, writes events, purges old records, and
	// replays or discards dead letters.
	Application Role = "application"

	// Operator has read-only access to messages, dead letters, calls and
	// events.
	Operator Role = "operator"

	// Relay publishes, archives and purges events, and changes their destination.
	Relay Role = "relay"

	// Writer writes events and does nothing else: a service without a consumer, or
	// one in another language that calls outbox_write.
	Writer Role = "writer"
)

// ErrRole is returned by [Grants] and [CheckAccess] for an unknown [Role], and by
// Grants for an invalid database role name.
var ErrRole = errors.New("invalid role")

func (r Role) check() error {
	if _, ok := grantsOf[r]; !ok {
		return fmt.Errorf("%w %q: must be %s, %s, %s or %s", ErrRole, r, Application, Operator, Relay, Writer)
	}
	return nil
}

// Grants writes the GRANT statements that give the database role name the
// privileges of role in a schema. The database role must exist, and may combine
// several roles. Run the statements again after a migration, which may add
// tables.
//
// No [Role] may alter or drop the tables. Run migrations as their owner.
func Grants(w io.Writer, schemaName string, role Role, name string) error {
	if err := CheckName(schemaName); err != nil {
		return err
	}
	if err := checkRoleName(name); err != nil {
		return err
	}
	if err := role.check(); err != nil {
		return err
	}
	quoted := pgx.Identifier{name}.Sanitize()
	var b strings.Builder
	fmt.Fprintf(&b, "-- Privileges of the %s, at schema version %d.\n", role, Version)
	fmt.Fprintf(&b, "GRANT USAGE ON SCHEMA %s TO %s;\n", quote(schemaName), quoted)
	for _, r := range grantsOf[role] {
		fmt.Fprintf(&b, "GRANT %s ON %s TO %s;\n", r.privileges, Qualify(r.on(), schemaName), quoted)
	}
	_, err := io.WriteString(w, b.String())
	return err
}

// grant is a set of privileges on one table, sequence or function.
type grant struct {
	// privileges is a list in the syntax of GRANT, such as "SELECT, INSERT".
	privileges string

	// object is a table or sequence, such as "outbox", or a function, such as "shard(text, text)".
	object string

	// unchecked marks a grant that CheckAccess does not require.
	unchecked bool
}

// on returns the object in the syntax of GRANT. "semel." is a placeholder, which [Qualify] replaces with the
// real schema.
func (r grant) on() string {
	if strings.HasSuffix(r.object, ")") {
		return "FUNCTION semel." + r.object
	}
	return "semel." + r.object
}

// execute is the grant that allows calls of a function.
func execute(function string) grant {
	return grant{privileges: "EXECUTE", object: function, unchecked: true}
}

// records is the grant on one of the activity tables, in which consumers and relays record their counts,
// starts and outages for operators. A program works without it.
func records(table string) grant {
	return grant{privileges: "SELECT, INSERT, UPDATE, DELETE", object: table, unchecked: true}
}

// grantsOf lists the grants of each role. EXECUTE matters only if a DBA has
// revoked it from PUBLIC.
var grantsOf = map[Role][]grant{
	Application: append([]grant{
		{privileges: "SELECT", object: "schema_migrations", unchecked: true}, // Check reads it
		{privileges: "SELECT, INSERT", object: "consumers"},
		{privileges: "SELECT, INSERT, UPDATE", object: "processed_messages"},
		{privileges: "SELECT, INSERT, UPDATE", object: "dead_letters"},
		{privileges: "SELECT, INSERT, UPDATE, DELETE", object: "inbox_messages"},
		{privileges: "SELECT, INSERT, UPDATE, DELETE", object: "timers", unchecked: true}, // not every application sets timers
		{privileges: "SELECT, INSERT, UPDATE, DELETE", object: "attempt_journal"},
		{privileges: "SELECT, INSERT, UPDATE", object: "calls", unchecked: true}, // not every application makes calls
		{privileges: "SELECT, INSERT, UPDATE, DELETE", object: "rates", unchecked: true},
		{privileges: "SELECT, INSERT, UPDATE", object: "key_versions", unchecked: true},
		{privileges: "DELETE", object: "calls", unchecked: true},
		{privileges: "DELETE", object: "key_versions", unchecked: true},
		{privileges: "SELECT, INSERT, UPDATE, DELETE", object: "responses", unchecked: true}, // not every application has an API
		{privileges: "INSERT", object: "outbox", unchecked: true},                            // not every application writes events
		{privileges: "DELETE", object: "processed_messages", unchecked: true},                // not every application purges
		{privileges: "DELETE", object: "dead_letters", unchecked: true},
		{privileges: "UPDATE (purged_before, purging_at, settings, settings_at, provider_retention, purge_cutoff)", object: "consumers", unchecked: true},
		{privileges: "UPDATE (paused_at, resumed_at, paused_by, pause_reason)", object: "consumers", unchecked: true},
		{privileges: "UPDATE (retired_at)", object: "consumers", unchecked: true},
		{privileges: "UPDATE (bucket_first, bucket_last, bucket_count)", object: "consumers", unchecked: true},
		records("activity_processes"),
		records("activity_pauses"),
		records("activity_figures"),
		records("activity_messages"),
		records("activity_alarms"),
		{privileges: "SELECT", object: "activity_outbox", unchecked: true},
		execute("shard(text, text)"),
		execute("outbox_new_id()"),
		execute("outbox_lock(text, text)"),
		execute("outbox_write(text, text, text, jsonb, jsonb, uuid, bigint)"),
		execute("outbox_write_bytes(text, text, text, bytea, jsonb, uuid, bigint)"),
		execute("schedule_timer(int, text, uuid, text, text, timestamptz, bigint, text, text, text, text, bytea, bytea, bigint, bigint, text, text, text, uuid)"),
		execute("add_timer(int, text, uuid, text, text, timestamptz, bigint, text, text, text, text, bytea, bytea, bigint, bigint, text, text)"),
		execute("message_id(text)"),
		{privileges: "INSERT, DELETE", object: "decisions", unchecked: true},
		{privileges: "INSERT", object: "dead_letter_edits", unchecked: true},
		{privileges: "INSERT, UPDATE, DELETE", object: "dead_letter_jobs", unchecked: true},
		{privileges: "INSERT, UPDATE, DELETE", object: "dead_letter_job_items", unchecked: true},
		{privileges: "INSERT, DELETE", object: "dead_letter_job_messages", unchecked: true},
		{privileges: "SELECT, INSERT, UPDATE", object: "partition_offsets", unchecked: true}, // without these two, losses go unnoticed
		{privileges: "SELECT, INSERT, UPDATE", object: "losses", unchecked: true},
	}, slices.Concat(letterReader, sequenceReader)...),
	Writer: {
		{privileges: "INSERT", object: "outbox"},
		execute("shard(text, text)"),
		execute("outbox_new_id()"),
		execute("outbox_lock(text, text)"),
		execute("outbox_write(text, text, text, jsonb, jsonb, uuid, bigint)"),
		execute("outbox_write_bytes(text, text, text, bytea, jsonb, uuid, bigint)"),
	},
	Relay: {
		{privileges: "SELECT", object: "schema_migrations", unchecked: true},
		{privileges: "SELECT, UPDATE, DELETE", object: "outbox"},
		{privileges: "SELECT", object: "outbox_seq_seq"},
		{privileges: "SELECT, INSERT, UPDATE, DELETE", object: "archive_batches", unchecked: true}, // not every relay archives
		{privileges: "SELECT, UPDATE", object: "relay_leases"},
		{privileges: "SELECT, INSERT, UPDATE, DELETE", object: "relays"},
		{privileges: "SELECT, INSERT, UPDATE", object: "outbox_destination"},
		records("activity_processes"),
		records("activity_pauses"),
		records("activity_outbox"),
		{privileges: "INSERT", object: "decisions", unchecked: true},
		execute("shard(text, text)"),
		recordLook,
	},
	Operator: append([]grant{
		{privileges: "SELECT", object: "schema_migrations"},
		{privileges: "SELECT", object: "consumers"},
		{privileges: "SELECT", object: "processed_messages"},
		{privileges: "SELECT", object: "dead_letters"},
		{privileges: "SELECT", object: "inbox_messages"},
		{privileges: "SELECT", object: "timers"},
		{privileges: "SELECT", object: "attempt_journal"},
		{privileges: "SELECT", object: "calls"},
		{privileges: "SELECT", object: "key_versions"},
		{privileges: "SELECT", object: "outbox"},
		{privileges: "SELECT", object: "relays"},
		{privileges: "SELECT", object: "relay_leases"},
		{privileges: "SELECT", object: "outbox_destination"},
		{privileges: "SELECT", object: "archive_batches"},
		{privileges: "SELECT", object: "activity_processes"},
		{privileges: "SELECT", object: "activity_pauses"},
		{privileges: "SELECT", object: "activity_figures"},
		{privileges: "SELECT", object: "activity_messages"},
		{privileges: "SELECT", object: "activity_alarms"},
		{privileges: "SELECT", object: "activity_outbox"},
		{privileges: "SELECT", object: "partition_offsets", unchecked: true},
		{privileges: "SELECT", object: "losses", unchecked: true},
		{privileges: "SELECT", object: "responses", unchecked: true},
		{privileges: "SELECT", object: "processed"},
		{privileges: "SELECT", object: "dead"},
		{privileges: "SELECT", object: "events"},
		{privileges: "SELECT", object: "stored"},
		execute("consumer_id(text)"),
		execute("message_id(text)"),
		execute("fingerprint(text, bytea)"),
		execute("outcome_name(smallint)"),
		execute("call_state_name(smallint)"),
		execute("as_text(bytea)"),
		execute("shard(text, text)"),
	}, slices.Concat(letterReader, sequenceReader)...),
}

// recordLook lets a role record in the audit that it has viewed a payload, even if the role may only read.
var recordLook = execute("record_look(text, int, uuid, bigint, uuid, text)")

// letterReader lists the grants for reading the groups of dead letters, the jobs that replay or discard
// them, and the operators' decisions. A consumer runs without them.
var letterReader = []grant{
	{privileges: "SELECT", object: "dead_letter_changes", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_backlog", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_entries", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_kinds", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_groups", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_minutes", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_edits", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_jobs", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_job_items", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_job_messages", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_job_results", unchecked: true},
	{privileges: "SELECT", object: "decisions", unchecked: true},
	execute("error_pattern(text)"),
	execute("error_cause(text[])"),
	execute("dead_letter_deltas(bigint[])"),
	execute("index_dead_letters(bigint, int)"),
	recordLook,
}

// sequenceReader lists the grants that let a consumer and semel doctor find a sequence that is
// behind its table. Both run without them.
var sequenceReader = []grant{
	{privileges: "SELECT", object: "inbox_messages_seq_seq", unchecked: true},
	{privileges: "SELECT", object: "timers_seq_seq", unchecked: true},
	{privileges: "SELECT", object: "dead_letters_id_seq", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_changes_seq_seq", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_edits_id_seq", unchecked: true},
	{privileges: "SELECT", object: "dead_letter_jobs_id_seq", unchecked: true},
	{privileges: "SELECT", object: "decisions_id_seq", unchecked: true},
	{privileges: "SELECT", object: "activity_messages_id_seq", unchecked: true},
	{privileges: "SELECT", object: "outbox_seq_seq", unchecked: true},
}

func checkRoleName(name string) error {
	switch {
	case name == "":
		return fmt.Errorf("%w: its name is empty", ErrRole)
	case len(name) > maxName:
		return fmt.Errorf("%w %.80q: %d bytes, PostgreSQL allows %d", ErrRole, name, len(name), maxName)
	case !utf8.ValidString(name) || strings.ContainsFunc(name, unicode.IsControl):
		return fmt.Errorf("%w %q: it must be text without control characters", ErrRole, name)
	case name == "public", name == "none": // reserved, in quotes too
		return fmt.Errorf("%w %q: the name is reserved by PostgreSQL", ErrRole, name)
	}
	return nil
}
