package main_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// writeZeros writes an event with a payload of zeros for each of n aggregates of the type order.
func writeZeros(t *testing.T, db *pgtest.DB, n, size int) {
	t.Helper()
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
		var events []outbox.Event
		for i := range n {
			events = append(events, outbox.Event{AggregateType: "order", AggregateID: fmt.Sprint(i), Type: "t", Payload: make([]byte, size)})
		}
		return outbox.NewWriter(db.Schema).Write(t.Context(), tx, events...)
	}))
}

// orderBroker starts a broker with the topic order.
func orderBroker(t *testing.T, partitions int32) (cluster *kfake.Cluster, address string) {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(partitions, "order"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster, cluster.ListenAddrs()[0]
}

func TestRelay_Kafka_Compression(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for codec, want := range map[string]kgo.CompressionCodecType{
		"": kgo.CodecSnappy, "none": kgo.CodecNone, "gzip": kgo.CodecGzip, "lz4": kgo.CodecLz4, "zstd": kgo.CodecZstd,
	} {
		t.Run(codec, func(t *testing.T) {
			t.Parallel()

			_, address := orderBroker(t, 1)
			db := pgtest.New(t)
			writeZeros(t, db, 1, 1000)
			client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics("order"))
			require.NoError(t, err)
			defer client.Close()
			ctx, cancel := context.WithTimeout(t.Context(), deadline)
			defer cancel()

			startRelay(t, db, nil, "-kafka", address, "-kafka-compression", codec)

			fetches := client.PollFetches(ctx)
			require.NoError(t, fetches.Err0())
			require.EqualValues(t, want, fetches.Records()[0].Attrs.CompressionType())
		})
	}
}

// Event Hubs refuses snappy, and the relay quarantined events for that. Now they wait,
// and the log names the flag.
func TestRelay_Kafka_CompressionRefused(t *testing.T) {
	t.Parallel()

	cluster, address := orderBroker(t, 1)
	cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: kerr.UnsupportedForMessageFormat, Count: -1})
	db := pgtest.New(t)
	writeZeros(t, db, 2, 1000)

	p := startRelay(t, db, nil, "-kafka", address, "-attempt-timeout", "30s")

	testkit.Await(t, "the advice", func() bool { return p.stderr.Has("give -kafka-compression none") })
	p.stop(t, syscall.SIGTERM)
	require.Equal(t, "pending 0, pending 1", statesOf(t, db, "order"))
}

// Event Hubs closes the connection if the batches of one request exceed 1,046,528 bytes together.
func TestRelay_Kafka_BatchBytesLimitRequests(t *testing.T) {
	t.Parallel()

	cluster, address := orderBroker(t, 16)
	var largest atomic.Int64
	cluster.ControlKey(int16(kmsg.Produce), func(req kmsg.Request) (kmsg.Response, error, bool) {
		largest.Store(max(largest.Load(), int64(len(req.AppendTo(nil)))))
		return nil, nil, false
	})
	db := pgtest.New(t)
	writeZeros(t, db, 30, 200_000)

	startRelay(t, db, nil, "-kafka", address, "-kafka-compression", "none", "-kafka-batch-bytes", "1000000")

	testkit.Await(t, "all events", func() bool { return waiting(t, db) == 0 })
	require.Greater(t, largest.Load(), int64(200_000))
	require.Less(t, largest.Load(), int64(1_046_528))
}
