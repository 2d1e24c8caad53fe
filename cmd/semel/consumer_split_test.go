package main_test

import (
	"crypto/rand"
	"errors"
	"net/url"
	"os"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/kafka"
)

// cloneOf copies a database of the test server, or creates an empty one if from is nil.
func cloneOf(t *testing.T, from *pgtest.DB) *pgtest.DB {
	t.Helper()
	admin := &pgtest.DB{URL: services.Postgres(t)}
	address, err := url.Parse(admin.URL)
	if err != nil || address.Scheme == "" {
		services.Unsuitable(t, "the connection string is not a URL")
	}
	name, template := "semel_test_"+strings.ToLower(rand.Text()[:20]), "template0"
	if from != nil {
		template = valueOf(t, from, `SELECT current_database()`)
	}
	valueOf(t, admin, `CREATE DATABASE `+name+` ENCODING 'UTF8' TEMPLATE `+template)
	t.Cleanup(func() { valueOf(t, admin, `DROP DATABASE `+name+` WITH (FORCE)`) })
	address.Path = "/" + name
	return &pgtest.DB{URL: address.String(), Schema: schema.Default}
}

// splitting is a consumer without buckets that has handled messages, and is stopped.
type splitting struct {
	*sharedTopic
	db *pgtest.DB
}

func newSplitting(t *testing.T) splitting {
	t.Helper()
	s := splitting{newSharedTopic(t), cloneOf(t, nil)}
	require.Zero(t, semel(t, s.db.URL, "migrate", "up").code)
	valueOf(t, s.db, createEffects)
	s.publish(20)
	s.catchUp(s.db, nil, "shop")
	return s
}

func (s splitting) split(keep string, args ...string) result {
	s.t.Helper()
	return semel(s.t, s.db.URL, append([]string{"consumer", "split", "shipping", "-kafka", s.Brokers[0], "-by", "ana", "-keep", keep}, args...)...)
}

// requireRefusal checks that a split fails for a reason, and changes neither database nor Kafka.
func (s splitting) requireRefusal(clone *pgtest.DB, reason string) {
	s.t.Helper()
	r := s.split("0-3/8", "-clone", clone.URL, "-yes")
	require.Equal(s.t, 1, r.code, r.stdout)
	require.Contains(s.t, r.stderr, reason)
	for _, db := range []*pgtest.DB{s.db, clone} {
		require.Equal(s.t, "0", valueOf(s.t, db, `SELECT bucket_count FROM semel.consumers`))
	}
	require.Zero(s.t, s.committed("shop.0-3of8"))
}

func (s splitting) commit(group string, offset int64) {
	s.t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(s.Name, 0, offset, -1)
	require.NoError(s.t, s.Admin.CommitAllOffsets(s.t.Context(), group, offsets))
}

// bucketFindings returns the doctor's findings on buckets, in one line.
func bucketFindings(t *testing.T, db *pgtest.DB, others ...*pgtest.DB) string {
	t.Helper()
	args := []string{"doctor"}
	for _, other := range others {
		args = append(args, "-other-database", other.URL)
	}
	return strings.Join(strings.Fields(semel(t, db.URL, args...).stdout), " ")
}

// A database is split under a backlog. The first try fails between its two commits, and the repeat completes it.
func TestConsumerSplit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newSplitting(t)
	s.publish(30)
	preview := s.split("0-3/8")
	require.Contains(t, preview.stdout, `would split "shipping": buckets 0-3/8 in the database, and 4-7/8 in the clone`)
	clone := cloneOf(t, s.db)
	require.Equal(t, preview, s.split("0-3/8", "-clone", clone.URL))
	require.Zero(t, s.committed("shop.4-7of8"), "a preview copies nothing")

	valueOf(t, s.db, `
		CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE 'interrupted'; END$$;
		CREATE CONSTRAINT TRIGGER fail AFTER UPDATE ON semel.consumers INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION fail()`)
	require.Contains(t, s.split("0-3/8", "-clone", clone.URL, "-yes").stderr, "interrupted")
	require.Contains(t, bucketFindings(t, s.db, clone), `problem buckets 4-7/8, consumer "shipping": these buckets have several owners`)
	valueOf(t, s.db, `DROP FUNCTION fail CASCADE`)
	require.Contains(t, s.split("0-3/8", "-clone", clone.URL, "-yes").stdout, "the groups shop.0-3of8 and shop.4-7of8 continue where shop stopped")
	again := s.split("0-3/8", "-clone", clone.URL, "-yes")
	require.Zero(t, again.code, again.stderr)
	require.Contains(t, again.stdout, "nothing to do")

	for _, group := range []string{"shop.0-3of8", "shop.0-3of8.semel", "shop.4-7of8", "shop.4-7of8.semel"} {
		require.Equal(t, 20, s.committed(group), group)
	}
	const decisions = `SELECT string_agg(concat_ws(' ', action, decided_by, detail), '; ') FROM semel.decisions`
	require.Equal(t, "split ana buckets 0-3/8, of 0-7/8", valueOf(t, s.db, decisions))
	require.Equal(t, "split ana buckets 4-7/8, of 0-7/8", valueOf(t, clone, decisions))
	require.Contains(t, bucketFindings(t, s.db, clone), `ok buckets, consumer "shipping": each of the 8 message buckets is owned by exactly one database`)
	require.ErrorContains(t, s.failure(clone, nil, inbox.Config{}), "is none, but this database owns 4-7/8")

	valueOf(t, s.db, `DELETE FROM effects WHERE account > 3`)
	valueOf(t, clone, `DELETE FROM effects WHERE account <= 3`)
	s.catchUp(s.db, bucketsFrom(0, 3), "shop.0-3of8")
	s.catchUp(clone, bucketsFrom(4, 7), "shop.4-7of8")
	s.requireEffects(s.db, 0, 3)
	s.requireEffects(clone, 4, 7)
	require.Equal(t, "0", valueOf(t, clone, `SELECT count(*) FROM semel.losses`), "the copied checkpoints match the copied rows")

	require.Contains(t, s.split("4-5/8").stderr, "it must be the beginning of 0-3/8")
	require.Contains(t, s.split("0-1/8", "-clone", clone.URL).stderr, "it is not a clone of this database")
	third := cloneOf(t, s.db)
	require.Zero(t, s.split("0-1/8", "-clone", third.URL, "-yes").code)
	require.Equal(t, s.published, s.committed("shop.2-3of8"))
	require.Contains(t, bucketFindings(t, s.db, clone), `problem buckets 2-3/8, consumer "shipping": none of the given databases owns these buckets`)
	require.Contains(t, bucketFindings(t, s.db), "not checked buckets 2-7/8")
}

func TestConsumerSplit_Refuses(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newSplitting(t)
	clone := cloneOf(t, s.db)

	const message = `semel.consumer_id('shipping'), gen_random_uuid()`
	work := []struct{ table, insert, reason string }{
		{"inbox_messages", `(consumer_id, message_id, ready_at) VALUES (` + message + `, now())`, "1 stored message"},
		{"dead_letters", `(consumer_id, message_id, reason) VALUES (` + message + `, 'permanent')`, "1 open dead letter"},
		{"outbox", `(id, aggregatetype, aggregateid, type) VALUES (gen_random_uuid(), 'account', '1', 'Changed')`, "1 unpublished event"},
		{"calls", `(consumer_id, message_id, step, idempotency_key) VALUES (` + message + `, 'charge', 'key')`, "1 unfinished call"},
		{"losses", `(consumer_id, id, source, lost_since, lost_until) VALUES (` + message + `, '', now(), now())`, "1 open loss report"},
	}
	for i, w := range work {
		db := []*pgtest.DB{s.db, clone}[i%2]
		valueOf(t, db, `INSERT INTO semel.`+w.table+w.insert)
		s.requireRefusal(clone, "has work that both halves would do: "+w.reason)
		valueOf(t, db, `DELETE FROM semel.`+w.table)
	}

	s.requireRefusal(s.db, "both connection strings name one database")

	// With the address of another cluster, the new groups would get no offsets.
	elsewhere := splitting{newSharedTopic(t), s.db}
	elsewhere.requireRefusal(clone, `group "shop" has no offsets of the topic "payments"`)
	elsewhere.commit("shop", 0)
	elsewhere.requireRefusal(clone, `topic "payments" is not the one that the consumer has read`)

	s.commit("shop.4-7of8", 1000)
	s.requireRefusal(clone, `group "shop.4-7of8" has offsets of its own`)
	_, err := s.Admin.DeleteGroup(t.Context(), "shop.4-7of8")
	require.NoError(t, err)

	// A process without a source has run since the clone was made.
	valueOf(t, s.db, `UPDATE semel.activity_processes SET seen_at = seen_at + interval '1 s'`)
	s.requireRefusal(clone, "the clone differs from the database")

	// The database is ahead of the clone, which would handle these messages again.
	s.publish(10)
	stop := s.start(s.db, nil)
	s.awaitCommits("shop")
	require.Contains(t, s.split("0-3/8").stderr, "1 running consumer")
	valueOf(t, s.db, `DELETE FROM semel.activity_processes`) // as with ActivityOff
	require.Regexp(t, `group "shop" has members|1 running consumer`, s.split("0-3/8").stderr)
	stop()
	for _, db := range []*pgtest.DB{s.db, clone} {
		valueOf(t, db, `DELETE FROM semel.activity_processes`)
	}
	s.requireRefusal(clone, "the clone differs from the database")

	// The group is ahead of the database, which may have lost commits.
	s.commit("shop", 1000)
	require.Contains(t, s.split("0-3/8").stderr, `group "shop" is at offset 1000 of payments/0`)
}

// A consumer that starts in the middle of a split waits for it, and is then refused.
func TestConsumerSplit_ConcurrentStart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newSplitting(t)
	s.publish(10)
	clone := cloneOf(t, s.db)
	valueOf(t, clone, `
		CREATE TABLE gate ();
		CREATE FUNCTION wait() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN
			WHILE NOT EXISTS (SELECT FROM gate) LOOP PERFORM pg_sleep(0.02); END LOOP;
			RETURN NULL;
		END$$;
		CREATE TRIGGER wait AFTER UPDATE ON semel.consumers EXECUTE FUNCTION wait()`)
	waitsFor := func(db *pgtest.DB, event string) bool {
		return valueOf(t, db, `SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND wait_event = '`+event+`'`) != "0"
	}
	split, ended := make(chan result, 1), make(chan error, 1)
	go func() { split <- s.split("0-3/8", "-clone", clone.URL, "-yes") }()
	testkit.Await(t, "the split to pass its checks", func() bool { return waitsFor(clone, "PgSleep") })

	go func() { ended <- s.failure(s.db, nil, inbox.Config{}) }()
	const effects = `SELECT count(*) FROM effects`
	testkit.Await(t, "the consumer to wait or deliver", func() bool { return waitsFor(s.db, "relation") || valueOf(t, s.db, effects) != "20" })
	valueOf(t, clone, `INSERT INTO gate DEFAULT VALUES`)

	require.Zero(t, (<-split).code)
	require.ErrorContains(t, <-ended, "is none, but this database owns 0-3/8")
	require.Equal(t, "20", valueOf(t, s.db, effects))
}

// The clone is lost, and its only backup is older than the split. A repeat of the split and
// semel recover bring back its messages from before and after the split.
func TestConsumerSplit_EarlierBackup(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newSplitting(t)
	backup := cloneOf(t, s.db)
	s.publish(10)
	s.catchUp(s.db, nil, "shop")
	clone, unsplit := cloneOf(t, s.db), cloneOf(t, s.db)
	require.Zero(t, s.split("0-3/8", "-clone", clone.URL, "-yes").code)
	s.publish(10)
	s.catchUp(clone, bucketsFrom(4, 7), "shop.4-7of8")
	require.ErrorContains(t, s.failure(backup, bucketsFrom(4, 7), inbox.Config{}), "repeat semel consumer split")

	// A copy that has passed the split has handled messages of the other half.
	valueOf(t, unsplit, `UPDATE semel.partition_offsets SET next_offset = next_offset + 1`)
	require.Contains(t, s.split("0-3/8", "-clone", unsplit.URL, "-yes").stderr, "the clone is ahead")
	repeat := s.split("0-3/8", "-clone", backup.URL, "-yes")
	require.Zero(t, repeat.code, repeat.stderr)

	valueOf(t, backup, `DELETE FROM effects WHERE account <= 3`)
	s.start(backup, bucketsFrom(4, 7))
	testkit.Await(t, "the recovery", func() bool {
		if valueOf(t, backup, `SELECT count(*) FROM semel.losses`) != "0" {
			semel(t, backup.URL, "recover", "-by", "ana", "-yes")
		}
		return valueOf(t, backup, `SELECT count(*) >= 20 FROM effects`) == "t"
	})
	s.requireEffects(backup, 4, 7)

	// After a second split, the first one's backups would get a range that never existed.
	valueOf(t, unsplit, `UPDATE semel.partition_offsets SET next_offset = next_offset - 1`)
	require.Zero(t, s.split("0-1/8", "-clone", cloneOf(t, s.db).URL, "-yes").code)
	require.Contains(t, s.split("0-1/8", "-clone", unsplit.URL, "-yes").stderr, `group "shop.2-7of8" has no offsets`)
}

// Both halves are restored from before the split. The refusals must not advise deleting the
// offsets that a recovery needs, or cloning again, which would discard the other half.
func TestConsumerSplit_BothHalvesRestored(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newSplitting(t)
	oldOwn, oldClone := splitting{s.sharedTopic, cloneOf(t, s.db)}, cloneOf(t, s.db)
	s.publish(10)
	s.catchUp(s.db, nil, "shop")
	newOwn, newClone, clone := splitting{s.sharedTopic, cloneOf(t, s.db)}, cloneOf(t, s.db), cloneOf(t, s.db)
	require.Zero(t, s.split("0-3/8", "-clone", clone.URL, "-yes").code)
	s.publish(10)
	s.catchUp(clone, bucketsFrom(4, 7), "shop.4-7of8")

	require.Contains(t, newOwn.split("0-3/8", "-clone", newClone.URL, "-yes").stderr, "after a restore, keep it for the recovery")
	_, err := s.Admin.DeleteGroup(t.Context(), "shop") // the last step of a split
	require.NoError(t, err)
	require.Contains(t, newOwn.split("0-3/8", "-clone", newClone.URL, "-yes").stderr, "after a restore, keep them for the recovery")

	// This backup is from before the consumer's first message.
	valueOf(t, newClone, `DELETE FROM semel.partition_offsets`)
	require.Contains(t, s.split("0-3/8", "-clone", newClone.URL, "-yes").stderr, "restore a later backup of it")

	// One half is repaired first. It then has older offsets than the other half's newest backup.
	require.Zero(t, s.split("0-3/8", "-clone", oldClone.URL, "-yes").code)
	require.Contains(t, newOwn.split("0-3/8", "-clone", oldClone.URL, "-yes").stderr, "restore an older backup of it")
	repeat := oldOwn.split("0-3/8", "-clone", oldClone.URL, "-yes")
	require.Zero(t, repeat.code, repeat.stderr)
}

// guideSQL returns the first statements after a heading of the guide.
func guideSQL(t *testing.T, heading string) string {
	t.Helper()
	guide, err := os.ReadFile("../../docs/guides/databases.md")
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(guide), "# "+heading+"\n")
	_, statements, found := strings.Cut(section, "```sql")
	require.True(t, found, heading)
	statements, _, _ = strings.Cut(statements, "```")
	return statements
}

// After the guide's correction, the new group reads the topic again. Only the added buckets take effect.
func TestBuckets_GuideCorrectsTheFirstRange(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	topic, db := newSharedTopic(t), withEffects(t)
	topic.publish(24)
	topic.catchUp(db, &kafka.Buckets{Last: 3, Count: 64, Of: accountOf}, "shop.0-3of64")

	statement := strings.Replace(guideSQL(t, "Correct a first range"), "'balances'", "'shipping'", 1)
	valueOf(t, db, schema.Qualify(statement, db.Schema))

	topic.catchUp(db, &kafka.Buckets{Last: 31, Count: 64, Of: accountOf}, "shop.0-31of64")
	topic.requireEffects(db, 0, 7)
}

// The guide's statements remove the other half's timers, also a due one, and leave no record of them.
func TestConsumerSplit_GuideDividesTimers(t *testing.T) {
	t.Parallel()

	statements := guideSQL(t, "Timers and your own rows")
	db := pgtest.New(t)
	valueOf(t, db, `CREATE TABLE accounts AS SELECT id FROM unnest('{31,32,64}'::int[]) AS id`)
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		timers := inbox.NewTimers(db.Schema, "balances")
		return errors.Join(timers.Set(t.Context(), tx, inbox.Timer{ID: "remind:31"}), timers.Set(t.Context(), tx, inbox.Timer{ID: "remind:32"}))
	}))

	valueOf(t, db, schema.Qualify(statements, db.Schema))

	require.Equal(t, "remind:31", valueOf(t, db, `SELECT string_agg(message_text, ' ') FROM timers`))
	require.Equal(t, "1", valueOf(t, db, `SELECT count(*) FROM processed_messages`))
	require.Equal(t, "31 64", valueOf(t, db, `SELECT string_agg(id::text, ' ' ORDER BY id) FROM accounts`))
}

func TestConsumerSplit_CommandLine(t *testing.T) {
	t.Parallel()

	tests := map[string]string{
		"-keep 0-3/8":               "needs the name of one consumer",
		"shipping":                  "-keep: expected the first bucket",
		"shipping -keep 0-3/8x":     "-keep: expected the first bucket",
		"shipping -keep 3-2/8":      "they must be in order",
		"shipping -keep 0-3/70000":  "it must be from 1 to 65536",
		"shipping -keep 0-3/8 -yes": "-yes needs -clone",
		"shipping -keep 0-3/8":      "no Kafka broker",
	}
	for args, want := range tests {
		r := semel(t, "", strings.Fields("consumer split -by ana "+args)...)

		require.Equal(t, 2, r.code, args)
		require.Contains(t, r.stderr, want)
	}
}

// A database had a second Kafka consumer, which neither the split nor the doctor mentioned.
// Both halves would have shared its group, and each would have got messages of the other's accounts.
func TestConsumerSplit_NamesTheOtherConsumers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newSplitting(t)
	valueOf(t, s.db, `
		SET search_path = semel;
		INSERT INTO consumers (id, name) SELECT consumer_id(name), name FROM unnest('{billing,former,webhooks}'::text[]) AS name;
		INSERT INTO partition_offsets (consumer_id, source, topic, topic_id, partition, first_offset, next_offset)
		SELECT consumer_id(name), name, topic, topic_id, 0, 0, 1 FROM partition_offsets, unnest('{billing,former}'::text[]) AS name WHERE partition = 0`)
	s.commit("billing", 1)
	mustRun(t, s.db, "consumer", "retire", "former", "-yes")
	const reminder = "also split these Kafka consumers before you start any process: billing\n"

	require.Contains(t, s.split("0-3/8").stdout, reminder)
	clone := cloneOf(t, s.db)
	require.Contains(t, s.split("0-3/8", "-clone", clone.URL, "-yes").stdout, reminder)
	require.Regexp(t, `"unsplit_consumers": \[\s*"billing"\s*\]`, s.split("0-3/8", "-clone", clone.URL, "-yes", "-json").stdout)
	require.Contains(t, bucketFindings(t, s.db), `buckets, consumer "billing": it reads Kafka without buckets`)
	require.Contains(t, bucketFindings(t, s.db, clone), `warning buckets, consumer "billing": it reads Kafka without buckets`)

	last := mustRun(t, s.db, "consumer", "split", "billing", "-kafka", s.Brokers[0], "-keep", "0-3/8", "-clone", clone.URL, "-yes")

	require.NotContains(t, last, "also split")
	require.NotContains(t, bucketFindings(t, s.db, clone), "without buckets")
}

// After a split, both databases drew invoice number 1. Two customers' charges got one idempotency
// key, and the command had not warned of it.
func TestConsumerSplit_WarnsOfEqualIDs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	s := newSplitting(t)
	const warning = "must be unique across databases"

	require.Contains(t, s.split("0-3/8").stdout, warning)
	require.Contains(t, s.split("0-3/8", "-json").stdout, warning)
	require.Contains(t, s.split("0-3/8", "-clone", cloneOf(t, s.db).URL, "-yes").stdout, warning)
}
