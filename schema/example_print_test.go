package schema_test

import (
	"fmt"
	"log"
	"os"
	"strings"

	"github.com/semel-go/semel/schema"
)

// Print writes SQL for a DBA to review and run. This example shows only the
// CREATE TABLE lines of the first migration.
func ExamplePrint() {
	var sql strings.Builder
	if err := schema.Print(&sql, "shop", 0, 1); err != nil {
		log.Fatal(err)
	}
	for line := range strings.Lines(sql.String()) {
		if strings.HasPrefix(line, "CREATE TABLE") {
			fmt.Print(line)
		}
	}
	// Output:
	// CREATE TABLE "shop".schema_migrations (
	// CREATE TABLE "shop".consumers (
	// CREATE TABLE "shop".processed_messages (
	// CREATE TABLE "shop".dead_letters (
}

// Read-only privileges for the on-call team.
func ExampleGrants() {
	if err := schema.Grants(os.Stdout, schema.Default, schema.Operator, "oncall"); err != nil {
		log.Fatal(err)
	}
	// Output:
	// -- Privileges of the operator, at schema version 38.
	// GRANT USAGE ON SCHEMA "semel" TO "oncall";
	// GRANT SELECT ON "semel".schema_migrations TO "oncall";
	// GRANT SELECT ON "semel".consumers TO "oncall";
	// GRANT SELECT ON "semel".processed_messages TO "oncall";
	// GRANT SELECT ON "semel".dead_letters TO "oncall";
	// GRANT SELECT ON "semel".inbox_messages TO "oncall";
	// GRANT SELECT ON "semel".timers TO "oncall";
	// GRANT SELECT ON "semel".attempt_journal TO "oncall";
	// GRANT SELECT ON "semel".calls TO "oncall";
	// GRANT SELECT ON "semel".key_versions TO "oncall";
	// GRANT SELECT ON "semel".outbox TO "oncall";
	// GRANT SELECT ON "semel".relays TO "oncall";
	// GRANT SELECT ON "semel".relay_leases TO "oncall";
	// GRANT SELECT ON "semel".outbox_destination TO "oncall";
	// GRANT SELECT ON "semel".archive_batches TO "oncall";
	// GRANT SELECT ON "semel".activity_processes TO "oncall";
	// GRANT SELECT ON "semel".activity_pauses TO "oncall";
	// GRANT SELECT ON "semel".activity_figures TO "oncall";
	// GRANT SELECT ON "semel".activity_messages TO "oncall";
	// GRANT SELECT ON "semel".activity_alarms TO "oncall";
	// GRANT SELECT ON "semel".activity_outbox TO "oncall";
	// GRANT SELECT ON "semel".partition_offsets TO "oncall";
	// GRANT SELECT ON "semel".losses TO "oncall";
	// GRANT SELECT ON "semel".responses TO "oncall";
	// GRANT SELECT ON "semel".processed TO "oncall";
	// GRANT SELECT ON "semel".dead TO "oncall";
	// GRANT SELECT ON "semel".events TO "oncall";
	// GRANT SELECT ON "semel".stored TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".consumer_id(text) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".message_id(text) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".fingerprint(text, bytea) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".outcome_name(smallint) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".call_state_name(smallint) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".as_text(bytea) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".shard(text, text) TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_changes TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_backlog TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_entries TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_kinds TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_groups TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_minutes TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_edits TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_jobs TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_job_items TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_job_messages TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_job_results TO "oncall";
	// GRANT SELECT ON "semel".decisions TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".error_pattern(text) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".error_cause(text[]) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".dead_letter_deltas(bigint[]) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".index_dead_letters(bigint, int) TO "oncall";
	// GRANT EXECUTE ON FUNCTION "semel".record_look(text, int, uuid, bigint, uuid, text) TO "oncall";
	// GRANT SELECT ON "semel".inbox_messages_seq_seq TO "oncall";
	// GRANT SELECT ON "semel".timers_seq_seq TO "oncall";
	// GRANT SELECT ON "semel".dead_letters_id_seq TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_changes_seq_seq TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_edits_id_seq TO "oncall";
	// GRANT SELECT ON "semel".dead_letter_jobs_id_seq TO "oncall";
	// GRANT SELECT ON "semel".decisions_id_seq TO "oncall";
	// GRANT SELECT ON "semel".activity_messages_id_seq TO "oncall";
	// GRANT SELECT ON "semel".outbox_seq_seq TO "oncall";
}

// Queries use "semel.table" regardless of the configured schema.
func ExampleQualify() {
	fmt.Println(schema.Qualify(`SELECT count(*) FROM semel.dead`, "shop"))
	// Output:
	// SELECT count(*) FROM "shop".dead
}
