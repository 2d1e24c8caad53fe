package lostcommits_test

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func newOffsets(pool *pgxpool.Pool, schemaName string) *lostcommits.Offsets {
	return &lostcommits.Offsets{Pool: primary.Watch(pool), Store: lostcommits.NewStore(schemaName), Consumer: "billing", Group: lostcommits.Group{Name: "group"}, Timeout: testkit.Timeout}
}

// owner follows the verdicts on one partition, as a Kafka source does.
type owner struct {
	*lostcommits.Offsets
	lostcommits.Progress
	open []lostcommits.Loss
}

// newOwner returns an owner that starts at the offset of a checkpoint.
func newOwner(o *lostcommits.Offsets, offset int64) *owner {
	return &owner{Offsets: o, Progress: lostcommits.Progress{
		Partition: lostcommits.Partition{Topic: "orders", TopicID: "a"}, Known: lostcommits.Checkpoint{Offset: offset}, Offset: offset,
	}}
}

// sync proves the owner's progress up to offset, and returns the step that it has taken.
func (o *owner) sync(t *testing.T, offset int64) lostcommits.Step {
	t.Helper()
	o.Offset = offset
	verdicts, open, err := o.Sync(t.Context(), []lostcommits.Progress{o.Progress})
	require.NoError(t, err)
	v := verdicts[0]
	if v.Step != lostcommits.Wait && v.Step != lostcommits.Examine {
		o.Known, o.Offset, o.Server = v.Checkpoint, v.Offset, v.Server
	}
	o.open = open
	return v.Step
}

func TestOffsets_FormerOwnerWritesLate(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	former, current := newOwner(newOffsets(db.Pool, db.Schema), 0), newOwner(newOffsets(db.Pool, db.Schema), 0)
	former.sync(t, 0)
	current.sync(t, 0)
	current.sync(t, 100)

	require.Equal(t, lostcommits.Continue, former.sync(t, 10))

	require.Equal(t, lostcommits.Continue, current.sync(t, 110))
	require.Empty(t, current.open)
}

// Without a topic id, a row may belong to a deleted topic of the same name. No source may start at it.
func TestOffsets_Stored(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	offsets := newOffsets(db.Pool, db.Schema)
	withID, withoutID := newOwner(offsets, 0), newOwner(offsets, 0)
	withoutID.TopicID = lostcommits.NoTopicID + "a"
	withID.sync(t, 10)
	withoutID.sync(t, 20)

	stored, err := offsets.Stored(t.Context())

	require.NoError(t, err)
	require.Equal(t, map[lostcommits.Partition]int64{withID.Partition: 10}, stored)
}

// A process froze between the write of its offsets and the commit. Its locks then kept the
// partition's next owner from starting.
func TestOffsets_FormerOwnerFreezes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	current, froze := newOwner(newOffsets(db.Pool, db.Schema), 0), false
	cfg := db.Pool.Config()
	cfg.ConnConfig.Tracer = pgtest.Tracer{AfterQuery: func(s pgtest.Statement) {
		if strings.Contains(s.SQL, "INSERT INTO") {
			froze = true
			require.Equal(t, lostcommits.Continue, current.sync(t, 0))
		}
	}}
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	former := newOwner(newOffsets(pool, db.Schema), 0)
	former.Timeout = time.Second

	testkit.Await(t, "a write before the timeout", func() bool {
		_, _, err := former.Sync(t.Context(), []lostcommits.Progress{former.Progress})
		require.Error(t, err)
		return froze
	})
}

func TestOffsets_Namesakes(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	first, otherTopic, otherGroup := newOwner(newOffsets(db.Pool, db.Schema), 0), newOwner(newOffsets(db.Pool, db.Schema), 0), newOwner(newOffsets(db.Pool, db.Schema), 0)
	otherTopic.TopicID, otherGroup.Group.Name = "b", "other"
	for _, o := range []*owner{first, otherTopic, otherGroup} {
		o.sync(t, 0)
		o.sync(t, 100)
	}

	_, err := db.Pool.Exec(t.Context(), `UPDATE partition_offsets SET next_offset = 40 WHERE source = 'group' AND topic_id = 'a'`)
	require.NoError(t, err)

	require.Equal(t, lostcommits.Restart, first.sync(t, 100), "the rows of the others hide no loss")
	require.Len(t, first.open, 1)
	require.Equal(t, lostcommits.Continue, otherGroup.sync(t, 110))
}

// Owners change, and commits are lost again, while the gap is being read.
func TestOffsets_DuringARecovery(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	offsets := newOffsets(db.Pool, db.Schema)
	restore := func(offset int64) {
		_, err := db.Pool.Exec(t.Context(), `UPDATE partition_offsets SET next_offset = $1`, offset)
		require.NoError(t, err)
	}
	o := newOwner(offsets, 0)
	o.sync(t, 0)
	o.sync(t, 100)
	restore(40)
	require.Equal(t, lostcommits.Restart, o.sync(t, 105))
	require.Equal(t, lostcommits.Wait, o.sync(t, 100))
	_, err := offsets.Store.Decide(t.Context(), db.Pool, o.open[0].ID, lostcommits.GoBack, "ann")
	require.NoError(t, err)
	require.Equal(t, lostcommits.Restart, o.sync(t, 100))
	require.Equal(t, lostcommits.Continue, o.sync(t, 40))
	require.Equal(t, lostcommits.Continue, o.sync(t, 70))

	next := newOwner(offsets, 100) // a late commit has moved the group's offset forward again
	require.Equal(t, lostcommits.Restart, next.sync(t, 100))
	require.EqualValues(t, 70, next.Offset)
	require.Equal(t, lostcommits.Continue, next.sync(t, 70))

	restore(50)
	require.Equal(t, lostcommits.Restart, next.sync(t, 80))
	require.Equal(t, lostcommits.Restart, next.sync(t, 70))
	require.EqualValues(t, 50, next.Offset)
	require.Len(t, next.open, 1, "the first decision covers the second loss")

	next.sync(t, 50)
	next.sync(t, 100)
	next.sync(t, 100)
	require.Empty(t, next.open)
}

// A row that only the primary has must not get a checkpoint. A safe failover would
// remove it, and that would look like a loss.
func TestOffsets_Standby(t *testing.T) {
	t.Parallel()
	services.Long(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	connect := func(url string) *pgxpool.Pool {
		pool, err := pgxpool.New(t.Context(), url)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	pool := connect(pair.URL())
	_, err := schema.Up(t.Context(), pool, "", 0)
	require.NoError(t, err)
	pair.AwaitReplay(t)
	o := newOwner(newOffsets(pool, ""), 0)

	_, _, err = newOffsets(connect(pair.Standby.URL()), "").Sync(t.Context(), []lostcommits.Progress{o.Progress})
	require.ErrorContains(t, err, "the server is read-only")

	pair.Standby.Stop()
	failed := make(chan error)
	go func() {
		_, _, err := o.Sync(t.Context(), []lostcommits.Progress{o.Progress})
		failed <- err
	}()
	pair.Primary.AwaitWaiting(t, 1)
	pair.Primary.CancelWaiting(t)
	require.ErrorIs(t, <-failed, durable.ErrCancelled)
}

// A restore to before a consumer's first start also removed its name. The consumer kept
// running, and commands showed a number for it.
func TestOffsets_NameIsLostToo(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	o := newOwner(newOffsets(db.Pool, db.Schema), 100)

	require.Equal(t, lostcommits.Wait, o.sync(t, 100))

	require.Equal(t, "billing", o.open[0].Consumer)
}

// A late commit has landed on a recreated topic, and its next owner skipped the records before it.
// Each case is a commit of offset 32 on the topic "new", in the cluster "here".
func TestOffsets_RecreatedTopic(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name string

		// rows has the topic id, the cluster, the first and the next offset, and the age in days.
		rows string

		byOperator, wantRestart bool
	}{
		{name: "Recreated", rows: `('old', 'here', 0, 40, 1)`, wantRestart: true},
		{name: "RowOfAnOlderRelease", rows: `('old', NULL, 0, 32, 1)`},
		{name: "CrashBeforeTheFirstCommit", rows: `('old', 'here', 0, 32, 1), ('new', 'here', 0, 0, 0)`, wantRestart: true},
		{name: "SetByAnOperator", rows: `('old', 'here', 0, 32, 1)`, byOperator: true},
		{name: "NewTopicIsInUse", rows: `('old', 'here', 0, 32, 1), ('new', NULL, 0, 5, 0)`},
		{name: "BeyondTheFormerRow", rows: `('old', 'here', 0, 31, 1)`},
		{name: "BeforeTheFormerRow", rows: `('old', 'here', 33, 40, 1)`},
		{name: "Mirror", rows: `('older', NULL, 0, 40, 2), ('old', 'there', 0, 32, 1)`},
		{name: "BrokersGotTopicIDs", rows: `('cluster-68657265', 'here', 0, 32, 1)`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			_, err := db.Pool.Exec(t.Context(), `
				INSERT INTO partition_offsets (consumer_id, source, topic, partition, topic_id, cluster_id, first_offset, next_offset, written_at)
				SELECT consumer_id('billing'), 'group', 'orders', 0, id, cluster, first, next, now() - age * interval '1 day'
				FROM (VALUES `+tt.rows+`) AS v (id, cluster, first, next, age)`)
			require.NoError(t, err)
			o := newOwner(newOffsets(db.Pool, db.Schema), 0)
			o.TopicID, o.Cluster, o.Resumes = "new", "here", !tt.byOperator
			o.Evidence = lostcommits.OtherLog

			step := o.sync(t, 32)

			require.Equal(t, tt.wantRestart, step == lostcommits.Restart)
			require.Equal(t, tt.wantRestart, o.Offset == 0)
		})
	}
}

// A topic has kept its log under a new id, and the last commit had failed. The former row proves the records after it.
func TestOffsets_SameLogBeyondTheCommit(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	former, next := newOwner(newOffsets(db.Pool, db.Schema), 0), newOwner(newOffsets(db.Pool, db.Schema), 0)
	former.Cluster = "here"
	former.sync(t, 0)
	former.sync(t, 40)
	next.TopicID, next.Cluster, next.Resumes = "new", "here", true
	require.Equal(t, lostcommits.Examine, next.sync(t, 32))

	next.Evidence = lostcommits.SameLog

	require.Equal(t, lostcommits.Restart, next.sync(t, 32))
	require.EqualValues(t, 40, next.Offset)
}

// Owners that follow each other find the same deleted offsets. Each is reported once, and a handled one never.
func TestOffsets_DeletedRecords(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	offsets := newOffsets(db.Pool, db.Schema)
	offsets.Group.AutoRecover = true
	newOwner(offsets, 0).sync(t, 10)

	for _, logStart := range []int64{8, 25, 25, 30} {
		o := newOwner(offsets, 5)
		o.Deleted = []lostcommits.Range{{From: 5, To: logStart}}
		require.Equal(t, lostcommits.Continue, o.sync(t, 5))
		require.Empty(t, o.open)
	}

	open, err := offsets.Store.List(t.Context(), db.Pool, lostcommits.Filter{Deleted: true})
	require.NoError(t, err)
	summary := lostcommits.Summarize(open)[0]
	require.EqualValues(t, 20, summary.Left)
	require.Equal(t, "topic orders, partition 0, offsets 10-24 (the first of 2 gaps)", summary.Place())
	applied, err := offsets.Store.Decide(t.Context(), db.Pool, open[0].ID, lostcommits.GoBack, "ann")
	require.NoError(t, err)
	require.False(t, applied)
	var gaps int
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM losses WHERE from_offset < to_offset`).Scan(&gaps))
	require.Zero(t, gaps, "older releases pause for a gap")
}
