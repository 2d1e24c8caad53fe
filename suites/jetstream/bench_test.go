package jetstream_test

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/goal"
	"github.com/semel-go/semel/outbox"
)

var (
	benchRounds   = flag.Int("rounds", 0, "pairs of rounds of TestBench; 0 skips it")
	benchMessages = flag.Int("messages", 20_000, "messages of each round of TestBench; a tenth with large payloads")
)

const benchWorkers = 16

// backlog is the input of a round.
type backlog struct{ messages, bytes int }

// TestBench prints the lines of make bench that need nats-server. Their values do not fail the test.
func TestBench(t *testing.T) {
	if *benchRounds < 1 {
		t.Skip("use make bench RUN=jetstream")
	}
	var summary goal.Summary
	compare(t, &summary, "jetstream.vs_handwritten", goal.AtLeast(0.8).Published(0.82), backlog{*benchMessages, 300})
	compare(t, &summary, "jetstream.vs_handwritten_100k", goal.AtLeast(0.8).Published(0.59), backlog{*benchMessages / 10, 100_000})
	fmt.Println(&summary)
}

func compare(t *testing.T, summary *goal.Summary, name string, g goal.Goal, input backlog) {
	var ratios []float64
	var rates [2][]float64
	sides := [2]side{withSemel, handwritten}
	for round := range *benchRounds {
		for _, i := range []int{round % 2, 1 - round%2} {
			rates[i] = append(rates[i], measure(t, sides[i], input))
		}
		ratios = append(ratios, rates[0][round]/rates[1][round])
	}
	fmt.Printf("BENCH %s %.3f (%s; min %.3f, max %.3f of %d pairs; [Semel %.0f/s, handwritten %.0f/s])\n",
		name, median(ratios), summary.Judge(name, g, median(ratios)),
		slices.Min(ratios), slices.Max(ratios), len(ratios), median(rates[0]), median(rates[1]))
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// side consumes the stream until ctx ends.
type side func(ctx context.Context, b *testBundle, pool *pgxpool.Pool) error

// measure times one side from its start until the server has all acknowledgements of a backlog.
func measure(t *testing.T, consume side, input backlog) (rate float64) {
	require.True(t, t.Run("Round", func(t *testing.T) {
		b, n := setup(t, newBroker(t, natsjs.ConsumerConfig{})), input.messages
		_, err := b.Pool.Exec(t.Context(), `
			CREATE TABLE accounts (id int PRIMARY KEY, balance bigint);
			INSERT INTO accounts SELECT generate_series(0, 9999), 0;
			CREATE TABLE handled (handled_at timestamptz DEFAULT clock_timestamp(), message_id uuid, consumer_id int, PRIMARY KEY (consumer_id, message_id))`)
		require.NoError(t, err)
		msgs := make([]*handler.Message, n)
		for i := range msgs {
			msgs[i] = &handler.Message{ID: outbox.NewID(), Type: "paid", Key: fmt.Append(nil, rand.N(10_000)), Payload: bytes.Repeat([]byte("x"), input.bytes)}
		}
		b.publish(t, msgs...)

		pool, began := b.NewPool(t, benchWorkers+2), time.Now()
		start(t, func(ctx context.Context) error { return consume(ctx, b, pool) })
		testkit.AwaitCount(t, "acknowledged messages", n, func() int {
			time.Sleep(pollDelay / 2)
			return int(b.consumer(t).AckFloor.Stream)
		})
		rate = float64(n) / time.Since(began).Seconds()
		require.Equal(t, n, b.count(t, "accounts, generate_series(1, balance)"))
	}))
	return rate
}

func credit(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, "UPDATE accounts SET balance = balance + 1 WHERE id = $1", string(msg.Key))
	return err
}

func withSemel(ctx context.Context, b *testBundle, pool *pgxpool.Pool) error {
	in, err := inbox.New(pool, "shipping", credit, inbox.Config{Schema: b.Schema, Workers: benchWorkers})
	if err != nil {
		return err
	}
	return in.Run(ctx, StreamConsumer(b.url, credit).Source)
}

// handwritten lets its workers take messages from the client's buffer. It renews no lease, and does not wait for
// the confirmation of an acknowledgement.
func handwritten(ctx context.Context, b *testBundle, pool *pgxpool.Pool) error {
	consumer, err := b.admin.Consumer(ctx, "orders", "shipping")
	if err != nil {
		return err
	}
	received := make(chan natsjs.Msg)
	consuming, err := consumer.Consume(func(m natsjs.Msg) {
		select {
		case received <- m:
		case <-ctx.Done():
		}
	})
	if err != nil {
		return err
	}
	defer consuming.Stop()
	var workers errgroup.Group
	for range benchWorkers {
		workers.Go(func() (err error) {
			for err == nil {
				select {
				case m := <-received:
					err = handleByHand(ctx, pool, m)
				case <-ctx.Done():
					return nil
				}
			}
			return err
		})
	}
	return workers.Wait()
}

func handleByHand(ctx context.Context, pool *pgxpool.Pool, m natsjs.Msg) error {
	err := pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, "INSERT INTO handled (consumer_id, message_id) VALUES (1, $1) ON CONFLICT DO NOTHING", m.Headers().Get("message-id"))
		if err != nil || tag.RowsAffected() == 0 {
			return err
		}
		return credit(ctx, tx, &handler.Message{Key: []byte(m.Headers().Get("message-key"))})
	})
	if err != nil {
		return err
	}
	return m.Ack()
}
