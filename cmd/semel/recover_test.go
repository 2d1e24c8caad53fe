package main_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// withLosses returns a database in which shipping has two gaps, and two processes of billing
// have each noted a span. The consumer mail has lost nothing.
func withLosses(t *testing.T) *pgtest.DB {
	t.Helper()
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO consumers (id, name) SELECT consumer_id(name), name FROM unnest('{shipping,billing,mail}'::text[]) AS name;
		INSERT INTO losses (id, consumer_id, source, lost_since, lost_until, noticed_at, topic, topic_id, partition, from_offset, to_offset)
		SELECT message_id(n::text), consumer_id(name), source, since::timestamptz, until::timestamptz, until::timestamptz, topic, topic, partition, first, next
		FROM (VALUES
			(1, 'shipping', 'shop', '2026-03-01 10:00:05Z', '2026-03-01 10:01:00Z', 'orders', 0, 100, 140),
			(2, 'shipping', 'shop', '2026-03-01 10:00:07Z', '2026-03-01 10:01:00Z', E'or\x1b[2Jders', 1, 7, 8),
			(3, 'billing', '', '2026-03-01 09:59:00Z', '2026-03-01 10:01:10Z', NULL, NULL, NULL, NULL),
			(4, 'billing', '', '2026-03-01 09:58:00Z', '2026-03-01 10:01:05Z', NULL, NULL, NULL, NULL)
		) AS v (n, name, source, since, until, topic, partition, first, next)`)
	require.NoError(t, err)
	return db
}

// transcript runs commands, and returns each with its output and its exit code.
func transcript(t *testing.T, db *pgtest.DB, commands ...string) string {
	t.Helper()
	var b strings.Builder
	for _, command := range commands {
		r := semel(t, db.URL, append(strings.Fields(command), "-schema", db.Schema)...)
		b.WriteString("$ semel " + command + "\n" + r.stdout + r.stderr + "exit " + strconv.Itoa(r.code) + "\n\n")
	}
	return b.String()
}

func TestRecover(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		golden   string
		commands []string
	}{
		{golden: "recover_go_back.txt", commands: []string{"recover", "recover -yes", "recover -yes", "recover -accept", "recover -accept", "recover"}},
		{golden: "recover_accept.txt", commands: []string{"recover -accept", "recover", "recover -yes", "recover -json"}},
		{golden: "recover_consumer.txt", commands: []string{
			"recover -consumer mail -accept", "recover -consumer shipment -yes", "recover -consumer shipping -yes -json",
			"recover -consumer shipping -accept", "recover -json",
		}},
	}
	for _, tt := range tests {
		t.Run(tt.golden, func(t *testing.T) {
			t.Parallel()

			requireGolden(t, tt.golden, transcript(t, withLosses(t), tt.commands...))
		})
	}
}

// One consumer has a gap in Kafka and a span of webhooks. Closing the span must not skip the gap.
func TestRecover_AcceptClosesSpansFirst(t *testing.T) {
	t.Parallel()

	db := withLosses(t)
	_, err := db.Pool.Exec(t.Context(), `UPDATE losses SET consumer_id = consumer_id('shipping')`)
	require.NoError(t, err)

	require.Contains(t, transcript(t, db, "recover -accept -consumer shipping"), "exit 0")

	var gaps, spans int
	err = db.Pool.QueryRow(t.Context(), `SELECT count(topic), count(*) - count(topic) FROM losses WHERE decision IS NULL`).Scan(&gaps, &spans)
	require.NoError(t, err)
	require.Equal(t, []int{2, 0}, []int{gaps, spans})
}

// An operator accepted the loss of deleted records. That also closed a span whose webhooks were not sent again yet.
func TestRecover_AcceptClosesOneKind(t *testing.T) {
	t.Parallel()

	db := withLosses(t)
	_, err := db.Pool.Exec(t.Context(), `
		UPDATE losses SET consumer_id = consumer_id('shipping');
		UPDATE losses SET from_offset = to_offset, deleted = 15 WHERE topic = 'orders'`)
	require.NoError(t, err)
	shown := transcript(t, db, "recover")

	for _, want := range []string{"0 deleted, 2 spans, 3 in all", "0 deleted, 0 spans, 1 in all", "0 deleted, 0 spans, 0 in all"} {
		mustRun(t, db, "recover", "-accept", "-consumer", "shipping")
		require.Equal(t, want, valueOf(t, db, `
			SELECT format('%s deleted, %s spans, %s in all', count(nullif(deleted, 0)), count(*) - count(topic), count(*))
			FROM losses WHERE decision IS NULL`))
	}
	require.Contains(t, shown, "Each -accept closes one kind")
}

func TestRecover_ShowsProgress(t *testing.T) {
	t.Parallel()

	db := withLosses(t)
	mustRun(t, db, "recover", "-yes")
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO partition_offsets (consumer_id, source, topic, topic_id, partition, first_offset, next_offset)
		SELECT consumer_id, source, topic, topic_id, partition, 0, least(to_offset, 130) FROM losses WHERE topic IS NOT NULL`)
	require.NoError(t, err)

	out := mustRun(t, db, "recover", "-consumer", "shipping")

	require.Regexp(t, `SINCE\nshipping +shop +orders +0 +130-139 +10 +2026-03-01 10:00:05Z\n\n`, out)
}

// Processes note their partitions in any order. An operator reads them by consumer and partition.
func TestRecover_SortsItsGaps(t *testing.T) {
	t.Parallel()

	db := withLosses(t)
	_, err := db.Pool.Exec(t.Context(), `UPDATE losses SET topic = 'orders', noticed_at = noticed_at - partition * interval '1 s' WHERE topic IS NOT NULL`)
	require.NoError(t, err)

	require.Regexp(t, `orders +0 .*\n.*orders +1 `, transcript(t, db, "recover"))
}

func TestRecover_RecordsItsDecisions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := withLosses(t)
	operator, application := asRole(t, db, "-operator"), asRole(t, db, "-application")
	require.Contains(t, transcript(t, operator, "recover"), "100-139")
	require.Contains(t, transcript(t, operator, "recover -yes"), "permission denied")

	mustRun(t, application, "recover", "-yes", "-by", "ann")
	mustRun(t, application, "recover", "-accept", "-by", "ben")

	list := mustRun(t, operator, "audit", "list")
	require.Regexp(t, `(?s)(ben +accept_loss +lost database commits +billing .*){2}(ann +go_back +lost database commits +shipping .*){2}`, list)
	objects := mustRun(t, operator, "audit", "list", "-json")
	require.Contains(t, objects, `"detail": "group shop, topic orders, partition 0, offsets 100-139"`)
	require.Contains(t, objects, `"consumer": "billing"`)
}

func TestRecover_OldSchema(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	mustRun(t, db, "migrate", "down", "-to", "13", "-yes")

	r := semel(t, db.URL, "recover", "-schema", db.Schema)

	require.Equal(t, 1, r.code)
	require.Contains(t, r.stderr, schema.ErrOutdated.Error())
}

func TestDoctor_Losses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := withLosses(t)
	examine := func(flags ...string) (text string, code int) {
		r := semel(t, db.URL, append([]string{"doctor", "-schema", db.Schema}, flags...)...)
		return strings.Join(strings.Fields(r.stdout), " "), r.code
	}

	text, code := examine()
	require.Equal(t, 2, code)
	require.Contains(t, text, `problem lost commits, consumer "shipping": "shipping" is paused: the database lost the committed writes of up to 41 Kafka records (since 2026-03-01T10:00:05Z)`)
	require.Contains(t, text, `problem lost commits, consumer "billing": "billing" lost the messages from 2026-03-01T09:58:00Z to 2026-03-01T10:01:10Z`)

	mustRun(t, db, "recover", "-yes")
	text, _ = examine("-consumer", "shipping")
	require.Contains(t, text, `warning lost commits, consumer "shipping": "shipping" is reprocessing up to 41 Kafka records`)
	require.NotContains(t, text, "billing")
}

// A restored backup held an operator's pause. Recover and status said that the consumer
// goes back, but nothing moved until the resume.
func TestRecover_NamesTheOperatorsPause(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const waits = "is on hold while an operator has it paused"
	const paused = "is paused by an operator; once resumed, it will reprocess"
	db := withLosses(t)
	mustRun(t, db, "consumer", "pause", "shipping", "-by", "ann", "-yes")

	for _, command := range []string{"recover", "recover -yes", "recover"} {
		require.Contains(t, unwrapped(transcript(t, db, command)), waits)
	}
	require.Contains(t, unwrapped(transcript(t, db, "status")), paused)

	mustRun(t, db, "consumer", "resume", "shipping", "-yes")
	resumed := unwrapped(transcript(t, db, "recover", "status"))
	require.NotContains(t, resumed, waits)
	require.NotContains(t, resumed, paused)
}

// Kafka had deleted unread records, and semel check said that nothing needs a person.
// Accepting that loss must not skip a gap that can still be read, even if both end at one offset.
func TestRecover_DeletedRecords(t *testing.T) {
	t.Parallel()

	db := withLosses(t)
	_, err := db.Pool.Exec(t.Context(), `
		DELETE FROM losses WHERE topic IS DISTINCT FROM 'orders';
		INSERT INTO losses (consumer_id, source, lost_since, lost_until, topic, topic_id, partition, from_offset, to_offset, deleted)
		SELECT consumer_id(name), source, lost_since, lost_until, topic, topic_id, partition, to_offset, to_offset, 15
		FROM losses, unnest('{shipping,mail}'::text[]) AS name`)
	require.NoError(t, err)
	const report = `Kafka has deleted up to 15 records before "mail" read them: topic orders, partition 0, offsets 125-139`
	require.Contains(t, unwrapped(transcript(t, db, "check")), report)
	require.Contains(t, unwrapped(transcript(t, db, "doctor")), report)

	requireGolden(t, "recover_deleted.txt", transcript(t, db, "recover -consumer mail -yes", "recover -accept -by ann"))

	require.NotContains(t, transcript(t, db, "check"), "deleted")
	require.Regexp(t, `ann +accept_loss .* mail .*deleted by Kafka`, transcript(t, db, "audit list"))
}

// A topic has a new id, and its consumer cannot tell why. No view may call that lost commits, and each names both answers.
func TestRecover_NewTopicID(t *testing.T) {
	t.Parallel()

	db := withLosses(t)
	_, err := db.Pool.Exec(t.Context(), `DELETE FROM losses WHERE partition IS DISTINCT FROM 0; UPDATE losses SET new_topic_id = true, from_offset = 0`)
	require.NoError(t, err)

	for _, command := range []string{"check", "doctor"} {
		require.Regexp(t, `(?s)a topic's ID changed.*-topic\s+[a-z]\S*\s+-yes.*-topic\s+[a-z]\S*\s+-accept`, transcript(t, db, command))
	}
	requireGolden(t, "recover_new_topic_id.txt", transcript(t, db, "recover -accept", "recover -topic orders -accept"))
}

// The answer to lost commits must not also rewind a topic in doubt.
func TestRecover_GoesBackToLostCommitsFirst(t *testing.T) {
	t.Parallel()

	db := withLosses(t)
	_, err := db.Pool.Exec(t.Context(), `UPDATE losses SET new_topic_id = true WHERE partition = 0`)
	require.NoError(t, err)

	require.Contains(t, mustRun(t, db, "recover", "-yes"), "reprocess 1 record and")
	require.Equal(t, 2, strings.Count(transcript(t, db, "recover -yes", "recover -topic other -yes"), "nothing was done"))
	require.Contains(t, mustRun(t, db, "recover", "-topic", "orders", "-yes"), "reprocess 40 records and")
}
