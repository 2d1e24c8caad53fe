package systemtest_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Retention deleted records that a stopped consumer had not read. Only a log line and a counter
// showed that, and semel check said that nothing needs a person.
func TestDeleted_WhileStopped(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDeleted(t, 15)

	b.consume(t)
	b.awaitEnd(t)

	b.requireDeleted(t, 15)
}

// The group's commits had expired too, so only the database knew where the consumer had stopped.
func TestDeleted_WithTheCommits(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupDeleted(t, 15)
	_, err := b.topic.Admin.DeleteGroup(t.Context(), b.topic.Group)
	require.NoError(t, err)

	b.consume(t)
	b.awaitEnd(t)

	b.requireDeleted(t, 15)
}

// No record was left, so no fetch revealed the gap. The next record must not report it again.
func TestDeleted_WholePartition(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupDeleted(t, 2*lossRound)

	b.consume(t)
	b.await(t, `EXISTS (SELECT FROM losses)`)
	b.handleRound(t)

	b.requireDeleted(t, 2*lossRound)
}

// Retention has removed the records from before a new group, and later an aborted transaction with
// its marker. The consumer has handled none of these offsets, but has missed nothing.
func TestDeleted_NothingMissed(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupLoss(t)
	deleteBefore := func(offset int64) {
		oldest := kadm.Offsets{}
		oldest.AddOffset(b.topic.Name, 0, offset, -1)
		deleted, err := b.topic.Admin.DeleteRecords(t.Context(), oldest)
		require.NoError(t, err)
		require.NoError(t, deleted.Error())
	}
	b.sendRound(t)
	deleteBefore(1)
	producer, err := b.topic.NewClient(kgo.TransactionalID(b.topic.Group), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	defer producer.Close()
	require.NoError(t, producer.BeginTransaction())
	require.NoError(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: b.topic.Name}).FirstErr())
	require.NoError(t, producer.EndTransaction(t.Context(), kgo.TryAbort))
	const afterMarker = lossRound + 2
	r := b.consume(t)
	b.await(t, fmt.Sprintf(`(SELECT max(next_offset) = %d FROM partition_offsets)`, afterMarker))
	r.finish(t)

	deleteBefore(afterMarker)
	b.sendRound(t)
	b.consume(t)
	b.await(t, fmt.Sprintf(`(SELECT max(next_offset) = %d FROM partition_offsets)`, afterMarker+lossRound))

	var losses int
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM losses`).Scan(&losses))
	require.Zero(t, losses)
}

// setupDeleted stops a consumer after the first of three rounds, and deletes n unread records of partition 0.
func setupDeleted(t *testing.T, n int64) *lossBundle {
	t.Helper()
	b := setupLoss(t)
	r := b.consume(t)
	b.handleRound(t)
	r.finish(t)
	b.sendRound(t)
	b.sendRound(t)
	oldest := kadm.Offsets{}
	oldest.AddOffset(b.topic.Name, 0, lossRound+n, -1)
	oldest.AddOffset(b.topic.Name, 1, lossRound, -1) // these were handled
	_, err := b.topic.Admin.DeleteRecords(t.Context(), oldest)
	require.NoError(t, err)
	return b
}

// requireDeleted requires the report of n deleted records, and the effects of all others.
func (b *lossBundle) requireDeleted(t *testing.T, n int) {
	t.Helper()
	require.Equal(t, len(b.sent)-n, b.count(t))
	var reports []string
	for _, c := range health.Judge(health.NewStore(b.Schema).Read(t.Context(), b.Pool)) {
		if c.Severity == health.NeedsPerson {
			reports = append(reports, c.Summary())
		}
	}
	want := fmt.Sprintf("Kafka has deleted up to %d records before %q read them: topic %s, partition 0, offsets %d-%d", n, consumer, b.topic.Name, lossRound, lossRound+n-1)
	require.Equal(t, []string{want}, reports)
}
