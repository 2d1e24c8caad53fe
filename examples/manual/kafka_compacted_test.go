package manual

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A year-old topic has a price, its tombstone and a new price, and a tombstone for another item. No record blocks its key.
func TestPrices(t *testing.T) {
	t.Parallel()

	services.Postgres(t)
	db := inboxtest.Database(t, `CREATE TABLE prices (item text PRIMARY KEY, cents bigint)`)
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "prices"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	producer, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.DefaultProduceTopic("prices"))
	require.NoError(t, err)
	t.Cleanup(producer.Close)
	for _, record := range []*kgo.Record{
		kgo.KeyStringRecord("tea", `{"cents": 300}`), kgo.KeyStringRecord("jam", `{"cents": 500}`),
		{Key: []byte("tea")},
		{Key: []byte("jam")},
		kgo.KeyStringRecord("tea", `{"cents": 350}`),
	} {
		record.Timestamp = time.Now().AddDate(-1, 0, 0)
		require.NoError(t, producer.ProduceSync(t.Context(), record).FirstErr())
	}

	startReplica(t, db.Pool, Prices(cluster.ListenAddrs()))

	awaitRows(t, db.Pool, 5, `semel.processed_messages WHERE outcome = 1`)
	awaitRows(t, db.Pool, 1, `prices HAVING min(item) = 'tea' AND min(cents) = 350`)
}
