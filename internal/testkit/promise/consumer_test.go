package promise_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

func TestFiftyCopiesHaveOneEffect(t *testing.T) {
	t.Parallel()

	b := setup(t)
	replicas := []*inbox.Inbox{b.consumer(t, writeInvoice), b.consumer(t, writeInvoice)}

	var copies errgroup.Group
	for i := range 50 {
		copies.Go(func() error {
			_, err := replicas[i%2].Process(t.Context(), payment("p1"))
			return err
		})
	}

	require.NoError(t, copies.Wait())
	require.Equal(t, []string{"p1"}, b.invoices(t))
}

func TestAFailedAttemptIsRolledBack(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var attempts atomic.Int64
	in := b.consumer(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := writeInvoice(ctx, tx, msg)
		if attempts.Add(1) == 1 {
			return errors.New("the first attempt fails after its write")
		}
		return err
	})

	outcome, err := in.Process(t.Context(), payment("p1"))

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.EqualValues(t, 2, attempts.Load())
	require.Equal(t, []string{"p1"}, b.invoices(t))
}

// The first attempt of the first message fails, so a later message could overtake it.
// The topic also holds a copy of each message.
func TestMessagesOfOneKeyKeepTheirOrder(t *testing.T) {
	t.Parallel()

	b := setup(t)
	topic, client := newTopic(t)
	var ids []string
	for i := range 20 {
		ids = append(ids, fmt.Sprint("p", i))
	}
	for _, id := range slices.Concat(ids, ids, []string{"last"}) {
		record := &kgo.Record{Key: []byte("order-42"), Headers: []kgo.RecordHeader{{Key: "message-id", Value: []byte(id)}}}
		require.NoError(t, client.ProduceSync(t.Context(), record).FirstErr())
	}
	var failed atomic.Bool
	in := b.consumer(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == ids[0] && !failed.Swap(true) {
			return errors.New("the first attempt fails")
		}
		return writeInvoice(ctx, tx, msg)
	})
	config := kafka.SourceConfig{Group: topic, Topics: []string{topic}, Logger: slog.New(slog.DiscardHandler)}
	source := kafka.NewSource(config, kgo.SeedBrokers(services.Kafka(t)...))

	background(t, func(ctx context.Context) error { return in.Run(ctx, source) })

	b.awaitInvoices(t, len(ids)+1)
	require.Equal(t, append(ids, "last"), b.invoices(t))
}

func TestADeadLetterKeepsItsMessageUntilItIsReplayed(t *testing.T) {
	t.Parallel()

	b := setup(t)
	faulty := b.consumer(t, func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("unknown currency"))
	})
	outcome, err := faulty.Process(t.Context(), payment("p1"))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)

	store := dlq.NewStore(b.Schema)
	letters, err := store.List(t.Context(), b.Pool, dlq.Filter{})
	require.NoError(t, err)
	require.Len(t, letters, 1)
	letter, err := store.Load(t.Context(), b.Pool, letters[0].ID)
	require.NoError(t, err)
	require.Equal(t, payment("p1").Payload, letter.Message.Payload)
	require.Empty(t, b.invoices(t))

	mended := b.consumer(t, writeInvoice)
	outcome, err = mended.Replay(t.Context(), letter.ID)
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	outcome, err = mended.Process(t.Context(), payment("p1"))
	require.NoError(t, err)
	require.Equal(t, handler.Duplicate, outcome)
	require.Equal(t, []string{"p1"}, b.invoices(t))
}
