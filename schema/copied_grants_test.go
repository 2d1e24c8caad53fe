package schema_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// Roles that got their grants before migration 12 need no new ones, even if functions are closed to PUBLIC.
func TestUp_CopiesGrants(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 10)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, INSERT, UPDATE ON semel.dead_letters`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.dead_letters`)
	writer, _ := b.asRole(t, usage, `GRANT INSERT ON semel.outbox`)
	b.up(t)
	b.exec(t, "REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA "+pgx.Identifier{b.name}.Sanitize()+" FROM PUBLIC")

	_, err = app.Exec(t.Context(), schema.Qualify(`
		INSERT INTO semel.dead_letters (consumer_id, message_id, reason) SELECT 1, gen_random_uuid(), 'permanent' FROM generate_series(1, 200);
		UPDATE semel.dead_letters SET state = 'replaying', decided_by = 'ann' WHERE id = 1;
		UPDATE semel.dead_letters SET redacted_at = now() WHERE id = 2;
		INSERT INTO semel.decisions (action) VALUES ('assign');
		INSERT INTO semel.dead_letter_edits (dead_letter_id) VALUES (1);
		DELETE FROM semel.dead_letter_job_items`, b.name))
	require.NoError(t, err)
	_, err = reader.Exec(t.Context(), schema.Qualify(`
		SELECT FROM semel.dead_letter_deltas('{2}'), semel.dead_letter_groups, semel.dead_letter_job_results, semel.decisions;
		SELECT semel.index_dead_letters(1, 1), semel.record_look('ben', NULL, NULL, 1, NULL, NULL)`, b.name))
	require.NoError(t, err)

	require.Equal(t, "replay assign look", query[string](t, b, `SELECT string_agg(action, ' ' ORDER BY id) FROM semel.decisions`))
	b.refused(t, app, `DELETE FROM semel.decisions`, `UPDATE semel.decisions SET decided_by = 'ben'`, `DELETE FROM semel.dead_letter_entries`)
	b.refused(t, reader, `INSERT INTO semel.decisions (action) VALUES ('replay')`, `DELETE FROM semel.dead_letter_jobs`)
	b.refused(t, writer, `SELECT FROM semel.dead_letter_edits`, `SELECT FROM semel.decisions`, `SELECT FROM semel.dead_letter_kinds`)
}

// Roles that got their grants before migration 14 notice lost commits without new ones.
func TestUp_CopiesGrantsForLosses(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 13)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, INSERT, UPDATE ON semel.processed_messages`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.processed_messages`)
	writer, _ := b.asRole(t, usage, `GRANT INSERT ON semel.outbox`)
	b.up(t)

	_, err = app.Exec(t.Context(), schema.Qualify(`
		INSERT INTO semel.losses (consumer_id, source, lost_since, lost_until) VALUES (1, 'queue', now(), now());
		UPDATE semel.partition_offsets SET next_offset = next_offset + 1`, b.name))
	require.NoError(t, err)
	_, err = reader.Exec(t.Context(), schema.Qualify(`SELECT FROM semel.losses, semel.partition_offsets`, b.name))
	require.NoError(t, err)

	b.refused(t, app, `DELETE FROM semel.partition_offsets`)
	b.refused(t, reader, `UPDATE semel.losses SET decision = 'accept'`)
	b.refused(t, writer, `SELECT FROM semel.losses`)
}

// Roles that got their grants before migration 15 store a provider's retention without new ones.
func TestUp_CopiesGrantsForProviderRetention(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 14)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, UPDATE (settings, settings_at) ON semel.consumers`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.consumers`)
	b.up(t)

	const raise = `UPDATE semel.consumers SET provider_retention = '32 days'`
	_, err = app.Exec(t.Context(), schema.Qualify(raise, b.name))
	require.NoError(t, err)
	b.refused(t, reader, raise)
}

// Roles that got their grants before migration 16 read and set a pause or a retirement without new ones.
func TestUp_CopiesGrantsForPauses(t *testing.T) {
	t.Parallel()

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 13)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, UPDATE (settings, settings_at) ON semel.consumers`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.consumers`)
	b.up(t)

	const pause = `UPDATE semel.consumers SET paused_at = now(), resumed_at = NULL, paused_by = 'ann', pause_reason = 'bad deploy', retired_at = now()`
	_, err = app.Exec(t.Context(), schema.Qualify(pause, b.name))
	require.NoError(t, err)
	b.refused(t, reader, pause)
	_, err = reader.Exec(t.Context(), schema.Qualify(`SELECT paused_at FROM semel.consumers`, b.name))
	require.NoError(t, err)
}

// A role that could take a turn to purge shares the scans without a new grant.
func TestUp_CopiesGrantsForSharedPurges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 22)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, UPDATE (purging_at) ON semel.consumers`)
	other, _ := b.asRole(t, usage, `GRANT SELECT, UPDATE (settings) ON semel.consumers`)
	b.up(t)

	const request = `UPDATE semel.consumers SET purge_cutoff = now()`
	_, err = app.Exec(t.Context(), schema.Qualify(request, b.name))
	require.NoError(t, err)
	b.refused(t, other, request)
}

// Roles that got their grants before migration 19 record and read alarms without new ones.
func TestUp_CopiesGrantsForAlarms(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 18)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, INSERT, UPDATE, DELETE ON semel.activity_figures`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.activity_figures`)
	b.up(t)

	_, err = app.Exec(t.Context(), schema.Qualify(`
		INSERT INTO semel.activity_alarms SELECT * FROM semel.activity_alarms;
		UPDATE semel.activity_alarms SET count = 1;
		DELETE FROM semel.activity_alarms`, b.name))
	require.NoError(t, err)
	_, err = reader.Exec(t.Context(), schema.Qualify(`SELECT FROM semel.activity_alarms`, b.name))
	require.NoError(t, err)

	b.refused(t, reader, `DELETE FROM semel.activity_alarms`)
}

// Roles that got their grants before the table of responses use it without new ones.
// A role that may not read the results of calls gets no access.
func TestUp_CopiesGrantsForResponses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 19)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, INSERT, UPDATE, DELETE ON semel.calls`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.calls`)
	monitor, _ := b.asRole(t, usage, `GRANT SELECT ON semel.processed_messages`)
	b.up(t)

	_, err = app.Exec(t.Context(), schema.Qualify(`
		INSERT INTO semel.responses SELECT * FROM semel.responses;
		UPDATE semel.responses SET status = 200;
		DELETE FROM semel.responses`, b.name))
	require.NoError(t, err)
	_, err = reader.Exec(t.Context(), schema.Qualify(`SELECT FROM semel.responses`, b.name))
	require.NoError(t, err)

	b.refused(t, reader, `DELETE FROM semel.responses`)
	b.refused(t, monitor, `SELECT FROM semel.responses`)
}

// A role that got its grants before there were buckets stores a consumer's first range without new ones.
func TestUp_CopiesGrantsForBuckets(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 19)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, UPDATE (settings) ON semel.consumers`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.consumers`)
	b.up(t)

	const update = `UPDATE semel.consumers SET bucket_first = 0, bucket_last = 1, bucket_count = 2`
	_, err = app.Exec(t.Context(), schema.Qualify(update, b.name))
	require.NoError(t, err)

	b.refused(t, reader, update)
}

// Roles that got their grants before the table of timers use it without new ones.
func TestUp_CopiesGrantsForTimers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 19)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, INSERT, UPDATE, DELETE ON semel.inbox_messages`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.inbox_messages`)
	b.up(t)

	_, err = app.Exec(t.Context(), schema.Qualify(`
		INSERT INTO semel.timers (consumer_id, message_id, message_text, due_at) VALUES (1, gen_random_uuid(), 'a', now());
		UPDATE semel.timers SET due_at = set_at;
		DELETE FROM semel.timers`, b.name))
	require.NoError(t, err)
	_, err = reader.Exec(t.Context(), schema.Qualify(`SELECT FROM semel.timers`, b.name))
	require.NoError(t, err)

	b.refused(t, reader, `DELETE FROM semel.timers`)
}

// A role that could set timers sets named ones without new grants, even if functions are closed to PUBLIC.
func TestUp_CopiesGrantsForNamedTimers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 25)
	require.NoError(t, err)
	quoted := pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, "GRANT USAGE ON SCHEMA "+quoted,
		`GRANT ALL ON semel.timers, semel.consumers, semel.processed_messages`, `GRANT EXECUTE ON FUNCTION semel.set_timer`)
	b.up(t)
	b.exec(t, "REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA "+quoted+" FROM PUBLIC")

	_, err = app.Exec(t.Context(), schema.Qualify(`
		SELECT semel.schedule_timer(1, 'billing', gen_random_uuid(), 'renew#1', NULL, now(), NULL, NULL, NULL, NULL, NULL, NULL,
			'ann', 1, 1, NULL, NULL, 'renew', gen_random_uuid());
		DELETE FROM semel.timers`, b.name))

	require.NoError(t, err)
}

// A role that could set timers adds them without new grants, even if functions are closed to PUBLIC.
// A role that could not call schedule_timer gains nothing.
func TestUp_CopiesGrantsForAddedTimers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 35)
	require.NoError(t, err)
	quoted := pgx.Identifier{b.name}.Sanitize()
	const tables = `GRANT ALL ON semel.timers, semel.consumers, semel.processed_messages`
	app, _ := b.asRole(t, "GRANT USAGE ON SCHEMA "+quoted, tables, `GRANT EXECUTE ON FUNCTION semel.schedule_timer`)
	other, _ := b.asRole(t, "GRANT USAGE ON SCHEMA "+quoted, tables)
	b.up(t)
	b.exec(t, "REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA "+quoted+" FROM PUBLIC")

	const add = `SELECT semel.add_timer(1, 'billing', gen_random_uuid(), 'charge:1', NULL, now(), NULL, NULL, NULL, NULL, NULL, NULL,
		NULL, NULL, NULL, NULL, NULL)`
	_, err = app.Exec(t.Context(), schema.Qualify(add, b.name))

	require.NoError(t, err)
	require.Equal(t, 1, query[int](t, b, `SELECT count(*) FROM semel.timers`))
	b.refused(t, other, add)
}

// A schema is reverted to a version whose programs call set_timer. A role that could set timers
// still can, even if functions are closed to PUBLIC.
func TestDown_RestoresSetTimer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.up(t)
	quoted := pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, "GRANT USAGE ON SCHEMA "+quoted,
		`GRANT ALL ON semel.timers, semel.consumers, semel.processed_messages`, `GRANT EXECUTE ON FUNCTION semel.schedule_timer`)
	const functions = `SELECT count(*) FROM pg_proc WHERE pronamespace = to_regnamespace($1) AND proname = 'set_timer'`
	require.Zero(t, query[int](t, b, functions, quoted))
	_, err := schema.Down(t.Context(), b.pool, b.name, 25)
	require.NoError(t, err)
	b.exec(t, "REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA "+quoted+" FROM PUBLIC")

	_, err = app.Exec(t.Context(), schema.Qualify(`
		SELECT semel.set_timer(1, 'billing', gen_random_uuid(), 'renew', NULL, now(), NULL, NULL, NULL, NULL, NULL, NULL)`, b.name))

	require.NoError(t, err)
	require.Equal(t, 1, query[int](t, b, `SELECT count(*) FROM semel.timers`))
}

// A relay whose role got its grants before the outbox had a destination starts without new ones.
func TestUp_CopiesGrantsForDestination(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 29)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	relay, _ := b.asRole(t, usage, `GRANT SELECT, UPDATE, DELETE ON semel.outbox`, `GRANT SELECT ON semel.outbox_seq_seq`,
		`GRANT SELECT, UPDATE ON semel.relay_leases`, `GRANT SELECT, INSERT, UPDATE, DELETE ON semel.relays`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.relays`)
	b.up(t)

	require.NoError(t, schema.CheckAccess(t.Context(), relay, b.name, schema.Relay))
	_, err = reader.Exec(t.Context(), schema.Qualify(`SELECT FROM semel.outbox_destination`, b.name))
	require.NoError(t, err)

	b.refused(t, reader, `UPDATE semel.outbox_destination SET destination = 'kafka'`)
}

// A drain has stopped under version 37, which lists its messages under the negated id of the job. The migration
// moves that list, and the application's role can use it. The way back restores it.
func TestUp_MovesTheMessagesOfJobs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 37)
	require.NoError(t, err)
	usage := "GRANT USAGE ON SCHEMA " + pgx.Identifier{b.name}.Sanitize()
	app, _ := b.asRole(t, usage, `GRANT SELECT, INSERT, UPDATE, DELETE ON semel.dead_letter_jobs, semel.dead_letter_job_items`)
	reader, _ := b.asRole(t, usage, `GRANT SELECT ON semel.dead_letter_job_items`)
	b.exec(t, `INSERT INTO semel.dead_letter_jobs (action, filter, filter_hash, selection_hash, decided_by, owner, rate, max_failures, try, try_wait, trying)
		VALUES ('discard', '{}', '', '', '', '', -1, 10, 0, '1 min', false);
		INSERT INTO semel.dead_letter_job_items (job_id, letter_id) VALUES (1, 5), (-1, 70), (-1, 71)`)
	const items = `SELECT string_agg(job_id || ':' || letter_id, ' ' ORDER BY letter_id) FROM semel.dead_letter_job_items`
	asApp := func(sql string) error {
		_, err := app.Exec(t.Context(), schema.Qualify(sql, b.name))
		return err
	}

	b.up(t)

	require.Equal(t, "1:5", query[string](t, b, items))
	require.Equal(t, "1:70 1:71", query[string](t, b, `SELECT string_agg(job_id || ':' || seq, ' ' ORDER BY seq) FROM semel.dead_letter_job_messages`))
	require.NoError(t, asApp(`INSERT INTO semel.dead_letter_job_messages VALUES (1, 72); DELETE FROM semel.dead_letter_job_messages WHERE seq = 70`))
	b.refused(t, reader, `DELETE FROM semel.dead_letter_job_messages`)

	// An older program may stop the job. It may neither end it, nor start one with a list in the old place.
	require.NoError(t, asApp(`UPDATE semel.dead_letter_jobs SET state = 'stopped'`))
	require.ErrorContains(t, asApp(`UPDATE semel.dead_letter_jobs SET state = 'done'`), "too old")
	require.ErrorContains(t, asApp(`INSERT INTO semel.dead_letter_job_items (job_id, letter_id) VALUES (-2, 80)`), "too old")

	_, err = schema.Down(t.Context(), b.pool, b.name, 37)
	require.NoError(t, err)
	require.Equal(t, "1:5 -1:71 -1:72", query[string](t, b, items))
}

// Some trigger functions run with the privileges of their owner. If every role could execute one, any role could
// attach it to a table of its own.
func TestUp_ClosesPrivilegedTriggerFunctions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.up(t)

	require.Empty(t, query[[]string](t, b, `SELECT ARRAY(
		SELECT p.proname::text
		FROM pg_proc AS p
		JOIN pg_namespace AS n ON n.oid = p.pronamespace
		WHERE n.nspname = $1 AND p.prosecdef AND p.prorettype = 'trigger'::regtype AND has_function_privilege('public', p.oid, 'EXECUTE')
	)`, b.name))
}
