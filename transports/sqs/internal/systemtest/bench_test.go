package systemtest_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/goal"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
)

var (
	benchRounds   = flag.Int("rounds", 0, "pairs of rounds of TestBench; 0 skips it")
	benchMessages = flag.Int("messages", 10_000, "messages of each round of TestBench; a tenth with large payloads")
)

const benchWorkers = 16

// backlog is the input of a round.
type backlog struct{ messages, bytes int }

// TestBench prints the lines of make bench that need the AWS SDK. Their values do not fail it.
func TestBench(t *testing.T) {
	if *benchRounds < 1 {
		t.Skip("use make bench RUN=sqs")
	}
	var summary goal.Summary
	requests := compare(t, &summary, "sqs.vs_handwritten", goal.AtLeast(0.8).Published(0.92), backlog{*benchMessages, 300})
	fmt.Printf("BENCH sqs.requests_per_message %.3f (%s; min %.3f, max %.3f of %d rounds)\n",
		median(requests), summary.Judge("sqs.requests_per_message", goal.AtMost(0.25).Published(0.2), median(requests)),
		slices.Min(requests), slices.Max(requests), len(requests))
	compare(t, &summary, "sqs.vs_handwritten_100k", goal.AtLeast(0.8).Published(0.83), backlog{*benchMessages / 10, 100_000})
	fmt.Println(&summary)
}

// compare prints the ratio of the rates. It returns Semel's requests per message in each round.
func compare(t *testing.T, summary *goal.Summary, name string, g goal.Goal, input backlog) (requests []float64) {
	var ratios []float64
	var rates [2][]float64
	sides := [2]side{withSemel, handwritten}
	for _, s := range sides {
		measure(t, s, input) // Java compiles the emulator meanwhile
	}
	for round := range *benchRounds {
		for _, i := range []int{round % 2, 1 - round%2} {
			rate, perMessage := measure(t, sides[i], input)
			rates[i] = append(rates[i], rate)
			if i == 0 {
				requests = append(requests, perMessage)
			}
		}
		ratios = append(ratios, rates[0][round]/rates[1][round])
	}
	fmt.Printf("BENCH %s %.3f (%s; min %.3f, max %.3f of %d pairs; [Semel %.0f/s, handwritten %.0f/s])\n",
		name, median(ratios), summary.Judge(name, g, median(ratios)),
		slices.Min(ratios), slices.Max(ratios), len(ratios), median(rates[0]), median(rates[1]))
	return requests
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// side consumes the queue until ctx ends.
type side func(ctx context.Context, b *testBundle, pool *pgxpool.Pool, client *awssqs.Client) error

// measure times one side from its start until it has deleted a whole backlog.
func measure(t *testing.T, consume side, input backlog) (rate, requestsPerMessage float64) {
	require.True(t, t.Run("Round", func(t *testing.T) {
		b, n := setup(t, sqstest.Spec{Visibility: 30}), input.messages
		_, err := b.Pool.Exec(t.Context(), `
			CREATE TABLE accounts (id int PRIMARY KEY, balance bigint);
			INSERT INTO accounts SELECT generate_series(0, 9999), 0;
			CREATE TABLE handled (handled_at timestamptz DEFAULT clock_timestamp(), message_id uuid, consumer_id int, PRIMARY KEY (consumer_id, message_id))`)
		require.NoError(t, err)
		msgs := make([]*handler.Message, n)
		for i := range msgs {
			msgs[i] = &handler.Message{ID: outbox.NewID(), Type: "paid", Key: fmt.Append(nil, rand.N(10_000)), Payload: bytes.Repeat([]byte("x"), input.bytes)}
		}
		require.NoError(t, errors.Join(QueueRelay(sqstest.Client(), b.queue.URL).Publisher.Publish(t.Context(), msgs)...))

		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		pool, began := b.NewPool(t, benchWorkers+2), time.Now()
		finish := sync.OnceFunc(func() {
			rate = float64(n) / time.Since(began).Seconds()
			cancel()
		})
		var requests, deleted atomic.Int64
		countDeleted := func(_ *awssqs.DeleteMessageBatchInput, next func() (*awssqs.DeleteMessageBatchOutput, error)) (*awssqs.DeleteMessageBatchOutput, error) {
			out, err := next()
			if err == nil && deleted.Add(int64(len(out.Successful))) >= int64(n) {
				finish()
			}
			return out, err
		}
		client := sqstest.Client(sqstest.Observe(func(string) { requests.Add(1) }), sqstest.Intercept(countDeleted))
		if err := consume(ctx, b, pool, client); !errors.Is(err, context.Canceled) {
			require.NoError(t, err)
		}
		require.Equal(t, n, b.count(t, "accounts, generate_series(1, balance)"))
		requestsPerMessage = float64(requests.Load()) / float64(n)
	}))
	return rate, requestsPerMessage
}

func credit(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, "UPDATE accounts SET balance = balance + 1 WHERE id = $1", string(msg.Key))
	return err
}

func withSemel(ctx context.Context, b *testBundle, pool *pgxpool.Pool, client *awssqs.Client) error {
	in, err := inbox.New(pool, "orders", credit, inbox.Config{Schema: b.Schema, Workers: benchWorkers})
	if err != nil {
		return err
	}
	return in.Run(ctx, QueueConsumer(client, b.queue.URL, credit).Source)
}

// handwritten lets each worker receive ten messages, handle them, and delete them together. It renews no lease.
func handwritten(ctx context.Context, b *testBundle, pool *pgxpool.Pool, client *awssqs.Client) error {
	workers, ctx := errgroup.WithContext(ctx)
	for range benchWorkers {
		workers.Go(func() (err error) {
			for err == nil {
				err = handleTen(ctx, pool, client, b.queue.URL)
			}
			return err
		})
	}
	return workers.Wait()
}

func handleTen(ctx context.Context, pool *pgxpool.Pool, client *awssqs.Client, url string) error {
	out, err := client.ReceiveMessage(ctx, &awssqs.ReceiveMessageInput{
		QueueUrl: &url, MaxNumberOfMessages: 10, WaitTimeSeconds: 5, MessageAttributeNames: []string{"All"},
	})
	if err != nil || len(out.Messages) == 0 {
		return err
	}
	var handled []types.DeleteMessageBatchRequestEntry
	for _, m := range out.Messages {
		id, key := *m.MessageAttributes["message-id"].StringValue, *m.MessageAttributes["message-key"].StringValue
		err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			tag, err := tx.Exec(ctx, "INSERT INTO handled (consumer_id, message_id) VALUES (1, $1) ON CONFLICT DO NOTHING", id)
			if err != nil || tag.RowsAffected() == 0 {
				return err
			}
			return credit(ctx, tx, &handler.Message{Key: []byte(key)})
		})
		if err != nil {
			return err
		}
		handled = append(handled, types.DeleteMessageBatchRequestEntry{Id: m.MessageId, ReceiptHandle: m.ReceiptHandle})
	}
	_, err = client.DeleteMessageBatch(ctx, &awssqs.DeleteMessageBatchInput{QueueUrl: &url, Entries: handled})
	return err
}
